//go:build bench

package peers

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
)

// terminalServer is behind the proxy's port for terminals. It is also in the proxy's template.
const terminalServer = "127.0.0.1:9103"

// terminalCount returns 20,000, or as many terminals as the limit of open files allows. HAProxy needs two files for each.
func terminalCount(t *testing.T) int {
	t.Helper()
	const wanted, spareFiles = 20000, 400
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return int(min(wanted, (limit.Max-spareFiles)/2))
}

// connectTerminals opens idle connections through the primary's proxy. A shell holds the clients' ends, and the servers' ends stay
// in an accept queue, so that the test needs no file for them.
func (b *failoverBench) connectTerminals(t *testing.T, count int) (disconnect func()) {
	t.Helper()
	if count == 0 {
		return func() {}
	}
	b.awaitPrimary()
	b.changeClientAddress()
	b.primary.Sysctl("net.core.somaxconn", strconv.Itoa(count))
	server := listen(t, b.primary, terminalServer, count)
	const script = `ulimit -n hard; for ((i = 0; i < $1; i++)); do exec {fd}<>/dev/tcp/10.200.0.1/9102 || exit; done; exec sleep infinity`
	clients := b.Node("client").Start("terminals", "bash", "-c", script, "bash", strconv.Itoa(count))
	b.WaitFor(fmt.Sprintf("%s: %d terminals", b.Name, count), deadline, func() bool {
		info, err := unix.GetsockoptTCPInfo(server, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err == nil && int(info.Unacked) == count // For a listener, that field is the length of the accept queue.
	})
	return func() {
		clients.Kill()
		if err := unix.Close(server); err != nil {
			t.Error(err)
		}
	}
}

// changeClientAddress keeps new connections apart from the sockets that a killed proxy has left, which would delay their handshakes.
func (b *failoverBench) changeClientAddress() {
	const first, choices = 10, 200
	address := fmt.Sprintf("10.98.0.%d", first+b.addressChanges%choices)
	b.addressChanges++
	b.Node("client").Must("ip", "address", "replace", address+"/24", "dev", "eth1")
	b.Node("client").Must("ip", "route", "replace", "default", "via", "10.98.0.1", "src", address)
}

// listen returns a blocking socket that listens in a node.
func listen(t *testing.T, node *lab.Node, address string, backlog int) (fd int) {
	t.Helper()
	var err error
	node.Go(func() { fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0) })
	if err == nil {
		err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
			unix.Bind(fd, sockaddr(address)), unix.Listen(fd, backlog))
	}
	if err != nil {
		t.Fatalf("%s: listening at %s: %v", node.Name, address, err)
	}
	return fd
}

func sockaddr(address string) *unix.SockaddrInet4 {
	parsed := netip.MustParseAddrPort(address)
	return &unix.SockaddrInet4{Addr: parsed.Addr().As4(), Port: int(parsed.Port())}
}
