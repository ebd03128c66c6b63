package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Excuse is why a part of a client's wait does not count against the bound for one fault.
type Excuse string

// The excuses of a client that no choice of announcers would serve.
const (
	ServiceDrained Excuse = "the service is drained"
	StaleRoute     Excuse = "the routers keep a stale route"
	NoAbleNode     Excuse = "no node can serve"
	NoChoiceServes Excuse = "no choice of announcers serves it and keeps the others"
)

// The excuses of a client that other announcers would serve. Each has a limit; see charge.
const (
	Converging    Excuse = "the routers are converging"
	CheckPending  Excuse = "a health check has yet to notice"
	BeingAdded    Excuse = "a new service waits for its main node"
	AwaitsRound   Excuse = "a silent repair awaits the next round"
	AwaitsRouters Excuse = "the LAN's routers may be about to recover"
	NotObserved   Excuse = "no node can observe it"
	SeveralFaults Excuse = "the bound for several faults is longer"
	GapsAddUp     Excuse = "the gaps of a flapping fault have yet to add up"
	AlarmRaised   Excuse = "three or more faults, and a critical alarm"
	DesignAccepts Excuse = "the design accepts it"

	noExcuse Excuse = ""
)

// ExcusedWait is a wait that is longer than the bound for one fault, and is excused at least in part.
// It stands for all clients that began to wait for the same excuses after the same event, and describes the longest wait.
type ExcusedWait struct {
	Client string
	Began  time.Duration // since the start of the run
	Length time.Duration
	Parts  map[Excuse]time.Duration

	event time.Time // the last fault, repair or command before it
}

func (e ExcusedWait) String() string {
	var parts []string
	for _, excuse := range e.excuses() {
		parts = append(parts, fmt.Sprintf("%s: %s", e.Parts[excuse], excuse))
	}
	return fmt.Sprintf("from %s, %s waits %s (%s)", e.Began.Round(sampleInterval), e.Client, e.Length, strings.Join(parts, "; "))
}

func (e ExcusedWait) excuses() []Excuse { return slices.Sorted(maps.Keys(e.Parts)) }

// clientWait is a client's current wait.
type clientWait struct {
	length time.Duration
	parts  map[Excuse]time.Duration
	event  time.Time // the last fault, repair or command before it
}

// extendWait adds one sample to the client's wait.
func (c *client) extendWait(excuse Excuse) {
	if c.wait.length == 0 {
		c.wait = clientWait{parts: map[Excuse]time.Duration{}, event: c.vip.w.lastEvent}
	}
	c.waited += sampleInterval
	c.wait.length += sampleInterval
	if excuse != noExcuse {
		c.wait.parts[excuse] += sampleInterval
	}
}

// endWait lists the client's wait among the excused ones if it has needed an excuse.
func (c *client) endWait() {
	w := c.vip.w
	wait := c.wait
	c.wait = clientWait{}
	if wait.length <= singleFaultBound || len(wait.parts) == 0 {
		return
	}
	began := w.Now().Sub(w.began) - wait.length
	ended := ExcusedWait{Client: c.String(), Began: began, Length: wait.length, Parts: wait.parts, event: wait.event}
	i := slices.IndexFunc(w.excusedWaits, func(other ExcusedWait) bool {
		return other.event.Equal(ended.event) && slices.Equal(other.excuses(), ended.excuses())
	})
	if i < 0 {
		w.excusedWaits = append(w.excusedWaits, ended)
	} else if ended.Length > w.excusedWaits[i].Length {
		w.excusedWaits[i] = ended
	}
}

// whyUnavoidable returns the excuse of a client that no choice of announcers would serve.
func (c *client) whyUnavoidable() Excuse {
	v := c.vip
	w := v.w
	target := v.forward(c.branch, c.flow)
	switch {
	case w.Drained[v.Service]:
		return ServiceDrained
	case !slices.ContainsFunc(w.Hosts, func(h *Host) bool { return v.mayAnnounce(h) && c.servedBy(h) }):
		return NoAbleNode
	case target != nil && target.interrupted(), v.crossesSilentUplink(c):
		return StaleRoute
	default:
		return NoChoiceServes
	}
}

// crossesSilentUplink reports that the routers send a client over an uplink that is silent while its sessions last.
func (v *VIP) crossesSilentUplink(c *client) bool {
	for router := c.branch; router != "" && !v.w.isHost(router); {
		next := v.nextHops[router][c.flow]
		if next != "" && !v.w.isHost(next) && v.w.holdsUpdates(link{router, next}) {
			return true
		}
		if next == c.branch || (router != c.branch && router != wanRouter) { // the far site's router, or a loop
			return false
		}
		router = next
	}
	return false
}

// TakeExcusedWaits ends the current waits, and returns the excused ones since the last call.
func (w *World) TakeExcusedWaits() []ExcusedWait {
	for _, c := range w.clients {
		c.endWait()
	}
	waits := w.excusedWaits
	w.excusedWaits = nil
	return waits
}
