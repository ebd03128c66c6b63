package host

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
)

func TestQueueFor(t *testing.T) {
	listener := func(addr string, waiting int) tcpSocket {
		return tcpSocket{local: netip.AddrPortFrom(netip.MustParseAddr(addr), 443), unread: waiting, backlog: 4}
	}
	ipv6Only := listener("::", 3)
	ipv6Only.ipv6Only = true
	for name, tt := range map[string]struct {
		to        string
		listeners []tcpSocket
		want      acceptQueue
	}{
		"the address before a wildcard": {"10.0.0.1", []tcpSocket{listener("0.0.0.0", 5), listener("10.0.0.1", 0)}, acceptQueue{0, 4, false}},
		"another address":               {"10.0.0.1", []tcpSocket{listener("10.0.0.2", 5)}, acceptQueue{}},
		"dual stack":                    {"10.0.0.1", []tcpSocket{listener("::", 4)}, acceptQueue{4, 4, false}},
		"IPv4 at an IPv6-only listener": {"10.0.0.1", []tcpSocket{ipv6Only}, acceptQueue{}},
		"IPv6":                          {"fd00::1", []tcpSocket{listener("0.0.0.0", 5), ipv6Only}, acceptQueue{3, 4, false}},
		"SO_REUSEPORT":                  {"10.0.0.1", []tcpSocket{listener("0.0.0.0", 5), listener("0.0.0.0", 1)}, acceptQueue{6, 8, true}},
	} {
		if diff := cmp.Diff(tt.want, queueFor(netip.MustParseAddr(tt.to), tt.listeners), cmp.AllowUnexported(acceptQueue{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestJudgeBacklog(t *testing.T) {
	const patience = time.Second
	var (
		fresh     = tcpSocket{sinceSent: patience / 2}
		waiting   = tcpSocket{sinceSent: patience}
		served    = tcpSocket{accepted: true, sinceSent: patience / 2, sinceReceived: time.Minute}
		uploading = tcpSocket{accepted: true, sinceSent: time.Minute, sinceReceived: patience / 2}
		quiet     = tcpSocket{accepted: true, sinceSent: time.Minute, sinceReceived: time.Minute}
		asking    = tcpSocket{accepted: true, sinceSent: time.Minute, sinceReceived: time.Millisecond, unread: 10}
		ignored   = tcpSocket{accepted: true, sinceSent: time.Minute, sinceReceived: patience / 4, unread: 10}
		throttled = tcpSocket{accepted: true, sinceSent: time.Hour, sinceReceived: time.Hour, unread: 10}
		abandoned = tcpSocket{accepted: true, sinceSent: time.Minute, sinceReceived: time.Minute, unread: 1, state: netlink.TCP_CLOSE_WAIT}
	)
	const full, noClients, noService = "is full", "hangs: it has no clients", "hangs: it has served no client for 1m0s"
	for name, tt := range map[string]struct {
		own, other         []tcpSocket
		overflows, partial bool
		want               string
	}{
		"a short wait":                      {own: []tcpSocket{fresh, served}},
		"a long wait":                       {own: []tcpSocket{waiting, served}, want: full},
		"an overflow":                       {own: []tcpSocket{fresh, served}, overflows: true, want: full},
		"quiet clients":                     {own: []tcpSocket{waiting, quiet}, want: full},
		"a request in flight":               {own: []tcpSocket{waiting, asking}, want: full},
		"one slow client":                   {own: []tcpSocket{waiting, ignored, served}, want: full},
		"clients that only send":            {own: []tcpSocket{waiting, ignored, uploading}, want: full},
		"back pressure":                     {own: []tcpSocket{waiting, throttled, quiet}, want: full},
		"unread requests":                   {own: []tcpSocket{waiting, throttled, ignored, quiet}, other: []tcpSocket{served}, want: noService},
		"an incomplete dump":                {own: []tcpSocket{waiting, ignored}, partial: true, want: full},
		"no clients":                        {own: []tcpSocket{waiting}, other: []tcpSocket{served}, want: noClients},
		"a queue of reset connections":      {overflows: true, want: noClients},
		"clients that gave up":              {own: []tcpSocket{waiting, abandoned}, want: noClients},
		"filled by clients that gave up":    {own: []tcpSocket{waiting, abandoned, abandoned, abandoned}, want: full},
		"a global limit":                    {own: []tcpSocket{waiting}, other: []tcpSocket{waiting, served}, want: full},
		"a global limit without new client": {own: []tcpSocket{waiting}, other: []tcpSocket{quiet, quiet, quiet}, want: full},
		"hung at a global limit":            {own: []tcpSocket{waiting}, other: []tcpSocket{waiting, ignored}, want: noService},
	} {
		dump := serverDump{ports: map[uint16]*serverPort{443: {}, 80: {}}, partial: tt.partial}
		for port, sockets := range map[uint16][]tcpSocket{443: tt.own, 80: tt.other} {
			for _, s := range sockets {
				dump.ports[port].add(s)
			}
		}
		res, stuck := dump.judge(443, acceptQueue{waiting: 1, backlog: 3, overflows: tt.overflows}, patience)
		isFull := tt.want == full
		if stuck != (tt.want != "") || !strings.Contains(res.Detail, tt.want) || res.OK != isFull || res.Degraded != isFull {
			t.Errorf("%s: stuck is %v with %+v, want %q", name, stuck, res, tt.want)
		}
	}
}

func FuzzParseTCPSocket(f *testing.F) {
	f.Add(make([]byte, diagMessageSize))
	f.Add(append(make([]byte, diagMessageSize), 200, 0, netlink.INET_DIAG_INFO, 0, 1))
	f.Add(append(make([]byte, diagMessageSize), 4, 0, netlink.INET_DIAG_SKV6ONLY, 0, 0))
	f.Fuzz(func(t *testing.T, message []byte) {
		if _, ok := parseTCPSocket(message); ok != (len(message) >= diagMessageSize) {
			t.Errorf("%d bytes: ok is %v", len(message), ok)
		}
	})
}
