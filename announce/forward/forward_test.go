package forward

import (
	"log/slog"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func testPeers(names string) (peers []Peer) {
	for name := range strings.FieldsSeq(names) {
		peers = append(peers, Peer{name, netip.AddrFrom4([4]byte{192, 0, 2, name[0]})})
	}
	return peers
}

func TestHopsFollowNameOrderAmongAnsweringPeers(t *testing.T) {
	prefix := netip.MustParsePrefix("198.51.100.1/32")
	for _, test := range []struct{ self, chain, dead, first, next string }{
		{"a", "c b a", "", "b", "b"},
		{"b", "c b a", "", "a", "c"},
		{"c", "c b a", "", "a", ""},
		{"b", "a c", "a", "c", "c"},
		{"b", "a c", "c", "a", ""},
		{"b", "b unknown", "", "", ""},
	} {
		endpoints, _ := newEndpoints(testPeers(test.self)[0], testPeers("a b c"), nil)
		statuses := map[string]PeerStatus{}
		for name := range endpoints {
			statuses[name] = PeerStatus{Answers: name != test.dead}
		}
		got := newPlan(test.self, []VIP{{Prefix: prefix, Chain: strings.Fields(test.chain)}}, endpoints, statuses).vips[prefix]
		if want := (hops{first: endpoints[test.first].gateway4, next: endpoints[test.next].gateway4}); got != want {
			t.Errorf("%+v: got %v, want %v", test, got, want)
		}
	}
}

func TestGatewaysSurviveMembershipChanges(t *testing.T) {
	self := testPeers("z")[0]
	before, _ := newEndpoints(self, testPeers("b c"), nil)
	assigned := map[[6]byte]netip.Addr{before["b"].mac: before["b"].gateway4, before["c"].mac: before["c"].gateway4}
	after, _ := newEndpoints(self, testPeers("a c"), assigned)
	if added := after["a"].gateway4; after["c"] != before["c"] || added == before["b"].gateway4 || added == before["c"].gateway4 {
		t.Errorf("before %v, after %v", before, after)
	}
}

func TestUnusablePeersAreReported(t *testing.T) {
	peers := append(testPeers("b"), Peer{Name: "c"}, Peer{"d", netip.MustParseAddr("2001:db8::1")})
	if endpoints, warnings := newEndpoints(testPeers("a")[0], peers, nil); len(endpoints) != 1 || len(warnings) != 2 {
		t.Errorf("endpoints %v, warnings %q", endpoints, warnings)
	}
}

func TestInvalidOptionsAreExplained(t *testing.T) {
	self := testPeers("a")[0]
	for want, options := range map[string]Options{
		"no name":         {},
		"tunnel endpoint": {Self: Peer{"a", netip.IPv4Unspecified()}},
		"too large":       {Self: self, VNI: 1 << 24},
		"two bits":        {Self: self, Mark: 7},
	} {
		if err := options.withDefaults().validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", options, err, want)
		}
	}
}

func TestLivenessCountsUnansweredProbes(t *testing.T) {
	for _, test := range []struct {
		state liveness
		want  PeerStatus
	}{
		{liveness{unanswered: maxUnanswered - 1}, PeerStatus{Answers: true}},
		{liveness{unanswered: maxUnanswered, unansweredLarge: maxUnanswered}, PeerStatus{Probed: true}},
		{liveness{remote: true, unanswered: maxUnansweredRemote - 1}, PeerStatus{Answers: true}},
		{liveness{remote: true, unanswered: maxUnansweredRemote}, PeerStatus{Probed: true}},
		{liveness{replied: true, unansweredLarge: maxUnanswered}, PeerStatus{Answers: true, Probed: true, DropsFragments: true}},
	} {
		test.state.updateStatus()
		if diff := cmp.Diff(test.want, test.state.status); diff != "" {
			t.Error(diff)
		}
	}
}

func TestDeadMemberIsNoticedAsEarlyAtRest(t *testing.T) {
	for _, test := range []struct {
		resting, remote bool
		want            time.Duration
	}{
		{false, false, 800 * time.Millisecond},
		{true, false, 800 * time.Millisecond},
		{false, true, 1400 * time.Millisecond},
		{true, true, 1400 * time.Millisecond},
	} {
		resting := test.resting
		member := &liveness{inChain: true, remote: test.remote, replied: true, status: PeerStatus{Answers: true, Probed: true}}
		p := &prober{log: slog.New(slog.DiscardHandler), resting: resting, peers: map[[6]byte]*liveness{{}: member}}
		if p.judgePeers(); p.slow != resting {
			t.Errorf("resting %t: slow is %t", resting, p.slow)
		}
		var silence time.Duration // since the last probe that was answered
		for first := true; member.status.Answers; first = false {
			if !first {
				member.unanswered++
			}
			if p.slow {
				silence += restInterval
			} else {
				silence += probeInterval
			}
			p.judgePeers()
		}
		if silence != test.want {
			t.Errorf("resting %t, remote %t: the member left after %s, want %s", resting, test.remote, silence, test.want)
		}
	}
}

func FuzzParseReply(f *testing.F) {
	f.Add([]byte(arpReplyHeader + "sender" + smallProbeTarget + "target\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, packet []byte) {
		if from, target, ok := parseReply(packet); ok && !strings.HasPrefix(string(packet), arpReplyHeader+string(from[:])+target) {
			t.Errorf("parsed %x and %x", from, target)
		}
	})
}

func TestSearchFindsTheLargestPacketAndFollowsChanges(t *testing.T) {
	for _, full := range []int{1500, 1430} { // over IPv4 and over IPv6
		unfragmented := min(full, 1450)
		l := newLiveness(Peer{})
		for _, largest := range []int{1350, 1210, unfragmented, 1500, 1001} {
			for range 60 {
				l.recordReply(l.nextLargeSize(full, unfragmented) <= largest)
			}
			l.updateStatus()
			want := PeerStatus{Answers: true, Probed: true}
			if largest < full {
				want.DropsFragments = true
				want.MaxPacket = largest
			}
			if l.status != want {
				t.Errorf("full size %d, path of %d: got %+v", full, largest, l.status)
			}
		}
	}
}

func TestEachMissingFeatureIsTriedOnce(t *testing.T) {
	var lacks missingFeatures
	for i, step := range []struct {
		err   error
		retry bool
		want  missingFeatures
	}{
		{syscall.EPERM, false, missingFeatures{}},
		{syscall.EOPNOTSUPP, true, missingFeatures{reject: true}},
		{syscall.EOPNOTSUPP, false, missingFeatures{reject: true}},
		{syscall.ENOENT, true, missingFeatures{reject: true, numgen: true}},
	} {
		if retry := lacks.learnFrom(step.err); retry != step.retry || lacks != step.want {
			t.Errorf("step %d: retry %t without %+v, want %+v", i, retry, lacks, step)
		}
	}
}

func TestFirewallFaultMustOutlastAReload(t *testing.T) {
	fault := findings{blocked: []string{Device}, unsendable: []string{"IPv4"}}
	var s selfTest
	start := time.Now()
	for second, step := range []struct {
		found   findings
		changed bool
	}{{fault, false}, {fault, false}, {findings{}, false}, {fault, false}, {fault, false}, {fault, false}, {fault, true}, {findings{}, true}} {
		if changed := s.record(step.found, start.Add(time.Duration(second)*time.Second), reloadTime); changed != step.changed {
			t.Errorf("second %d: changed is %t", second, changed)
		}
	}
}
