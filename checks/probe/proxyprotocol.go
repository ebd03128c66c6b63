package probe

import (
	"io"
	"net"
	"net/netip"
	"os"

	"github.com/pires/go-proxyproto"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// sendProxyHeader sends a PROXY protocol header with the connection's own addresses, so that the server's access
// rules apply as they would without a header.
func sendProxyHeader(w io.Writer, fd int, version byte, to netip.AddrPort) error {
	local, err := unix.Getsockname(fd)
	if err != nil {
		return os.NewSyscallError("getsockname", err)
	}
	from := net.TCPAddrFromAddrPort(ipaddr.OfSocket(local))
	_, err = proxyproto.HeaderProxyFromAddrs(version, from, net.TCPAddrFromAddrPort(to)).WriteTo(w)
	return err
}
