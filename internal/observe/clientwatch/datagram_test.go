package clientwatch

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/sys/capture"
)

var syslog = Port{Number: 514, UDP: true}

func TestSilenceFailsOnlyWhereAnAnswerIsDue(t *testing.T) {
	const arrives = "0 > -; 1 delivered;"
	for _, c := range []struct {
		name                    string
		checked, closed, direct bool
		script                  string
		listed, unlisted        PortReport
	}{
		{name: "one-way", script: arrives + "3000", listed: PortReport{Completed: 1}, unlisted: PortReport{Completed: 1}},
		{name: "a refusal may still come", script: arrives + "200"},
		{
			name: "translated", closed: true, script: "0 > -; 1 translated; 3000",
			listed: PortReport{Completed: 1}, unlisted: PortReport{Completed: 1},
		},
		{name: "dropped by the firewall", script: "0 > -; 3000", listed: PortReport{Failed: 1}},
		{
			name: "dropped later", script: arrives + "500 > -; 3000",
			listed: PortReport{Completed: 1, Failed: 1}, unlisted: PortReport{Completed: 1},
		},
		{name: "no socket", closed: true, script: arrives + "3000", listed: PortReport{Failed: 1}},
		{name: "the health check expects an answer", checked: true, script: arrives + "5100", listed: PortReport{Failed: 1, Silent: 1}},
		{name: "an answer is due, and the firewall drops it", checked: true, script: "0 > -; 1100", listed: PortReport{Failed: 1}},
		{name: "an answer is due, and no socket", checked: true, closed: true, script: arrives + "1100", listed: PortReport{Failed: 1}},
		{
			name: "a login takes 4 s", checked: true, script: arrives + "4000 < -; 9000",
			listed: PortReport{Completed: 1}, unlisted: PortReport{Completed: 1},
		},
		{
			name: "a login takes 12 s", checked: true, script: arrives + "12000 < -; 13000",
			listed: PortReport{Completed: 1, Failed: 1, Silent: 1}, unlisted: PortReport{Completed: 1},
		},
		{
			name: "a trap after an acknowledged inform", script: arrives + "2 < -; 500 > -; 501 delivered; 9000",
			listed: PortReport{Completed: 2}, unlisted: PortReport{Completed: 2},
		},
		{
			name: "dropped just after an answer", script: "0 > -; 1 < -; 2 > -; 3 delivered; 3000",
			listed: PortReport{Completed: 1, Failed: 1}, unlisted: PortReport{Completed: 1},
		},
		{name: "has only sent by itself", script: "0 < -; 1 > -; 2 delivered; 3000", listed: PortReport{Completed: 1}},
		{name: "direct server return", direct: true, script: "0 > -; 1 translated; 3000"},
	} {
		for key, want := range map[Port]PortReport{syslog: c.listed, {}: c.unlisted} {
			r := newReplay(key)
			r.vip.direct = c.direct
			r.vip.listeners.UDP.Listed = c.closed // The sockets are known, and there is none.
			if c.checked {
				r.vip.answersDue = []uint16{syslog.Number}
			}
			r.play(someClient, syslog, c.script)
			if diff := cmp.Diff(want, r.total.Ports[key]); diff != "" {
				t.Errorf("%s, counted as port %d (-want +got):\n%s", c.name, key.Number, diff)
			}
		}
	}
}

func TestLookupsAreBoundedAndTheRestDoesNotFail(t *testing.T) {
	r := newReplay(syslog)
	for i := range uint16(1000) {
		r.send(epoch, toServer, netip.AddrPortFrom(someClient.Addr(), i), syslog, capture.Packet{})
	}
	r.deliver(epoch, someClient, syslog, false)
	r.advance(epoch.Add(3 * time.Second))
	if diff := cmp.Diff(PortReport{Completed: maxLookups}, r.total.Ports[syslog]); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
