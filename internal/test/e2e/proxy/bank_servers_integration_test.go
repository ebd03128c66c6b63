//go:build integration

package proxy

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/pires/go-proxyproto"

	"rhid/internal/test/lab"
)

// The ports of bankServers, besides the echo server on port 9000.
const (
	healthPort = 9001
	agentPort  = 9002
	uploadPort = 9003
	securePort = 9004 // an echo server behind the PROXY protocol and TLS

	uploadComplete = "complete\n"
)

// bankServers are the servers of one site, with a health page, an agent and a name server.
type bankServers struct {
	t       *testing.T
	machine *lab.Node

	healthRequests atomic.Int64
	healthDelay    atomic.Int64 // of each answer, in nanoseconds
	stalledUntil   atomic.Int64 // No request is answered before this Unix time, in nanoseconds.
}

func startBankServers(t *testing.T, machine *lab.Node) *bankServers {
	t.Helper()
	s := &bankServers{t: t, machine: machine}
	machine.ServeBackend(9000)

	page := &httptest.Server{Listener: s.listen(healthPort), Config: &http.Server{Handler: s}}
	page.Start()
	t.Cleanup(page.Close)
	go serveEach(s.listen(agentPort), func(conn net.Conn) {
		s.awaitAnswerTime()
		fmt.Fprintln(conn, "up 100%")
	})
	go serveEach(s.listen(uploadPort), receiveUpload)

	withCertificate := httptest.NewUnstartedServer(nil)
	withCertificate.StartTLS()
	withCertificate.Close()
	settings := &tls.Config{Certificates: withCertificate.TLS.Certificates}
	go serveEach(tls.NewListener(&proxyproto.Listener{Listener: s.listen(securePort)}, settings), func(conn net.Conn) {
		fmt.Fprintln(conn, machine.Name)
		_, _ = io.Copy(conn, conn) // It ends when either side does.
	})
	s.serveNames()
	return s
}

func (s *bankServers) listen(port int) net.Listener {
	s.t.Helper()
	listener, err := s.machine.Listen(fmt.Sprintf("0.0.0.0:%d", port))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { listener.Close() })
	return listener
}

func serveEach(listener net.Listener, handle func(net.Conn)) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			handle(conn)
		}()
	}
}

// ServeHTTP is the health page.
func (s *bankServers) ServeHTTP(http.ResponseWriter, *http.Request) {
	s.healthRequests.Add(1)
	s.awaitAnswerTime()
}

func (s *bankServers) awaitAnswerTime() {
	time.Sleep(max(time.Duration(s.healthDelay.Load()), time.Until(time.Unix(0, s.stalledUntil.Load()))))
}

// delayHealthPage makes the health page and the agent slow for a while.
func (s *bankServers) delayHealthPage(delay, duration time.Duration) {
	s.healthDelay.Store(int64(delay))
	time.Sleep(duration)
	s.healthDelay.Store(0)
}

// stallHealthPage lets neither the health page nor the agent answer for a while.
func (s *bankServers) stallHealthPage(duration time.Duration) {
	s.stalledUntil.Store(time.Now().Add(duration).UnixNano())
	time.Sleep(duration)
}

// receiveUpload reads a line with a delay and a size. After that delay it reads so many bytes, and confirms them.
func receiveUpload(conn net.Conn) {
	in := bufio.NewReader(conn)
	var delay time.Duration
	var size int64
	if _, err := fmt.Fscanf(in, "%d %d\n", &delay, &size); err != nil {
		return // A check sends nothing.
	}
	time.Sleep(delay)
	if _, err := io.CopyN(io.Discard, in, size); err == nil {
		fmt.Fprint(conn, uploadComplete)
	}
}

// serveNames answers each query for an IPv4 address with the address of esign's server in this site.
func (s *bankServers) serveNames() {
	address := map[string]net.IP{"srv-bj": net.IPv4(10, 9, 1, 4), "srv-sh": net.IPv4(10, 9, 2, 4)}[s.machine.Name]
	var conn net.PacketConn
	var err error
	s.machine.Go(func() { conn, err = net.ListenUDP("udp4", &net.UDPAddr{IP: address, Port: 53}) })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		if question := query.Question[0]; question.Qtype == dns.TypeA {
			header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 5}
			reply.Answer = []dns.RR{&dns.A{Hdr: header, A: address}}
		}
		_ = w.WriteMsg(reply) // HAProxy asks again.
	}
	go func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(answer)) }() // It ends when conn is closed.
}
