package standbyprobe

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink/nl"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/capture"
	"rhid/internal/sys/probemark"
)

var https = cluster.ServicePort{VIP: netip.MustParsePrefix("10.255.0.10/32"), Port: 443}

// scriptedHost gives its findings in turn, and an error for an empty one.
type scriptedHost struct {
	findings []cluster.StandbyFinding
	removals int
}

func (h *scriptedHost) remove() error { h.removals++; return nil }

func (h *scriptedHost) test(context.Context, []Target) (readiness.Findings, error) {
	next := h.findings[0]
	h.findings = h.findings[1:]
	if next == "" {
		return nil, errors.New("no nftables")
	}
	return readiness.Findings{https: next}, nil
}

func TestNewFailureIsTestedTwice(t *testing.T) {
	const accepts, drops = cluster.StandbyAccepts, cluster.StandbyDrops
	synctest.Test(t, func(t *testing.T) {
		host := &scriptedHost{findings: []cluster.StandbyFinding{accepts, drops, accepts, drops, drops, drops, "", "", accepts}}
		p := New(Options{Log: slog.New(slog.DiscardHandler)})
		p.host = host
		p.Configure(Settings{Targets: []Target{{ServicePort: https}}})
		go p.Run(t.Context()) //nolint:errcheck // it returns none
		want := []cluster.StandbyFinding{accepts, accepts, drops, drops, readiness.Unavailable, accepts}
		var got []cluster.StandbyFinding
		for range want {
			got = append(got, (<-p.Rounds()).Findings[https])
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		p.Configure(Settings{})
		synctest.Sleep(time.Hour)
		if host.removals != 1 {
			t.Errorf("without targets, the rules were removed %d times", host.removals)
		}
	})
}

// The active node steps down two seconds into a loss, and must know by then what the standbys do with the same port.
func TestUrgentTestWaitsForNothing(t *testing.T) {
	const accepts, drops = cluster.StandbyAccepts, cluster.StandbyDrops
	synctest.Test(t, func(t *testing.T) {
		p := New(Options{Log: slog.New(slog.DiscardHandler)})
		p.host = &scriptedHost{findings: []cluster.StandbyFinding{accepts, drops, drops, accepts}}
		p.Configure(Settings{Targets: []Target{{ServicePort: https}}})
		go p.Run(t.Context()) //nolint:errcheck // it returns none
		<-p.Rounds()
		asked := time.Now()
		for _, state := range []string{"at rest", "about to test again"} {
			p.TestNow([]cluster.ServicePort{https})
			if got := (<-p.Rounds()).Findings[https]; got != drops || time.Since(asked) > 0 {
				t.Errorf("%s: found %s after %s, want %s at once", state, got, time.Since(asked), drops)
			}
			synctest.Wait()
		}
		if got := (<-p.Rounds()).Findings[https]; got != accepts || time.Since(asked) > 2*time.Second {
			t.Errorf("the next round found %s after %s, want %s within 2 s", got, time.Since(asked), accepts)
		}
	})
}

func TestLargestRequestFits(t *testing.T) {
	vip := netip.MustParsePrefix("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff/128")
	ports := slices.Repeat([]cluster.ServicePort{{VIP: vip, Port: 65535, UDP: true}}, maxBatch)
	text, err := json.Marshal(request{Address: vip.Addr(), MAC: make([]byte, 6), FirstToken: 65535, Ports: ports})
	if err != nil || len(text) > cluster.MaxArgument {
		t.Errorf("%d bytes, %v", len(text), err)
	}
}

func TestOnlyStandbyProbesHaveAToken(t *testing.T) {
	for _, vip := range []string{"10.255.0.10/32", "10.255.0.0/24", "fd00:255::10/128"} {
		for _, udp := range []bool{false, true} {
			probe := pathprobe.StandbyProbe{VIP: netip.MustParsePrefix(vip), Port: 443, UDP: udp, Token: 0xfffe}
			packet, _ := capture.ParseAny(probe.Packet(probe.VIP.Addr().Prev()))
			if token, ok := probemark.StandbyToken(&packet); !ok || token != probe.Token || !probemark.IsProbe(&packet) {
				t.Errorf("%+v is not recognised", probe)
			}
			packet.Window = 64240
			packet.Data = []byte("a client's request")
			if probemark.IsStandbyProbe(&packet) {
				t.Errorf("a client with the source port of %+v counts as a probe", probe)
			}
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(`{"address":"10.1.0.2","mac":"AgAAAAAB","ports":[{"vip":"10.255.0.10/32","port":443},{"vip":"192.0.2.1/32","port":22}]}`)
	f.Add(`{"address":"fd00::2","mac":"AgAAAAAB","ports":[{"vip":"10.255.0.10/32","port":443}]}`)
	f.Add(`{"address":"10.1.0.2","mac":"////////","ports":[{}]}`)
	f.Fuzz(func(t *testing.T, argument string) {
		p := New(Options{Send: func(to netip.Addr, mac []byte, probes []pathprobe.StandbyProbe) (bool, error) {
			isForeign := func(p pathprobe.StandbyProbe) bool { return p.VIP != https.VIP || p.Port != https.Port || !to.Is4() }
			if mac[0]&1 != 0 || len(probes) > maxBatch || slices.ContainsFunc(probes, isForeign) {
				t.Errorf("sent %+v to %s at %x", probes, to, mac)
			}
			return true, nil
		}})
		p.Configure(Settings{IsConfigured: func(port cluster.ServicePort) bool { return port == https }})
		_, _ = p.Answer(argument)
	})
}

func FuzzParseSighting(f *testing.F) {
	packet := pathprobe.StandbyProbe{VIP: https.VIP, Port: https.Port}.Packet(netip.MustParseAddr("10.1.0.1"))
	f.Add(slices.Concat(make([]byte, nl.SizeofNfgenmsg),
		nl.NewRtAttr(attributeInterface, nl.BEUint32Attr(2)).Serialize(), nl.NewRtAttr(attributePayload, packet).Serialize()))
	f.Fuzz(func(t *testing.T, message []byte) {
		if s, ok := parseSighting(message); ok && !s.destination.IsValid() {
			t.Errorf("a sighting without a destination: %+v", s)
		}
	})
}
