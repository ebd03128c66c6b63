package server

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/records"
)

func responderFor(t *testing.T, snapshot feed.Snapshot) *responder {
	s := newServer(discard)
	if err := s.Apply(snapshot); err != nil {
		t.Fatal(err)
	}
	return &responder{server: s, udp: true}
}

// ask takes "NAME TYPE [SUBNET]", and returns the response code, the answers' data, and the scope.
func (r *responder) ask(question, source string) string {
	fields := strings.Fields(question)
	request := new(dns.Msg).SetQuestion(fields[0], dns.StringToType[fields[1]])
	if len(fields) > 2 {
		subnet := netip.MustParsePrefix(fields[2])
		option := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: uint8(subnet.Bits()), Address: subnet.Addr().AsSlice()}
		if subnet.Addr().Is6() {
			option.Family = 2
		}
		request.SetEdns0(maxUDPSize, false).IsEdns0().Option = []dns.EDNS0{option}
	}
	var reply dns.Msg
	if err := reply.Unpack(r.respond(must(request.Pack()), addr(source), time.Now(), nil)); err != nil {
		return err.Error()
	}
	parts := []string{dns.RcodeToString[reply.Rcode]}
	for _, record := range reply.Answer {
		if record.Header().Name != fields[0] {
			parts = append(parts, "owner "+record.Header().Name)
		}
		parts = append(parts, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	if opt := reply.IsEdns0(); opt != nil {
		subnet, _ := opt.Option[0].(*dns.EDNS0_SUBNET)
		parts = append(parts, fmt.Sprint("/", subnet.SourceScope))
	}
	return strings.Join(parts, " ")
}

func TestPrivateSubnetFallsBackToTheResolver(t *testing.T) {
	r := responderFor(t, testSnapshot())
	for _, tt := range []struct{ subnet, resolver, want string }{
		{"192.168.7.0/24", "127.0.0.1", "192.0.2.1 /16"},
		{"192.168.7.0/24", "10.2.0.53", "192.0.2.2 /16"},
		{"172.20.1.0/24", "10.2.0.53", "192.0.2.2 /12"},
		{"100.100.1.0/24", "10.2.0.53", "192.0.2.2 /10"},
		{"169.254.1.0/24", "10.2.0.53", "192.0.2.2 /16"},
		{"10.3.1.0/24", "127.0.0.1", "192.0.2.1 /16"}, // the scope leaves out 10.2.0.0/16
		{"fd77::/56", "10.2.0.53", "192.0.2.2 /10"},
		{"::1/128", "10.2.0.53", "192.0.2.2 /128"},
		{"10.2.3.0/24", "127.0.0.1", "192.0.2.2 /16"}, // the client file has these two
		{"fd00:2:3::/56", "127.0.0.1", "192.0.2.2 /32"},
	} {
		if got := r.ask("www.g.test. A "+tt.subnet, tt.resolver); got != "NOERROR "+tt.want {
			t.Errorf("%s through %s: %s, want %s", tt.subnet, tt.resolver, got, tt.want)
		}
	}
	answers := map[string]bool{}
	for i := range 100 {
		answers[strings.Fields(r.ask(fmt.Sprintf("www.g.test. A 203.0.%d.0/24", i), "127.0.0.1"))[1]] = true
	}
	if len(answers) != 2 {
		t.Errorf("unknown public subnets got %v, want both sites by weight", answers)
	}
}

func TestMalformedOptionsGetFormatErrorWithOPT(t *testing.T) {
	r := responderFor(t, testSnapshot())
	for name, options := range map[string]string{
		"ECS with too few bytes":      "0008 0006 0001 18 00 0a02",
		"ECS with too many bytes":     "0008 0008 0001 18 00 0a020300",
		"ECS /0 with an address":      "0008 0005 0001 00 00 00",
		"ECS longer than an address":  "0008 0009 0001 21 00 0a02030400",
		"ECS longer than any address": "0008 0015 0002 88 00" + strings.Repeat("00", 17),
		"ECS without a scope":         "0008 0003 0001 00",
		"ECS of family 0":             "0008 0005 0000 08 00 0a",
		"ECS of an unknown family":    "0008 0004 0003 00 00",
		"two ECS options":             "0008 0004 0001 00 00 0008 0004 0001 00 00",
		"short client cookie":         "000a 0004 01020304",
		"short server cookie":         "000a 000c 0102030405060708 01020304",
		"option beyond the record":    "0063 0008 01",
		"half an option header":       "0063",
	} {
		data := fromHex(options)
		packet := slices.Concat(fromHex(wireEDNS), []byte{0, byte(len(data))}, data)
		var reply dns.Msg
		err := reply.Unpack(r.respond(packet, addr("127.0.0.1"), time.Now(), nil))
		if opt := reply.IsEdns0(); err != nil || reply.Rcode != dns.RcodeFormatError || opt == nil || len(opt.Option)+1 != len(reply.Question) {
			t.Errorf("%s: %v, %v; want FORMERR with the question and an empty OPT", name, &reply, err)
		}
	}
}

func TestStaticRecordsAndWildcards(t *testing.T) {
	snapshot := testSnapshot()
	zone := &snapshot.Table.Zones[0]
	zone.Names = append(zone.Names, policy.Name{Name: "*.app", TTL: 30, Answers: zone.Names[0].Answers[:2]})
	for _, line := range []string{
		"www CAA 0 issue ca.test", "www TXT one", "www TXT two", "@ MX 10 mail.other.test.", "_https._tcp SRV 0 5 443 www",
		"_acme-challenge.www CNAME www.acme.other.test.", "_acme-challenge.app TXT token", "*.app CAA 0 issuewild ca.test", "*.old CNAME www",
		"shop CNAME X.old.g.test.", "gone CNAME none.g.test.", "one CNAME two", "two CNAME one",
	} {
		fields := strings.SplitN(line, " ", 3)
		snapshot.Records = append(snapshot.Records, records.Record{Zone: "g.test", Name: fields[0], Type: fields[1], Value: fields[2]})
	}
	r := responderFor(t, snapshot)
	for question, want := range map[string]string{
		"www.g.test. A":                     "NOERROR 192.0.2.1",
		"wWw.g.test. CAA":                   `NOERROR 0 issue "ca.test"`,
		"www.g.test. TXT":                   `NOERROR "one" "two"`,
		"www.g.test. MX":                    "NOERROR",
		"g.test. MX":                        "NOERROR 10 mail.other.test.",
		"_https._tcp.g.test. SRV":           "NOERROR 0 5 443 www.g.test.",
		"_https._tcp.g.test. ANY":           "NOERROR 0 5 443 www.g.test.",
		"_tcp.g.test. SRV":                  "NOERROR",
		"_acme-challenge.www.g.test. TXT":   "NOERROR www.acme.other.test.",
		"_acme-challenge.www.g.test. CNAME": "NOERROR www.acme.other.test.",
		"X.app.g.test. A":                   "NOERROR 192.0.2.1",
		"x.y.app.g.test. A 10.2.3.0/24":     "NOERROR 192.0.2.2 /16",
		"*.app.g.test. A":                   "NOERROR 192.0.2.1",
		"x.app.g.test. CAA":                 `NOERROR 0 issuewild "ca.test"`,
		"x.app.g.test. AAAA":                "NOERROR",
		"app.g.test. A":                     "NOERROR",  // a wildcard does not match its parent,
		"_acme-challenge.app.g.test. A":     "NOERROR",  // a name that exists,
		"x._acme-challenge.app.g.test. A":   "NXDOMAIN", // or one below that
		"_acme-challenge.app.g.test. TXT":   `NOERROR "token"`,
		`x\.app.g.test. A`:                  "NXDOMAIN",
		"x.old.g.test. A":                   "NOERROR www.g.test. owner www.g.test. 192.0.2.1",
		"x.old.g.test. CNAME":               "NOERROR www.g.test.",
		"x.old.g.test. MX":                  "NOERROR www.g.test.",
		"x.old.g.test. CAA":                 `NOERROR www.g.test. owner www.g.test. 0 issue "ca.test"`,
		"shop.g.test. A 10.2.3.0/24":        "NOERROR x.old.g.test. owner x.old.g.test. www.g.test. owner www.g.test. 192.0.2.2 /16",
		"gone.g.test. A":                    "NXDOMAIN none.g.test.",
		"one.g.test. A":                     "NOERROR two.g.test. owner two.g.test. one.g.test.",
	} {
		if got := r.ask(question, "127.0.0.1"); got != want {
			t.Errorf("%s: %s, want %s", question, got, want)
		}
	}
}

func TestNamesOfOneWildcardShareTheRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		snapshot := testSnapshot()
		snapshot.Table.Zones[0].Names[2].Name = "*"
		snapshot.Settings.RateLimit.PerSecond = 1
		r := responderFor(t, snapshot)
		if got := r.outcome(queryFor("a.g.test."), "10.0.0.1") + " " + r.outcome(queryFor("b.g.test."), "10.0.0.1"); got != "NOERROR drop" {
			t.Errorf("two names: %s, want the second dropped", got)
		}
	})
}

func TestUnreliableServerLeavesQueriesToAReliableOne(t *testing.T) {
	down := policy.Health{State: policy.Down}
	silent := policy.Health{State: policy.Down, OutOfContact: true}
	const ok = `NOERROR "ok"`
	for _, tt := range []struct {
		name          string
		bj, sh        policy.Health
		stale         bool
		alone, health string // without another reliable server
		withOther     string
	}{
		{"fresh", policy.Health{}, silent, false, "NOERROR 192.0.2.1", ok, "NOERROR 192.0.2.1"},
		{"drained beats out of contact", policy.Health{State: policy.Drained}, silent, false, "NOERROR 192.0.2.1", ok, "NOERROR 192.0.2.1"},
		{"down everywhere", down, down, false, "NOERROR 192.0.2.1", ok, "NOERROR 192.0.2.1"},
		{"stale", policy.Health{}, policy.Health{}, true, "NOERROR 192.0.2.1", "SERVFAIL", "SERVFAIL"},
		{"only the silent site may serve", down, silent, false, "NOERROR 192.0.2.2", "SERVFAIL", "SERVFAIL"},
	} {
		synctest.Test(t, func(t *testing.T) {
			snapshot := testSnapshot()
			zone := &snapshot.Table.Zones[0]
			zone.Names = zone.Names[:2]
			zone.Names[0].Sites = map[string]policy.Health{"bj": tt.bj, "sh": tt.sh}
			if snapshot.Settings.StaleAfter = time.Hour; tt.stale {
				snapshot.Settings.StaleAfter = time.Second
			}
			r := responderFor(t, snapshot)
			var otherWorks atomic.Bool
			var checks atomic.Int32
			go r.server.watchOtherServers(t.Context(), func(_ context.Context, apex string, address netip.Addr) bool {
				checks.Add(1)
				return otherWorks.Load() && apex == "g.test." && address == addr("192.0.2.53")
			})
			for i, want := range []string{tt.alone, tt.withOther, tt.alone} {
				otherWorks.Store(i == 1)
				<-time.After(otherServerLifetime + otherServerInterval/2)
				got := []string{r.ask("www.g.test. A", "127.0.0.1"), r.ask("_health.g.test. TXT", "127.0.0.1"), r.ask("ns1.g.test. A", "127.0.0.1")}
				if !slices.Equal(got, []string{want, tt.health, "NOERROR 192.0.2.53"}) {
					t.Errorf("%s, step %d: %q, want %s and the health %s", tt.name, i, got, want, tt.health)
				}
			}
			if reliable := tt.health == ok; reliable != (checks.Load() == 0) {
				t.Errorf("%s: %d queries to other servers", tt.name, checks.Load())
			}
		})
	}
}

func TestSteeredAnswerAllocatesNothing(t *testing.T) {
	r := responderFor(t, testSnapshot())
	packet := fromHex(rawQueries[0].packet)
	buffer := make([]byte, maxUDPSize)
	if n := testing.AllocsPerRun(10, func() { r.respond(packet, addr("127.0.0.1"), time.Now(), buffer) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
