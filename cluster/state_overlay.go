package cluster

import (
	"hash/fnv"
	"maps"
	"sync"
)

// overlayShards is the number of shards in an overlay. A shard then has at most about 64 services, and a change of one
// service copies only its shard.
const overlayShards = 64

// overlay holds the services that deltas have changed since a whole state. It is immutable,
// and successive overlays share the shards that a delta did not touch.
type overlay struct {
	base   *stateBody
	shards [overlayShards]*overlayShard

	mergeOnce sync.Once
	merged    State
}

type overlayShard struct {
	services  map[string]*ServiceState
	disturbed disturbedIndex
}

func (s *overlayShard) states(yield func(string, ServiceState) bool) {
	for name, service := range s.all() {
		if !yield(name, *service) {
			return
		}
	}
}

func shardOf(service string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(service))
	return h.Sum32() % overlayShards
}

func (s *overlayShard) all() map[string]*ServiceState {
	if s == nil {
		return nil
	}
	return s.services
}

// base returns the whole state on which b is built, or b itself if no delta has been applied.
func (b *stateBody) base() *stateBody {
	if b.overlay == nil {
		return b
	}
	return b.overlay.base
}

func (b *stateBody) shard(i uint32) *overlayShard {
	if b.overlay == nil {
		return nil
	}
	return b.overlay.shards[i]
}

// withDelta returns the state that follows b. Its Services are nil: use service or whole.
func (b *stateBody) withDelta(d *deltaBody) *stateBody {
	next := &stateBody{State: b.State, Leaving: b.Leaving, overlay: &overlay{base: b.base()}}
	next.Load = d.Load
	next.Services = nil
	shards := &next.overlay.shards
	if b.overlay != nil {
		*shards = b.overlay.shards
	}
	for name, service := range d.Services {
		i := shardOf(name)
		if shared := b.shard(i); shards[i] == shared {
			shards[i] = &overlayShard{services: map[string]*ServiceState{}}
			maps.Copy(shards[i].services, shared.all())
		}
		shards[i].services[name] = &service
	}
	return next
}

func (b *stateBody) service(name string) ServiceState {
	if b.overlay == nil {
		return b.Services[name]
	}
	if changed := b.shard(shardOf(name)).all()[name]; changed != nil {
		return *changed
	}
	return b.base().Services[name]
}

// whole returns the state with all its services. After a delta, the first call copies them.
func (b *stateBody) whole() *State {
	o := b.overlay
	if o == nil {
		return &b.State
	}
	o.mergeOnce.Do(func() {
		o.merged = b.State
		o.merged.Services = maps.Clone(o.base.Services)
		for _, shard := range &o.shards {
			maps.Insert(o.merged.Services, shard.states)
		}
	})
	return &o.merged
}

// Services iterates over the node's service states, in no particular order.
func (n *NodeView) Services(yield func(string, ServiceState) bool) {
	for name := range n.baseServices() {
		if !yield(name, n.Service(name)) {
			return
		}
	}
}

// baseServices returns a map whose keys are the node's services. Its values may be outdated, because they ignore deltas.
func (n *NodeView) baseServices() map[string]ServiceState {
	switch {
	case n.State == nil:
		return nil
	case n.sparse != nil:
		return n.sparse.base().Services
	default:
		return n.State.Services
	}
}

// ChangedSince names the services whose state differs from that in an earlier view of the
// same node. For sparse views with only deltas between them, it visits only what those touched.
func (n *NodeView) ChangedSince(old *NodeView) []string {
	var names []string
	compare := func(name string) {
		if !SameServiceState(old.Service(name), n.Service(name)) {
			names = append(names, name)
		}
	}
	if n.sparse != nil && old.sparse != nil && n.sparse.base() == old.sparse.base() {
		n.sparse.visitTouched(old.sparse, compare)
		return names
	}
	current := n.baseServices()
	for name := range current {
		compare(name)
	}
	for name := range old.baseServices() {
		if _, kept := current[name]; !kept {
			compare(name)
		}
	}
	return names
}

// visitTouched visits the services of the deltas between old and b.
func (b *stateBody) visitTouched(old *stateBody, visit func(service string)) {
	for i := range uint32(overlayShards) {
		if b.shard(i) == old.shard(i) {
			continue
		}
		for name, service := range b.shard(i).all() {
			if service != old.shard(i).all()[name] {
				visit(name)
			}
		}
	}
}
