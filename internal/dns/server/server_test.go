package server

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
)

var (
	addr    = netip.MustParseAddr
	discard = slog.New(slog.DiscardHandler)
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func testSnapshot(listen ...string) feed.Snapshot {
	answers := []policy.Answer{
		{Address: addr("192.0.2.1"), Site: "bj"}, {Address: addr("192.0.2.2"), Site: "sh"}, {Address: addr("2001:db8::1"), Site: "bj"},
	}
	large := policy.Nameserver{Name: "ns"}
	for i := range 30 {
		large.Addresses = append(large.Addresses, addr(fmt.Sprintf("2001:db8:53::%d", i+1)))
	}
	s := feed.Snapshot{
		Table: policy.Table{
			Regions: map[string][]string{"north": {"bj", "sh"}, "south": {"sh", "bj"}},
			Zones: []policy.Zone{{
				Zone:        "g.test",
				Nameservers: []policy.Nameserver{{Name: "ns1", Addresses: []netip.Addr{addr("192.0.2.53")}}, {Name: "ns.other.test."}},
				Names: []policy.Name{
					{Name: "www", TTL: 30, Answers: answers}, {Name: "www2", TTL: 5, BackupOf: "www"}, {Name: "v4.deep", TTL: 30, Answers: answers[:1]},
				},
			}, {Zone: "large.sub.g.test", Nameservers: []policy.Nameserver{large}}},
		},
		Clients: must(clients.New([]clients.Entry{
			{Prefix: netip.MustParsePrefix("127.0.0.0/8"), Region: "north"},
			{Prefix: netip.MustParsePrefix("10.2.0.0/16"), Region: "south"},
			{Prefix: netip.MustParsePrefix("fd00:2::/32"), Region: "south"},
		})),
	}
	for _, address := range listen {
		s.Settings.Listen = append(s.Settings.Listen, netip.MustParseAddrPort(address))
	}
	return s
}

func newResponder(t testing.TB, settings feed.Settings) *responder {
	snapshot := testSnapshot()
	s := newServer(discard)
	snapshot.Settings = settings
	if err := s.Apply(snapshot); err != nil {
		t.Fatal(err)
	}
	return &responder{server: s, udp: true}
}

func queryFor(name string) []byte { return must(new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()) }

// outcome returns the response code, "slip" or "drop".
func (r *responder) outcome(packet []byte, source string) string {
	response := r.respond(packet, addr(source), time.Now(), nil)
	if response == nil {
		return "drop"
	}
	var reply dns.Msg
	if err := reply.Unpack(response); err != nil {
		return err.Error()
	}
	if reply.Truncated && len(response) <= len(packet) {
		return "slip"
	}
	return dns.RcodeToString[reply.Rcode]
}

const (
	wireName     = "03777777 0167 0474657374 00"
	wireQuestion = wireName + "0001 0001"
	wireOPT      = "00 0029 04d0 00000000"
	wireEDNS     = "0001 0000 0001 0000 0000 0001" + wireQuestion + wireOPT
)

var rawQueries = []struct{ name, packet, want string }{
	{"valid", wireEDNS + "000b 0008 0007 0001 18 00 0a0203", "NOERROR"},
	{"short header", "0001 0000", "drop"},
	{"response", "0001 8000 0001 0000 0000 0000" + wireQuestion, "drop"},
	{"missing question", "0001 0000 0001 0000 0000 0000", "FORMERR"},
	{"short question", "0001 0000 0001 0000 0000 0000" + wireName, "FORMERR"},
	{"two questions", "0001 0000 0002 0000 0000 0000" + wireQuestion + wireQuestion, "FORMERR"},
	{"compression loop", "0001 0000 0001 0000 0000 0000 c00c 0001 0001", "FORMERR"},
	{"two OPT records", "0001 0000 0001 0000 0000 0002" + wireQuestion + wireOPT + "0000" + wireOPT + "0000", "FORMERR"},
	{"ECS with host bits", wireEDNS + "000b 0008 0007 0001 17 00 0a0203", "FORMERR"},
	{"ECS with a scope", wireEDNS + "000b 0008 0007 0001 18 18 0a0203", "FORMERR"},
	{"ECS of an unknown family", wireEDNS + "000b 0008 0007 0003 18 00 0a0203", "FORMERR"},
	{"AXFR over UDP", "0001 0000 0001 0000 0000 0000" + wireName + "00fc 0001", "REFUSED"},
}

func fromHex(text string) []byte { return must(hex.DecodeString(strings.ReplaceAll(text, " ", ""))) }

func TestMalformedQueries(t *testing.T) {
	r := newResponder(t, feed.Settings{})
	for _, q := range rawQueries {
		if got := r.outcome(fromHex(q.packet), "127.0.0.1"); got != q.want {
			t.Errorf("%s: %s, want %s", q.name, got, q.want)
		}
	}
}

func FuzzRespond(f *testing.F) {
	for _, q := range rawQueries {
		f.Add(fromHex(q.packet))
	}
	f.Add(must(new(dns.Msg).SetQuestion("ns.large.sub.g.test.", dns.TypeANY).Pack()))
	reused := newResponder(f, feed.Settings{})
	now := time.Now()
	buffer := make([]byte, maxUDPSize)
	f.Fuzz(func(t *testing.T, packet []byte) {
		response := reused.respond(packet, addr("127.0.0.1"), now, buffer)
		if isQuery := len(packet) >= headerSize && packet[2]&0x80 == 0; isQuery != (response != nil) {
			t.Fatalf("response %x; is a query: %t", response, isQuery)
		}
		if response == nil {
			return
		}
		var reply dns.Msg
		if err := reply.Unpack(response); err != nil || !reply.Response || !bytes.HasPrefix(response, packet[:2]) {
			t.Fatalf("invalid response %x: %v", response, err)
		}
		if len(response) > maxUDPSize || (reply.IsEdns0() == nil && len(response) > dns.MinMsgSize) {
			t.Errorf("response of %d bytes", len(response))
		}
		fresh := &responder{server: reused.server, udp: true}
		if want := fresh.respond(packet, addr("127.0.0.1"), now, nil); !bytes.Equal(response, want) {
			t.Errorf("an earlier query changed the response: %x, want %x", response, want)
		}
	})
}

func TestRateLimit(t *testing.T) {
	const limited, unlimited = "NOERROR NOERROR drop slip drop", "NOERROR NOERROR NOERROR NOERROR NOERROR"
	for _, c := range []struct {
		name, query, source string // # is the query's number
		slip                int
		tcp                 bool
		want                string
	}{
		{"one IPv4 network", "www.g.test.", "10.0.0.#", 2, false, limited},
		{"one IPv6 network", "www.g.test.", "fd00:0:0:#::1", 2, false, limited},
		{"no slip", "www.g.test.", "10.0.0.1", 0, false, "NOERROR NOERROR drop drop drop"},
		{"random names", "x#.g.test.", "10.0.0.1", 1, false, "NXDOMAIN NXDOMAIN slip slip slip"},
		{"random zones", "x#.test.", "10.0.0.1", 2, false, "REFUSED REFUSED drop slip drop"},
		{"several networks", "www.g.test.", "10.0.#.1", 2, false, unlimited},
		{"health checks of several hosts", "_health.g.test.", "10.0.0.#", 2, false, unlimited},
		{"exempt", "www.g.test.", "10.9.0.1", 2, false, unlimited},
		{"TCP", "www.g.test.", "10.0.0.1", 2, true, unlimited},
	} {
		synctest.Test(t, func(t *testing.T) {
			limit := feed.RateLimit{PerSecond: 2, Slip: c.slip, Exempt: []netip.Prefix{netip.MustParsePrefix("10.9.0.0/16")}}
			r := newResponder(t, feed.Settings{RateLimit: limit})
			r.udp = !c.tcp
			for second := range 2 {
				var got []string
				for i := range 5 {
					numbered := strings.NewReplacer("#", fmt.Sprint(i)).Replace
					got = append(got, r.outcome(queryFor(numbered(c.query)), numbered(c.source)))
				}
				got = append(got, r.outcome(queryFor("www2.g.test."), "10.0.0.1")) // another name is unaffected
				if want := c.want + " NOERROR"; strings.Join(got, " ") != want {
					t.Errorf("%s, second %d: %v, want %s", c.name, second, got, want)
				}
				<-time.After(time.Second)
			}
		})
	}
}

func TestCountersSurviveNewAndRejectedTables(t *testing.T) {
	r := newResponder(t, feed.Settings{})
	invalid := testSnapshot()
	invalid.Table.Zones[0].Names[1].BackupOf = "missing"
	for i, snapshot := range []feed.Snapshot{testSnapshot(), invalid, testSnapshot()} {
		if err := r.server.Apply(snapshot); (err != nil) != (i == 1) {
			t.Fatalf("snapshot %d: error %v", i, err)
		}
		r.outcome(queryFor("www2.g.test."), "127.0.0.1")
	}
	got := r.server.Report().Counters
	want := []feed.AnswerCount{{Name: "www2.g.test.", Site: "sh", Count: 3}}
	if !cmp.Equal(got.Answers, want) || got.Responses["NOERROR"] != 3 || got.Reasons[policy.ReasonBackup.String()] != 3 {
		t.Errorf("counters %+v, want 3 backup answers in sh", got)
	}
}

func TestTCPConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newResponder(t, feed.Settings{TCPConnections: 2}).server
		connect := func() net.Conn {
			client, accepted := net.Pipe()
			s.admitTCP(t.Context(), accepted, addr("127.0.0.1"))
			return client
		}
		answers := func(conn net.Conn) bool {
			_, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion("www.g.test.", dns.TypeA), &dns.Conn{Conn: conn})
			return err == nil
		}
		busy, idle := connect(), connect()
		got := []bool{answers(busy), answers(connect()), answers(idle), answers(busy)}
		if want := []bool{true, true, false, true}; !cmp.Equal(got, want) {
			t.Errorf("answered: %v, want %v", got, want)
		}
		slow := connect()
		start := time.Now()
		<-time.After(tcpTimeout / 2)
		must(slow.Write([]byte{0, 30, 0}))
		must(io.ReadAll(slow))
		if open := time.Since(start); open != tcpTimeout {
			t.Errorf("an incomplete query kept its connection for %v, want %v", open, tcpTimeout)
		}
	})
}

func BenchmarkRespond(b *testing.B) {
	r := newResponder(b, feed.Settings{RateLimit: feed.RateLimit{PerSecond: 1 << 30}})
	packet := fromHex(rawQueries[0].packet)
	source := addr("127.0.0.1")
	now := time.Now()
	buffer := make([]byte, maxUDPSize)
	for b.Loop() {
		r.respond(packet, source, now, buffer)
	}
}
