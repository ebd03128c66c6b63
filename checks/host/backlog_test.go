package host

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/sys/sockets"
)

type tcpSocket = sockets.Socket

func TestQueueFor(t *testing.T) {
	listener := func(addr string, waiting int) tcpSocket {
		return tcpSocket{Local: netip.AddrPortFrom(netip.MustParseAddr(addr), 443), Unread: waiting, Backlog: 4}
	}
	ipv6Only := listener("::", 3)
	ipv6Only.IPv6Only = true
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
		fresh     = tcpSocket{SinceSent: patience / 2}
		waiting   = tcpSocket{SinceSent: patience}
		served    = tcpSocket{Owned: true, SinceSent: patience / 2, SinceReceived: time.Minute}
		uploading = tcpSocket{Owned: true, SinceSent: time.Minute, SinceReceived: patience / 2}
		quiet     = tcpSocket{Owned: true, SinceSent: time.Minute, SinceReceived: time.Minute}
		asking    = tcpSocket{Owned: true, SinceSent: time.Minute, SinceReceived: time.Millisecond, Unread: 10}
		ignored   = tcpSocket{Owned: true, SinceSent: time.Minute, SinceReceived: patience / 4, Unread: 10}
		throttled = tcpSocket{Owned: true, SinceSent: time.Hour, SinceReceived: time.Hour, Unread: 10}
		abandoned = tcpSocket{Owned: true, SinceSent: time.Minute, SinceReceived: time.Minute, Unread: 1, State: sockets.CloseWait}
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
		for port, connections := range map[uint16][]tcpSocket{443: tt.own, 80: tt.other} {
			for _, s := range connections {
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
