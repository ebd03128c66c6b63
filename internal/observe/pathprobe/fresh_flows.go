package pathprobe

import (
	"math/rand/v2"
	"time"

	"rhid/internal/sys/probemark"
)

// A reused flow keeps its place in a firewall's connection table, and always takes the same member of a bond. A new client has
// neither advantage. So some service probes use a fresh flow: a source port that has not been used for over a minute.

const (
	// The source ports below firstFreshPort are those of the reused flows. The number of the others bounds
	// the entries that one node's probes of one port can have in a connection table.
	firstFreshPort = probemark.FirstPort + 64
	freshPorts     = probemark.FirstPort + probemark.Ports - firstFreshPort

	// lapStep is added to the sequence numbers whenever all fresh ports have been used. Like sequenceStep, it is within a server's window.
	lapStep = 2048

	// surveyThreshold is how many answers to reused flows, with none to a fresh flow, start a survey.
	surveyThreshold = 3
	// conclusiveRun is how many such answers prove that the source port decides which probes are lost. The probes are sent in random
	// order, so random loss or a rate limit gives such a run less than once in 2^24 times.
	conclusiveRun = 24
)

// portPool hands out the source ports of the fresh flows to one port of a VIP.
type portPool struct {
	taken         uint32
	firstSequence uint32
}

// take returns the port that has been unused for longest, and the sequence number of its SYN.
func (p *portPool) take() (port uint16, sequence uint32) {
	if p.taken == 0 {
		p.firstSequence = rand.Uint32() // unpredictable, so only a host on the path can answer
	}
	port = firstFreshPort + uint16(p.taken%freshPorts)
	sequence = p.firstSequence + p.taken/freshPorts*lapStep
	p.taken++
	return port, sequence
}

// freshFlows is the state of the fresh flows of one path.
type freshFlows struct {
	pool     *portPool
	port     uint16
	sequence uint32

	areRare      bool      // Only one probe in each round of the reused flows is fresh.
	reusedInARow int       // probes since the last fresh one
	waitingSince time.Time // when the first unanswered fresh probe was sent; zero if the latest has a reply
	run          int       // answers to reused flows since then

	hasPassed bool // A firewall may admit only the ports of the reused flows. Their loss is no evidence then.
	confirmed bool // They have been lost for Settings.LossTime.
}

func (f *freshFlows) isWaiting() bool { return !f.waitingSince.IsZero() }

// areLost reports whether only the reused flows are answered, as with a full connection table.
func (f *freshFlows) areLost() bool { return f.hasPassed && f.run >= conclusiveRun }

// recordSYN prepares the next fresh probe, and reports whether it is a retransmission. An unanswered flow is repeated
// until a survey is due. Other ports follow, to show whether any fresh flow passes.
func (f *freshFlows) recordSYN(now time.Time) (retransmission bool) {
	f.reusedInARow = 0
	retransmission = f.isWaiting() && f.run < surveyThreshold
	if !retransmission {
		f.port, f.sequence = f.pool.take()
	}
	if !f.isWaiting() {
		f.waitingSince = now
	}
	return retransmission
}

// endWait follows a reply to a fresh probe, or an event that makes the missing replies meaningless.
func (f *freshFlows) endWait() {
	f.waitingSince = time.Time{}
	f.run = 0
	f.confirmed = false
}

// usesFreshFlow decides the flow of a path's next service probe.
//
// At rest, every second probe is fresh. With ECMP it is one in each round of the reused flows, after a flow that has tested
// another announcer, because those tests must keep their pace.
// While a fresh probe has no reply, a coin decides, because a rate limit could favour one of two probes that take turns.
func (p *Prober) usesFreshFlow(t *target, path *path) bool {
	flows := path.flows
	if path.node == "" || path.node == anyProxy {
		flows.fresh.endWait()
		return false
	}
	if flows.fresh.isWaiting() {
		return p.coin.IntN(2) == 0
	}
	last := &flows.flows[flows.current]
	flows.fresh.areRare = t.spreadsFlows
	if flows.fresh.areRare {
		return flows.fresh.reusedInARow >= flowsPerPath && !last.failing && last.node != p.opts.Self
	}
	return flows.fresh.reusedInARow > 0 && !last.failing
}

// recordFreshReply notes that a fresh flow has got through. node is empty for a refusal, which counts too.
// It returns the node to record for the path. That stays the same, because only the reused flows show who answers.
func (p *Prober) recordFreshReply(t *target, path *path, node string) string {
	fresh := &path.flows.fresh
	wereLost := fresh.areLost()
	fresh.endWait()
	fresh.hasPassed = true
	if wereLost {
		p.updateResult(t)
	}
	if node == "" || path.node == "" {
		return node
	}
	if node != path.node && !t.shared { // The route may have changed.
		p.schedule.enqueue(t)
	}
	return path.node
}

// recordReusedAnswer counts an answer to a reused flow against the fresh flows that have none.
func (p *Prober) recordReusedAnswer(t *target, path *path) {
	fresh := &path.flows.fresh
	if !fresh.isWaiting() {
		return
	}
	fresh.run++
	if fresh.run == surveyThreshold && fresh.hasPassed {
		t.surveys.suspect(path.probes)
	}
	if fresh.areLost() {
		fresh.confirmed = path.sentAt.Sub(fresh.waitingSince) >= p.settings.LossTime
		p.updateResult(t)
	}
}

// trustFreshFlows makes the loss of fresh flows count even if none has passed, because another node knows of a cause.
func (t *target) trustFreshFlows() {
	for _, p := range t.service {
		if p.flows != nil {
			p.flows.fresh.hasPassed = true
		}
	}
}

// awaitsFreshAnswer reports whether a path needs the fast rate to find out what has become of its fresh flows.
func (p *path) awaitsFreshAnswer() bool {
	if p.flows == nil {
		return false
	}
	fresh := &p.flows.fresh
	return fresh.isWaiting() && fresh.hasPassed && !fresh.confirmed
}
