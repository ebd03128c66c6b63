//go:build integration

package scale

import (
	"fmt"
	"strings"
	"testing"
)

const (
	// proxyServices is the number of services that share one HAProxy.
	proxyServices = 400
	proxyPort     = 443
	proxySocket   = "/run/haproxy.sock"

	// proxyPreamble lets HAProxy check its servers rarely, so that those checks do not load the machine.
	proxyPreamble = `global
  stats socket ` + proxySocket + ` level user
  stats maxconn 100
  maxconn 2000
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
  default-server check inter 10s
`
)

// proxyCheck returns the health check that `rhid init` writes.
func proxyCheck(service int) string {
	return fmt.Sprintf("{type: haproxy, socket: %s, backend: s%d}", proxySocket, service)
}

// startWithProxies starts two nodes. Each has one HAProxy, with two servers for each service.
func startWithProxies(t *testing.T, binary string) *testCluster {
	t.Helper()
	c := prepareCluster(t, binary, clusterSpec{
		nodes: 2, services: proxyServices, ownChecks: proxyServices, proxy: true,
		serviceKeys: fmt.Sprintf("ports: [%d], keep_connections: true, ", proxyPort),
	})
	var file strings.Builder
	file.WriteString(proxyPreamble)
	for i := range c.services {
		fmt.Fprintf(&file, "listen s%d\n  bind %s:%d\n", i, vip(i), proxyPort)
		fmt.Fprintf(&file, "  server a 127.0.0.1:%d\n  server b 127.0.0.2:%[1]d\n", checkPort)
	}
	for i := range c.nodes {
		node := c.Node(c.nodeName(i))
		node.Serve(fmt.Sprint(":", checkPort))
		node.Sysctl("net.ipv4.ip_nonlocal_bind", "1")
		node.WriteFile("/etc/haproxy/haproxy.cfg", file.String())
		node.Must("haproxy", "-W", "-D", "-f", "/etc/haproxy/haproxy.cfg")
		c.startDaemon(i, "/usr/bin/rhid")
	}
	c.awaitRoutes(0)
	return c
}
