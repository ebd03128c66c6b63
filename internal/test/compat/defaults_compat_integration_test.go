//go:build integration

package compat

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// This file tests the upgrade of files that rely on the defaults.

const (
	pairConfigFile = "/etc/rhid/rhid.yaml"
	pairService    = "10.255.0.10:443"

	onlyFacts = `cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: main, routers: [{address: 10.1.0.1, asn: 65000, bfd: {interval: 300ms}}]}]
nodes: [{name: lb-1, site: main, address: 10.1.0.11}, {name: lb-2, site: main, address: 10.1.0.12}]
services:
  - {name: web, vips: [10.255.0.10/32], ports: [443], order: [lb-1, lb-2], check: {type: haproxy, socket: /run/haproxy.sock, backend: web}}
`
	pairProxyConfig = `global
  nbthread 1
  stats socket /run/haproxy.sock level admin
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen web
  bind :443
  server app 10.9.1.1:8443
`
)

// upgradedPair is two hosts with HAProxy behind an FRR router, which run onlyFacts.
type upgradedPair struct {
	*labcluster.Cluster

	t       *testing.T
	daemons map[*lab.Node]*lab.Proc
}

// TestUpgradeWithOnlyTheFacts upgrades a pair node by node, and takes it back. While the versions are mixed, it kills the proxy of the
// active node, under each version and in each direction.
//
// It is not parallel: a lab ends threads of this process, and the other tests' daemons die with the thread that has started them.
func TestUpgradeWithOnlyTheFacts(t *testing.T) {
	const current = "/usr/bin/rhid"
	p, released := startReleasedPair(t)
	lb1, lb2 := p.Node("lb-1"), p.Node("lb-2")

	p.restartWith(lb2, current)
	p.killProxy(lb1, lb2)
	p.killProxy(lb2, lb1)
	p.restartWith(lb1, current)
	p.Await("a tested standby", timeout, func(s control.Status) bool {
		isTested := func(standby control.Readiness) bool { return standby.State != control.StandbyUntested }
		return s.Config.ConfirmRemovals && slices.ContainsFunc(s.Services[0].Readiness, isTested)
	})

	p.restartWith(lb2, released)
	p.killProxy(lb1, lb2)
	p.restartWith(lb1, released)
}

// startReleasedPair returns the pair once lb-1 serves, and the path of the release's program on the hosts.
func startReleasedPair(t *testing.T) (p *upgradedPair, released string) {
	cluster := labcluster.Start(t, "../e2e/clients/testdata/clients.clab.yml", "lb-1", "lb-2")
	p = &upgradedPair{Cluster: cluster, t: t, daemons: map[*lab.Node]*lab.Proc{}}
	p.Node("servers").ServeBackend(8443)
	for _, host := range p.Hosts {
		released = host.InstallRelease(lab.LatestRelease)
		host.WriteFile(pairConfigFile, onlyFacts)
		host.WriteFile("/etc/haproxy/haproxy.cfg", pairProxyConfig)
		p.startProxy(host)
	}
	router := p.Node("router")
	router.WriteFile("/tmp/router.conf", p.Hosts[0].Must(released, "config", "router", "--for", "frr"))
	router.Must("vtysh", "-f", "/tmp/router.conf")
	for _, host := range p.Hosts {
		p.startDaemon(host, released)
	}
	p.failBack()
	return p, released
}

func (p *upgradedPair) startProxy(host *lab.Node) {
	host.Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg")
}

func (p *upgradedPair) startDaemon(host *lab.Node, program string) {
	p.daemons[host] = host.Start("rhid", program, "run", "--config", pairConfigFile)
}

func (p *upgradedPair) awaitRedundancy() {
	p.t.Helper()
	p.Await("a verified service with a standby", timeout, func(s control.Status) bool {
		web := &s.Services[0]
		return web.Verified == control.ServiceVerified && len(web.Holders) == 1 && web.Standbys == 1
	})
}

func (p *upgradedPair) failBack() {
	p.t.Helper()
	p.awaitRedundancy()
	p.Hosts[0].Rhid("failback", "--wait", "1m")
	p.awaitRedundancy()
}

// restartWith takes the manual's steps to change a node's version. No new connection may fail.
func (p *upgradedPair) restartWith(host *lab.Node, program string) {
	p.t.Helper()
	client := p.Node("client").Probe(pairService, 20*time.Millisecond)
	host.Rhid("drain", "node:"+host.Name, "--wait", "1m")
	host.StopRhid(p.daemons[host], timeout)
	p.startDaemon(host, program)
	version := p.Await("a settled cluster", timeout, func(s control.Status) bool { return s.Cluster.Certainty == "settled" }, host).Version
	host.Rhid("undrain", "node:"+host.Name)
	p.failBack()
	client.Stop()
	attempts := client.Attempts()
	outages := labcluster.Outages(attempts)
	p.t.Logf("%s restarts with %s: %d connections, %d outages", host.Name, version, len(attempts), len(outages))
	if len(attempts) == 0 || len(outages) > 0 {
		p.t.Errorf("the restart of %s with %s has cost clients: %+v", host.Name, version, client.Result())
	}
}

// killProxy requires one move from the active node to the standby, and then starts the proxy again.
func (p *upgradedPair) killProxy(active, standby *lab.Node) {
	p.t.Helper()
	client := p.Node("client").Probe(pairService, 20*time.Millisecond)
	awaitAnswerFrom := func(host *lab.Node) {
		p.WaitFor("an answer through "+host.Name, timeout, func() bool {
			return slices.ContainsFunc(client.Attempts(), func(a lab.Attempt) bool { return a.Who == host.Name })
		})
	}
	awaitAnswerFrom(active)
	active.KillAll("haproxy")
	awaitAnswerFrom(standby)
	p.startProxy(active)
	p.awaitRedundancy()
	client.Stop()

	var servers []string
	var failed time.Duration
	for _, period := range labcluster.Periods(client.Attempts()) {
		if period.IsOutage() {
			failed += period.Length()
		} else {
			servers = append(servers, period.Server)
		}
	}
	p.t.Logf("the proxy of %s (%s) is killed: clients fail for %v", active.Name, p.Status(active).Version, failed.Round(time.Millisecond))
	if servers = slices.Compact(servers); !slices.Equal(servers, []string{active.Name, standby.Name}) {
		p.t.Errorf("clients were served by %v, want one move from %s to %s", servers, active.Name, standby.Name)
	}
}

// TestLastGoodKeepsItsMeaning starts each version from the copy that the other has stored.
func TestLastGoodKeepsItsMeaning(t *testing.T) {
	c := newCluster(t, 1)
	c.runInParallel()
	n := c.nodes[0]
	released := lab.BuildRelease(t, lab.LatestRelease)
	file := n.Dir + "/rhid.yaml"
	good := strings.Replace(readFile(t, file), "checks:\n", "checks:\n  init: {type: process, name: init, watch_exit: false}\n", 1)
	startWith := func(program, config string) {
		writeFile(t, file, config)
		n.process = startCommand(t, exec.Command(program, "run", "--config", file, "--node", n.Name, "--log-level", "error",
			"--last-good", "--last-good-dir", n.Dir+"/state"))
		n.awaitAnswer()
	}
	for _, step := range []struct{ writer, reader, config string }{
		{released, binary(t), good},
		{binary(t), released, good + "log: {format: json}\n"},
	} {
		startWith(step.writer, step.config)
		digest := n.status().Config.Digest
		n.awaitLastGood(digest)
		n.stop()
		startWith(step.reader, "no_such_key: true\n")
		if running := n.status().Config; running.Digest != digest || running.LastError == "" {
			t.Errorf("%s runs %+v, want the copy %s and an error", step.reader, running, digest)
		}
		writeFile(t, file, step.config)
		if changes := mustRun(t, "config diff "+file+" --socket "+n.Dir+"/control.sock"); strings.Contains(changes, "watch_exit") {
			t.Errorf("%s has changed a key that the file states:\n%s", step.reader, changes)
		}
		n.stop()
	}
}
