package bgp

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"

	"github.com/google/go-cmp/cmp"
	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// Each step is a pause, or a verb with one-letter VIPs: this node sends them; the router echoes them,
// advertises another node's route (other), or withdraws them. z is IPv6, and x has NO_EXPORT.
func TestMissingEcho(t *testing.T) {
	for _, tt := range []struct{ name, steps, refused string }{
		{"filtered", "send ab, 50ms, echo b", "a"},
		{"filtered, and sent just before the others", "send a, 2ms, send bc, 50ms, echo bc", "a"},
		{"filtered, and sent between others", "send a, 60ms, echo a, 100ms, send b, 200ms, send c, 60ms, echo c", "b"},
		{"filtered at a takeover", "other ab, 1s, send ab, 50ms, withdraw a, echo b", "a"},
		{"filtered in operation", "send a, 50ms, echo a, 5s, send b, 50ms, echo b, 5s, withdraw a", "a"},
		{"a refusal outlasts its evidence", "send ab, 50ms, echo b, 4s, withdraw b", "a"},
		{"accepted in the end", "send ab, 50ms, echo b, 4s, echo a", ""},
		{"no echoes", "send abz", ""},
		{"echoes in one family", "send abz, 50ms, echo ab", ""},
		{"not to be exported", "send ax, 50ms, echo a", ""},
		{"echoes begin", "send a, 200ms, send b, 50ms, echo b", ""},
		{"echoes end", "send a, 50ms, echo a, 200ms, send b", ""},
		{"echoes begin within a stream", "send a, 30ms, send b, 30ms, send c, 30ms, send d, 50ms, echo d", ""},
		{"learnt from the other router first", "send ab, 1ms, echo a, 50ms, withdraw a", ""},
		{"all echoes are withdrawn", "send ab, 50ms, echo ab, 5s, withdraw a, 10ms, withdraw b", ""},
		{"the other node leaves", "other a, send ab, 50ms, echo b, 5s, withdraw a", ""},
		{"new attributes after echoes have ended", "send ab, 50ms, echo ab, 5s, send a, 50ms, withdraw a", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newEchoScript(t)
				for step := range strings.SplitSeq(tt.steps+", 4s", ", ") {
					e.play(step)
					e.refused() // the reconciler may read at any time
				}
				if diff := cmp.Diff(tt.refused, e.refused()); diff != "" {
					t.Errorf("refused VIPs (-want +got):\n%s", diff)
				}
			})
		})
	}
}

const echoVIPs = "abcdxz"

func echoVIP(letter rune) netip.Prefix {
	if letter == 'z' {
		return netip.MustParsePrefix("2001:db8::1/128")
	}
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(letter)}), 32)
}

// echoScript is an established session without a connection.
type echoScript struct {
	*receiver
	t      *testing.T
	metric uint32
}

func newEchoScript(t *testing.T) *echoScript {
	var vips []netip.Prefix
	for _, letter := range echoVIPs {
		vips = append(vips, echoVIP(letter))
	}
	s := &Speaker{asn: ourASN, set: Settings{NodeID: 1, AcceptTimeout: 3 * time.Second}, seen: newSightings(vips)}
	n := newNeighbour(Neighbour{Address: netip.MustParseAddr("127.0.1.1"), ASN: routeASN}, ourASN)
	n.session = &session{s: s, n: n}
	n.up = time.Now()
	n.session.open.FourOctet = true
	return &echoScript{receiver: newReceiver(n.session), t: t}
}

func (e *echoScript) play(step string) {
	verb, letters, hasVIPs := strings.Cut(step, " ")
	if !hasVIPs {
		d, err := time.ParseDuration(step)
		if err != nil {
			e.t.Fatal(err)
		}
		<-time.After(d)
		return
	}
	n := e.x.n
	if verb == "send" {
		e.metric++
		update := adjout.Update{NextHop: netip.IPv6Loopback(), Attrs: announce.Attrs{Metric: e.metric}}
		batch := n.echoes.nextBatch(time.Now())
		for _, letter := range letters {
			if update.Attrs.Communities = nil; letter == 'x' {
				update.Attrs.Communities = []uint32{0xFFFFFF01}
			}
			n.adjOut.MarkWriting(time.Now(), batch, echoVIP(letter), update)
		}
		return
	}
	var nlri []*bgp.IPAddrPrefix
	for _, letter := range letters {
		nlri = append(nlri, bgp.NewIPAddrPrefix(32, echoVIP(letter).Addr().String()))
	}
	m := bgp.NewBGPUpdateMessage(nlri, nil, nil)
	if node := map[string]uint32{"echo": 1, "other": 2}[verb]; node != 0 {
		origin := bgp.NewPathAttributeLargeCommunities([]*bgp.LargeCommunity{{ASN: ourASN, LocalData1: node}})
		m = bgp.NewBGPUpdateMessage(nil, append(attributes("127.0.1.1", routeASN, ourASN), origin), nlri)
	}
	body, err := m.Body.Serialize()
	if err != nil {
		e.t.Fatal(err)
	}
	if note := e.apply(body); note != nil {
		e.t.Fatal(note)
	}
}

func (e *echoScript) refused() (letters string) {
	for _, letter := range echoVIPs {
		p := echoVIP(letter)
		if sent := e.x.n.adjOut.Routes[p]; sent.State == adjout.Sent && e.x.s.sentPlace(e.x.n, p, sent).State == announce.Refused {
			letters += string(letter)
		}
	}
	return letters
}
