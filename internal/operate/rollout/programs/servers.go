package programs

import (
	"context"
	"os"
	"regexp"

	"rhid/checks"
	"rhid/checks/haproxy"
)

var statsSocket = regexp.MustCompile(`(?m)^\s*stats\s+socket\s+["']?(?:unix@)?(/[^\s"']+)`)

// Servers returns the servers of this host's HAProxy. It returns nil if the socket that ProxyFile names does not answer.
func Servers(ctx context.Context) []checks.ProxyServer {
	content, _ := os.ReadFile(ProxyFile) //nolint:errcheck // a missing file names no socket
	socket := statsSocket.FindSubmatch(content)
	if socket == nil {
		return nil
	}
	servers, _ := haproxy.Servers(ctx, string(socket[1])) //nolint:errcheck // rhid's health checks report a socket that is needed
	return servers
}
