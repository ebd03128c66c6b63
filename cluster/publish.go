package cluster

import (
	"encoding/json"
	"fmt"

	"rhid/cluster/internal/replication"
)

// minDeltaServices is the number of services from which changes of a state are sent as deltas. A smaller state is cheap
// to send whole, and then needs no repair after a lost packet.
const minDeltaServices = 32

// Publish replicates this node's whole state without blocking on the network. An unchanged state is not sent again.
func (c *Cluster) Publish(s State) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.publisher.publish(s)
}

// PublishChanges is Publish for a caller that knows which services were added or changed since its
// last call. The cost depends only on those services.
func (c *Cluster) PublishChanges(s State, changed []string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.publisher.publishDelta(s, changed) {
		return nil
	}
	return c.publisher.publish(s)
}

// publisher turns this node's state into records.
type publisher struct {
	self       string
	replicator *replication.Replicator
	leaving    string // the reason, once Leave was called
	failed     bool   // changes were lost, so the next state must be whole
}

// current returns the state that this node published last, or nil before the first.
func (p *publisher) current() *stateBody {
	b, _ := p.replicator.StateOf(p.self).(*stateBody)
	return b
}

func (p *publisher) publish(s State) error {
	body, text, err := s.encodeOwn(p.leaving)
	if err == nil {
		err = p.replicator.PublishState(body, text)
	}
	p.failed = err != nil
	if err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	return nil
}

// republish publishes the current state again, as a whole state without deltas.
func (p *publisher) republish() error {
	var whole State
	if current := p.current(); current != nil {
		whole = *current.whole()
	}
	failed := p.failed
	err := p.publish(whole)
	p.failed = p.failed || failed
	return err
}

// publishDelta publishes the changed services as a delta. It returns false if the caller must publish a whole state instead.
func (p *publisher) publishDelta(s State, changed []string) bool {
	current := p.current()
	worthwhile := len(s.Services) >= minDeltaServices && len(changed) <= len(s.Services)/2
	if !worthwhile || p.failed || !current.sameShape(s) {
		return false
	}
	head, _ := p.replicator.Head(p.self)
	delta := &deltaBody{Previous: head, Load: s.Load, Services: map[string]ServiceState{}}
	for _, name := range changed {
		service, listed := s.Services[name]
		if _, known := current.base().Services[name]; !known || !listed {
			return false
		}
		service = service.truncated()
		if !service.sameOnWire(current.service(name)) {
			delta.Services[name] = service
		}
	}
	if len(delta.Services) == 0 && s.Load == current.Load {
		return true
	}
	// If this fails, publish starts a new log, or reports what is wrong with the state.
	text, err := json.Marshal(delta)
	return err == nil && delta.check() == nil && p.replicator.PublishDelta(delta, text) == nil
}
