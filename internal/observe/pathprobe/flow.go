package pathprobe

import "math/rand/v2"

// flowsPerPath is how many reused source ports probe one port of a VIP through one router. They are few, because IPVS,
// firewalls and NAT keep an entry for each, and some ignore the reset.
const flowsPerPath = 8

// sequenceStep keeps a flow's next SYN within the window of its last one. If the reset between them was lost, the server
// then ends the old handshake. It would ignore a SYN outside the window for a minute.
const sequenceStep = 16

// flow is the TCP service probes from one source port.
type flow struct {
	sequence uint32 // of the SYN, which is retransmitted until it has a reply
	lastUsed uint64 // path.sent at the latest SYN
	pending  bool   // that SYN has no reply
	failing  bool   // that SYN has no reply, or was refused
	node     string // who answered last, with the same values as path.node
}

// flowSet chooses the source port of each TCP service probe of a path.
type flowSet struct {
	firstPort uint16
	shared    bool // see Egress.Shared
	current   int
	flows     [flowsPerPath]flow
	fresh     freshFlows
}

// next returns the reused flow of the next probe and its source port.
//
// With several announcers the source port selects one of them, and repeatsFailure is true. Answered flows then take turns, and one
// that fails is repeated, so that the other announcers' answers cannot hide its loss. With one announcer the rule is the
// reverse: a flow that works is kept, and one that fails is left, since IPVS may have bound it to a dead real server.
func (s *flowSet) next(self string, repeatsFailure bool) (f *flow, port uint16) {
	failing := s.flows[s.current].failing
	switch {
	case repeatsFailure && !failing:
		s.current = s.longestIdle(self)
	case !repeatsFailure && failing:
		s.current = (s.current + 1) % flowsPerPath
	}
	s.fresh.reusedInARow++
	return &s.flows[s.current], s.firstPort + uint16(s.current) //nolint:gosec // below flowsPerPath
}

// longestIdle returns the flow that has been unused for longest. After a probe that returned to this host, or a
// rare fresh one, it prefers a flow that leads elsewhere, because another pause would delay the test of the other announcers.
func (s *flowSet) longestIdle(self string) int {
	returned := s.flows[s.current].node == self || (s.fresh.reusedInARow == 0 && s.fresh.areRare)
	best := s.current
	for i := range s.flows {
		f := &s.flows[i]
		b := &s.flows[best]
		switch {
		case returned && (f.node == self) != (b.node == self):
			if b.node == self {
				best = i
			}
		case f.lastUsed < b.lastUsed:
			best = i
		}
	}
	return best
}

// find returns the flow whose current SYN a packet replies to, or nil.
func (s *flowSet) find(reply ServicePacket) *flow {
	i := int(reply.ClientPort) - int(s.firstPort)
	if i < 0 || i >= flowsPerPath || !s.flows[i].pending || s.flows[i].sequence != reply.Sequence {
		return nil
	}
	return &s.flows[i]
}

// forgetAnswers makes it unknown who answers.
func (s *flowSet) forgetAnswers() {
	for i := range s.flows {
		s.flows[i].node = ""
	}
}

// restart gives each flow a new sequence number, so that no reply in flight matches a later SYN.
func (s *flowSet) restart() {
	for i := range s.flows {
		s.flows[i].pending = false
	}
}

// recordSYN prepares the next SYN, and reports whether it is a retransmission. The caller must
// send a reset before a retransmission, because Linux repeats a SYN-ACK only twice a second.
func (f *flow) recordSYN(sent uint64) (retransmission bool) {
	retransmission = f.pending
	switch {
	case f.lastUsed == 0:
		f.sequence = rand.Uint32() // unpredictable, so only a host on the path can answer
	case !retransmission:
		f.sequence += sequenceStep
	}
	f.lastUsed = sent
	f.pending = true
	f.failing = true
	return retransmission
}
