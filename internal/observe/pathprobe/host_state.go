package pathprobe

import (
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/conntrack"
)

// hostStateInterval is how often the host's state is read.
const hostStateInterval = 2 * time.Second

// HostState is what the host itself knows about the causes of lost flows.
type HostState struct {
	ConntrackFull bool
}

// StateNetwork is a Network that can read the HostState.
type StateNetwork interface {
	State() HostState
}

var _ StateNetwork = (*Host)(nil)

// State implements StateNetwork. A full table is a little below its limit whenever an entry has just expired.
func (h *Host) State() HostState {
	used, limit := conntrack.Usage()
	return HostState{ConntrackFull: limit > 0 && used >= limit-limit/100}
}

// refreshHostState reports a change of the host's state as the result of the target OwnHost. Only Tick calls it.
func (p *Prober) refreshHostState(now time.Time) {
	network, ok := p.opts.Network.(StateNetwork)
	if !ok || now.Before(p.nextHostState) {
		return
	}
	p.nextHostState = now.Add(hostStateInterval)
	state := network.State()
	if state == p.hostState {
		return
	}
	p.hostState = state
	p.mu.Lock()
	defer p.mu.Unlock()
	p.results[Target{Kind: OwnHost}] = Result{Host: state}
	async.Signal(p.changed)
}
