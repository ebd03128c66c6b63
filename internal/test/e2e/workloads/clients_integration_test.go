//go:build integration

package workloads

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/internal/test/lab"
)

const serverName = "bank.example"

// crowd is a kind of client. Each client sends one request on a new connection.
type crowd struct {
	every    time.Duration // between two arrivals
	atOnce   int           // the clients of one arrival; by default one
	from, to time.Duration // by default the whole run

	port     int    // by default the service's first
	tls      bool   // always so at port 443
	path     string // by default "/"
	host     string // by default serverName
	header   string // a further line of the request
	patience time.Duration

	instead func(net.Conn) error // replaces the request

	expects fate
}

// isRare reports whether the clients come too seldom to measure an outage.
func (c crowd) isRare() bool { return c.every > time.Second }

// fate is what the clients of a crowd expect.
type fate int

const (
	allServed  fate = iota
	someFail        // The servers fail some of them, which rhid may report as an outage.
	allMisfire      // Each fails by its own request, which is no outage.
)

// visits is the record of a crowd.
type visits struct {
	crowd

	mu       sync.Mutex
	attempts []lab.Attempt
}

// sorted returns the finished attempts, by their start.
func (v *visits) sorted() []lab.Attempt {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.SortedFunc(slices.Values(v.attempts), func(a, b lab.Attempt) int { return a.Start.Compare(b.Start) })
}

func (v *visits) failures() []lab.Attempt {
	return slices.DeleteFunc(v.sorted(), func(a lab.Attempt) bool { return a.Error == "" })
}

// send lets a crowd arrive until its end or that of the run, and waits for its last client.
func (s *service) send(v *visits, end time.Duration) {
	var clients sync.WaitGroup
	for arrival := v.from; arrival < cmp.Or(v.to, end); arrival += v.every {
		s.at(arrival)
		for range max(v.atOnce, 1) {
			clients.Go(func() {
				attempt := lab.Attempt{Start: time.Now(), Who: s.name}
				if err := s.visit(v.crowd); err != nil {
					attempt.Who = ""
					attempt.Error = lab.ConnError(err.Error())
				}
				attempt.Took = time.Since(attempt.Start)
				v.mu.Lock()
				defer v.mu.Unlock()
				v.attempts = append(v.attempts, attempt)
			})
		}
	}
	clients.Wait()
}

// visit is one client. A page or a redirect serves it.
func (s *service) visit(c crowd) error {
	conn, err := s.connect(c)
	if err != nil {
		return err
	}
	defer conn.Close()
	if c.instead != nil {
		return c.instead(conn)
	}
	status, err := request(conn, cmp.Or(c.path, "/"), cmp.Or(c.host, serverName), "Connection: close", c.header)
	if err == nil && status >= http.StatusBadRequest {
		return fmt.Errorf("status %d", status)
	}
	return err
}

// connect opens a client's connection, whose deadline is the end of the client's patience.
func (s *service) connect(c crowd) (net.Conn, error) {
	deadline := time.Now().Add(cmp.Or(c.patience, patience))
	port := cmp.Or(c.port, s.ports[0])
	conn, err := s.lab.Node("client").Dial(netip.AddrPortFrom(s.vip(), uint16(port)), time.Until(deadline))
	if err != nil {
		return nil, err
	}
	if c.tls || port == httpsPort {
		conn = tls.Client(conn, &tls.Config{ServerName: serverName, RootCAs: s.lab.authorities})
	}
	return conn, conn.SetDeadline(deadline)
}

func request(conn net.Conn, path, host string, headers ...string) (status int, err error) {
	lines := strings.TrimSpace(strings.Join(headers, "\r\n"))
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", path, host, lines); err != nil {
		return 0, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, nil
}

// connectTerminal opens a connection to the service's first port, which a terminal then holds.
func (s *service) connectTerminal() {
	s.lab.t.Helper()
	usesTLS := len(s.crowds) > 0 && s.crowds[0].tls
	conn, err := s.connect(crowd{tls: usesTLS})
	if err != nil {
		s.lab.t.Fatalf("the terminal of %s: %v", s.name, err)
	}
	s.lab.t.Cleanup(func() { conn.Close() })
	if status, err := request(conn, "/terminal", serverName, "Connection: upgrade", "Upgrade: echo"); status != http.StatusSwitchingProtocols {
		s.lab.t.Fatalf("the terminal of %s: status %d, error %v", s.name, status, err)
	}
	s.terminal = conn
}

// useTerminal sends a line on the terminal's connection, and waits for the echo.
func (s *service) useTerminal() error {
	line := []byte("echo\n")
	if err := s.terminal.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if _, err := s.terminal.Write(line); err != nil {
		return err
	}
	_, err := io.ReadFull(s.terminal, line)
	return err
}
