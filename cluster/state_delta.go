package cluster

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"rhid/cluster/internal/replication"
)

// deltaBody replaces the load and some services of a node's state. It never adds or removes a service.
type deltaBody struct {
	Previous uint64                  `json:"previous"` // sequence of the state or delta that it applies to
	Load     int                     `json:"load,omitempty"`
	Services map[string]ServiceState `json:"services,omitempty"`
}

func (d *deltaBody) check() error { return (&stateBody{Services: d.Services}).check() }

// Base implements replication.Delta.
func (d *deltaBody) Base() uint64 { return d.Previous }

// Apply implements replication.State.
func (b *stateBody) Apply(delta replication.Delta) (replication.State, error) {
	d, ok := delta.(*deltaBody)
	if !ok {
		return nil, replication.ErrDelta
	}
	for name := range d.Services {
		if _, known := b.base().Services[name]; !known {
			return nil, fmt.Errorf("%w: unknown service %q", replication.ErrDelta, name)
		}
	}
	return b.withDelta(d), nil
}

// sameShape reports whether s has as many services as b, and equals it in all that a delta cannot carry.
func (b *stateBody) sameShape(s State) bool {
	if b == nil || len(b.base().Services) != len(s.Services) {
		return false
	}
	old := b.State
	old.Load = s.Load
	old.Services = nil
	s.Services = nil
	return reflect.DeepEqual(old, s)
}

// sameOnWire reports whether two states have the same JSON. So it ignores the fields that are not gossiped.
func (s ServiceState) sameOnWire(other ServiceState) bool {
	a, errA := json.Marshal(s)
	b, errB := json.Marshal(other)
	return errA == nil && errB == nil && slices.Equal(a, b)
}
