//go:build integration

package workloads

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	serversPerSite = 3
	slowAcceptRate = 20

	appPort    = 9000
	healthPort = 9001
	tlsPort    = 9443 // The servers speak TLS here.
	httpsPort  = 443
)

// server is one port of a web server. It also stands for a TCP server, because HAProxy's TCP mode does not read the traffic.
type server struct {
	service *service
	site    string
	number  int
	address netip.AddrPort

	listener net.Listener
	requests atomic.Int64 // for the page /flaky
	isBroken atomic.Bool  // Every page has the status 500.
}

// startServers starts the servers that the service's proxy names, in both sites.
func (s *service) startServers() {
	started := map[netip.AddrPort]bool{}
	for _, match := range regexp.MustCompile(`\$S(\d)(?::(\d+))?`).FindAllStringSubmatch(s.proxy, -1) {
		number := int(match[1][0] - '0')
		ports := s.ports
		if port, err := strconv.Atoi(match[2]); err == nil {
			ports = []int{port}
		}
		for _, site := range []string{"a", "b"} {
			for _, port := range append([]int{healthPort}, ports...) {
				address := netip.AddrPortFrom(s.serverAddress(site, number), uint16(port))
				if !started[address] {
					started[address] = true
					s.servers = append(s.servers, &server{service: s, site: site, number: number, address: address})
				}
			}
		}
	}
	for _, server := range s.servers {
		server.listen()
		s.lab.t.Cleanup(server.stop)
	}
}

// serversAt returns a port of some servers of a site, by default of all.
func (s *service) serversAt(site string, port int, numbers ...int) (found serverGroup) {
	for _, server := range s.servers {
		isChosen := len(numbers) == 0 || slices.Contains(numbers, server.number)
		if server.site == site && int(server.address.Port()) == port && isChosen {
			found = append(found, server)
		}
	}
	if len(found) == 0 {
		s.lab.t.Errorf("%s has no server %v with the port %d in site %s", s.name, numbers, port, site)
	}
	return found
}

// serverGroup is some servers that fail together. Their faults leave open connections alone.
type serverGroup []*server

// stop closes the servers' listeners, which also resets the connections that they have not accepted yet.
func (g serverGroup) stop() {
	for _, server := range g {
		server.stop()
	}
}

func (g serverGroup) start() {
	for _, server := range g {
		server.listen()
	}
}

// refuse answers the SYNs to the servers' port with resets for some time. Unlike stop, it harms no client that has got through.
func (g serverGroup) refuse(length time.Duration) { g.filter("refused", length) }

// ignore drops the SYNs to the servers' port for some time.
func (g serverGroup) ignore(length time.Duration) { g.filter("silent", length) }

// filter puts the servers into a set of their firewall, and waits until the kernel has removed them again.
func (g serverGroup) filter(set string, length time.Duration) {
	if len(g) == 0 {
		return // serversAt has reported that.
	}
	var elements []string
	for _, server := range g {
		elements = append(elements, fmt.Sprintf("%s . %d timeout %dms", server.address.Addr(), server.address.Port(), length.Milliseconds()))
	}
	l := g[0].service.lab
	if _, err := l.Node("servers").Run("nft", fmt.Sprintf("add element ip servers %s { %s }", set, strings.Join(elements, ", "))); err != nil {
		l.t.Error(err)
	}
	time.Sleep(length)
}

func (s *server) listen() {
	l := s.service.lab
	listener, err := l.Node("servers").Listen(s.address.String())
	if err != nil {
		l.t.Error(err)
		return
	}
	s.listener = listener
	if s.service.slowServers && s.address.Port() != healthPort {
		if err := setBacklog(listener, slowAcceptRate); err != nil {
			l.t.Error(err)
		}
		listener = slowListener{listener}
	}
	if s.address.Port() == tlsPort {
		listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{l.certificate}})
	}
	// HAProxy's checks abort many handshakes, which the server would log.
	web := &http.Server{Handler: s, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)}
	go func() { _ = web.Serve(listener) }() // It returns when the listener is closed.
}

func (s *server) stop() {
	if s.listener != nil {
		s.listener.Close()
	}
}

// ServeHTTP answers with an empty page. The pages that behave differently are in its switch.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const flakyEvery = 20
	switch path := r.URL.Path; {
	case path == "/terminal":
		echoAfterUpgrade(w)
	case path == "/broken", s.isBroken.Load(), path == "/flaky" && s.requests.Add(1)%flakyEvery == 0:
		w.WriteHeader(http.StatusInternalServerError)
	case path == "/slow":
		time.Sleep(time.Second)
	}
}

// echoAfterUpgrade turns a connection into a tunnel, as a WebSocket does, and echoes its input.
func echoAfterUpgrade(w http.ResponseWriter) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return // The terminal reports that.
	}
	defer conn.Close()
	fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n")
	_, _ = io.Copy(conn, buffered) // It ends when either side does.
}

// slowListener accepts slowAcceptRate connections a second.
type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	time.Sleep(time.Second / slowAcceptRate)
	return l.Listener.Accept()
}

func setBacklog(listener net.Listener, backlog int) error {
	raw, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = unix.Listen(int(fd), backlog) })
	return errors.Join(err, listenErr)
}
