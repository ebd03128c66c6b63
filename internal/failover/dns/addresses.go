package dns

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/internal/observe/addressprobe"
)

// This file turns this node's address probes into its report on the other sites' addresses. Package steering combines the reports of
// all nodes.

// AddressMemory has the targets of address probes that have ever answered, each with its state: up, hold-down or down. It is stored, so
// that a restart during a fault neither forgets the fault, nor takes it for a filter.
type AddressMemory map[netip.AddrPort]cluster.AddressState

// addressWatch is what this node knows about the other sites' addresses.
type addressWatch struct {
	targets   []*address
	byAddress map[netip.AddrPort]*address
	inUse     map[netip.Addr]bool // the addresses that the current table has no other reason to avoid

	appliedFailback uint64
	published       map[netip.AddrPort]cluster.AddressState // never modified
	isMemoryChanged bool
}

// address is the state of one target.
type address struct {
	config.AddressTarget

	result      addressprobe.Result
	remembered  cluster.AddressState // the entry in AddressMemory; empty if the target has never answered
	recoveredAt time.Time            // when its hold-down began
	excusedAt   time.Time            // when its silence last had another explanation
}

// configure keeps the state of the targets that remain.
func (w *addressWatch) configure(cfg *config.Config, site string) {
	old := w.byAddress
	w.byAddress = map[netip.AddrPort]*address{}
	w.targets = nil
	for _, target := range cfg.AddressTargets(site) {
		a := old[target.To]
		if a == nil || a.Service != target.Service {
			a = &address{}
		}
		a.AddressTarget = target
		w.byAddress[target.To] = a
		w.targets = append(w.targets, a)
	}
	for to, a := range old {
		w.isMemoryChanged = w.isMemoryChanged || (a.remembered != "" && w.byAddress[to] != a)
	}
}

// RestoreAddresses applies what an earlier run of the daemon has stored.
func (s *Steering) RestoreAddresses(memory AddressMemory) {
	for to, state := range memory {
		if a := s.addresses.byAddress[to]; a != nil && a.Service == "" {
			a.remembered = state
		}
	}
}

// TakeAddressMemory returns what must be stored, or nil if that is unchanged.
func (s *Steering) TakeAddressMemory() AddressMemory {
	if !s.addresses.isMemoryChanged {
		return nil
	}
	s.addresses.isMemoryChanged = false
	memory := AddressMemory{}
	for _, a := range s.addresses.targets {
		if a.remembered != "" {
			memory[a.To] = a.remembered
		}
	}
	return memory
}

// ApplyAddressProbes records the results that have changed.
func (s *Steering) ApplyAddressProbes(results addressprobe.Results) {
	for to, result := range results {
		if a := s.addresses.byAddress[to]; a != nil {
			a.result = result
		}
	}
}

// ForgetAddresses forgets that the silent targets used to answer, so that a new filter against the probes changes no answer.
func (s *Steering) ForgetAddresses() {
	for _, a := range s.addresses.targets {
		if a.result.State != addressprobe.Answered {
			s.addresses.remember(a, "")
		}
	}
	clear(s.heard)
}

func (w *addressWatch) remember(a *address, state cluster.AddressState) {
	if a.remembered != state {
		a.remembered = state
		w.isMemoryChanged = true
	}
}

// noteTable records which addresses a new table has no other reason to avoid.
func (w *addressWatch) noteTable(table *policy.Table) {
	w.inUse = map[netip.Addr]bool{}
	for _, zone := range table.Zones {
		for i := range zone.Names {
			for _, test := range zone.Names[i].Tests {
				w.inUse[test.Address] = w.inUse[test.Address] || !test.Explained
			}
		}
	}
}

// reportAddresses returns this node's report. It returns the same map for as long as nothing changes.
func (s *Steering) reportAddresses(failback uint64) map[netip.AddrPort]cluster.AddressState {
	w := &s.addresses
	endsHoldDown := failback > w.appliedFailback
	w.appliedFailback = max(w.appliedFailback, failback)
	reported := 0
	isChanged := false
	states := make([]cluster.AddressState, 0, usualTargets)
	for _, a := range w.targets {
		state := s.judgeAddress(a, endsHoldDown)
		states = append(states, state)
		isChanged = isChanged || w.published[a.To] != state
		if state != "" {
			reported++
		}
	}
	if !isChanged && reported == len(w.published) {
		return w.published
	}
	w.published = make(map[netip.AddrPort]cluster.AddressState, reported)
	for i, a := range w.targets {
		w.published[a.To] = states[i]
	}
	maps.DeleteFunc(w.published, func(_ netip.AddrPort, state cluster.AddressState) bool { return state == "" })
	return w.published
}

// usualTargets is how many targets a Step handles without an allocation.
const usualTargets = 64

// judgeAddress returns what this node reports about a target, or "" if it has nothing to say.
func (s *Steering) judgeAddress(a *address, endsHoldDown bool) cluster.AddressState {
	w := &s.addresses
	switch {
	case a.Service != "":
		return s.judgeByServiceProbes(a)
	case a.IsControl:
		return ""
	case a.result.State == addressprobe.Answered:
		w.remember(a, s.judgeAnswer(a, endsHoldDown))
		return a.remembered
	case a.result.State == addressprobe.Untestable:
		w.remember(a, "")
		return ""
	case a.remembered == "", a.remembered == cluster.AddressDown: // Only an answer ends an accusation.
		return a.remembered
	case a.result.State == addressprobe.Pending:
		if a.remembered == cluster.AddressHoldDown {
			return a.remembered
		}
		return ""
	}
	state := s.judgeSilence(a)
	switch {
	case state == cluster.AddressDown:
		w.remember(a, state)
	case a.remembered == cluster.AddressHoldDown && a.result.State == addressprobe.Missing:
		a.recoveredAt = time.Time{} // The hold-down goes on, and starts again with the next answer.
		return a.remembered
	default:
		w.remember(a, cluster.AddressUp)
	}
	return state
}

// judgeByServiceProbes verifies a VIP that moves between sites. Such a VIP is never accused, because the failover rules move it.
func (s *Steering) judgeByServiceProbes(a *address) cluster.AddressState {
	own := s.node.Published.Services[a.Service]
	if path, isProbed := own.PathTo(a.VIP); isProbed && !own.Announcing && path.Accepts(a.To.Port()) {
		return cluster.AddressUp
	}
	return ""
}

// judgeAnswer starts a hold-down if a target answers that the cluster has left out, and ends the hold-down. This node's own loss does
// not count if another node has connected meanwhile.
func (s *Steering) judgeAnswer(a *address, endsHoldDown bool) cluster.AddressState {
	isNewAnswer := s.addresses.published[a.To] != cluster.AddressUp && (a.remembered != cluster.AddressHoldDown || a.recoveredAt.IsZero())
	if isNewAnswer {
		a.recoveredAt = time.Time{}
		if s.isLeftOut(a) {
			a.recoveredAt = s.clock.Now
		}
	}
	if !endsHoldDown && s.clock.Within(a.recoveredAt, s.node.Config().DNS.LinkHoldDown) {
		return cluster.AddressHoldDown
	}
	a.recoveredAt = time.Time{}
	return cluster.AddressUp
}

// isLeftOut reports whether the nodes' last reports have a target as down or in hold-down. Just after a start, they may lack this
// node's own.
func (s *Steering) isLeftOut(a *address) bool {
	switch s.reports.TestPort(s.node.Config(), a.Site, a.To).Finding {
	case policy.Unreachable, policy.ConnectsAgain:
		return true
	case policy.Connects:
		return false
	default:
		return a.remembered == cluster.AddressDown || a.remembered == cluster.AddressHoldDown
	}
}

// judgeSilence decides whether this node accuses a target that used to answer. It does not while the silence has another explanation,
// nor for loss_time afterwards, because the probes need a moment to notice a repair.
func (s *Steering) judgeSilence(a *address) cluster.AddressState {
	isLost := a.result.State == addressprobe.Lost
	if isLost && s.reports.TestPort(s.node.Config(), a.Site, a.To).Finding == policy.Unreachable {
		return cluster.AddressDown // The accusation then outlasts the node that has made it.
	}
	mayBeOwnLink := isLost && s.own.hasLinkDown() && a.result.Way != addressprobe.AddressAnswers
	hasKnownCause := mayBeOwnLink || !s.addresses.inUse[a.To.Addr()] || !s.hearsSite(a.Site)
	lacksWayOut := isLost && !s.hasWayOut(a)
	if hasKnownCause || lacksWayOut {
		a.excusedAt = s.clock.Now
	}
	switch {
	case lacksWayOut && !hasKnownCause:
		return cluster.AddressNoWayOut
	case !isLost || s.clock.Within(a.excusedAt, s.node.Config().Cluster.LossTime):
		return cluster.AddressSilent
	default:
		return cluster.AddressDown
	}
}

func (s *Steering) hearsSite(site string) bool {
	for peer := range s.node.LivePeers {
		if peer.Site == site {
			return true
		}
	}
	return false
}

// hasWayOut reports whether this node has evidence that its own site lets its probes of a lost target out. Nothing that the other
// sites report can show that, because an edge filters each direction separately.
func (s *Steering) hasWayOut(a *address) bool {
	if a.result.Way == addressprobe.OnlyEchoAnswers {
		// A family may have no other TCP port to compare with. The evidence on the same port in the other family then counts.
		return slices.ContainsFunc(s.addresses.targets, func(twin *address) bool {
			return twin.Site == a.Site && twin.To.Port() == a.To.Port() && s.passesTCP(twin)
		})
	}
	return s.passesTCP(a)
}

// passesTCP reports whether a target is lost while another TCP port of its family answers. That is not enough if the target's port has
// stopped answering in a third site too, and answers nowhere, because this site's edge may then block that one port.
func (s *Steering) passesTCP(a *address) bool {
	if a.result.Way != addressprobe.AddressAnswers && a.result.Way != addressprobe.OthersAnswer {
		return false
	}
	isLostElsewhere := false
	for _, other := range s.addresses.targets {
		if other.To.Port() != a.To.Port() || other.To.Addr().Is4() != a.To.Addr().Is4() {
			continue
		}
		if other.result.State == addressprobe.Answered {
			return true
		}
		shouldAnswer := other.remembered == cluster.AddressUp && s.addresses.inUse[other.To.Addr()] && s.hearsSite(other.Site)
		isLostElsewhere = isLostElsewhere || (other.Site != a.Site && shouldAnswer)
	}
	return !isLostElsewhere
}

// reaches reports whether this node's probes connect to a port of a site's DNS answers.
func (w *addressWatch) reaches(site string) bool {
	return slices.ContainsFunc(w.targets, func(a *address) bool {
		return a.Site == site && !a.IsControl && a.result.State == addressprobe.Answered
	})
}
