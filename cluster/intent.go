package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/services"
)

// Limits of intents.
const (
	maxIntents          = 4096     // including cleared and expired ones
	maxIntent           = 16 << 10 // uncompressed bytes per intent, including unknown fields
	maxTotalIntentBytes = 4 << 20  // total size of the encoded bodies
	maxReason           = 1024     // bytes in Why and Arg
	maxKind             = 32
	maxLamport          = 1 << 62
	maxLamportJump      = 1 << 32 // a Lamport time further ahead than that is refused
	intentKeySeparator  = "/"
)

// MaxIntentData is the size limit of Intent.Data, in bytes.
const MaxIntentData = 6 << 10

// Intent is an operator override, such as a drain. The latest one per kind and subject applies.
type Intent struct {
	Kind    string        `json:"kind"`    // drain, pin, freeze …; opaque to the cluster
	Subject string        `json:"subject"` // the target, such as node:lb-1
	Arg     string        `json:"arg,omitempty"`
	Who     string        `json:"who,omitempty"`
	Why     string        `json:"why,omitempty"`
	For     time.Duration `json:"for,omitempty"` // duration from Set; 0 means until cleared

	Schedule services.Schedule `json:"schedule,omitzero"` // of a traffic shift

	// Data holds machine-readable parameters; at most MaxIntentData bytes.
	Data string `json:"data,omitempty"`

	// The rest is filled in by the cluster.
	Node  string        `json:"node,omitempty"`  // where it was set
	Set   time.Time     `json:"set"`             // by that node's wall clock
	Left  time.Duration `json:"left,omitempty"`  // remainder of For
	Until time.Time     `json:"until,omitzero"`  // by this node's wall clock; zero without For
	Clock uint64        `json:"clock,omitempty"` // Lamport time
}

// intentBody is the wire form of an intent, without the fields that each node derives.
type intentBody struct {
	Intent
	Cleared bool `json:"cleared,omitempty"`
}

// RemoteIntent is an intent that came from another node.
type RemoteIntent struct {
	Intent
	Cleared bool   // cleared by Who at Node
	From    string // the relaying node, usually Node itself
}

var (
	errIntent = errors.New("intent out of bounds")
	errFull   = fmt.Errorf("%w: there are %d, or %d bytes of them, and all are active", errIntent, maxIntents, maxTotalIntentBytes)
)

func intentKey(kind, subject string) recordKey {
	return recordKey{recordIntent, kind + intentKeySeparator + subject}
}

func (b *intentBody) key() string { return intentKey(b.Kind, b.Subject).name }

func (b *intentBody) check() error {
	switch {
	case b.Kind == "" || len(b.Kind) > maxKind || strings.Contains(b.Kind, intentKeySeparator):
		return fmt.Errorf("%w: kind %.40q", errIntent, b.Kind)
	case len(b.key()) > maxName:
		return fmt.Errorf("%w: subject %.40q… is too long", errIntent, b.Subject)
	case len(b.Arg) > maxReason || len(b.Why) > maxReason || len(b.Who) > maxWord, len(b.Data) > MaxIntentData:
		return fmt.Errorf("%w: who, why or argument is too long", errIntent)
	case b.For < 0 || b.For > maxTTL:
		return fmt.Errorf("%w: it would hold for %s", errIntent, b.For)
	}
	return nil
}

// intentBody returns nil if the record is not an intent.
func (e *entry) intentBody() *intentBody {
	b, _ := e.value.(*intentBody)
	return b
}

func (e *entry) active(now time.Time) bool {
	b := e.intentBody()
	return b != nil && !b.Cleared && (!e.ttl.bounded || now.Before(e.expires))
}

func (e *entry) intent(now, wall time.Time) Intent {
	i := e.intentBody().Intent
	i.Node, i.Clock, i.Left, i.Until = e.ver.origin, e.ver.hi, 0, time.Time{}
	if e.ttl.bounded {
		i.Left = e.expires.Sub(now)
		i.Until = wall.Add(i.Left).Round(time.Second)
	}
	return i
}

// roomForIntent reports whether r fits, evicting the oldest inactive intents if necessary.
func (s *store) roomForIntent(r record) bool {
	n, size, now := 1, len(r.body), time.Now()
	var over []*entry
	for _, e := range s.entries {
		if e.key.kind != recordIntent || e.key == r.key {
			continue
		}
		n++
		size += len(e.body)
		if !e.active(now) {
			over = append(over, e)
		}
	}
	slices.SortFunc(over, func(a, b *entry) int { return a.ver.compare(b.ver) })
	gone := 0
	for ; gone < len(over) && (n > maxIntents || size > maxTotalIntentBytes); gone++ {
		n--
		size -= len(over[gone].body)
	}
	if n > maxIntents || size > maxTotalIntentBytes {
		return false
	}
	for _, e := range over[:gone] {
		delete(s.entries, e.key)
	}
	return true
}

// intentRecords returns the intents to store. Inactive ones are tombstones against stale peers.
func (s *store) intentRecords(now time.Time) []record {
	var list []record
	for _, k := range slices.SortedFunc(maps.Keys(s.entries), recordKey.compare) {
		if e := s.entries[k]; k.kind == recordIntent {
			list = append(list, e.withTTL(e.expires, now))
		}
	}
	return list
}

// intents returns the active intents in Lamport order.
func (s *store) intents(now, wall time.Time) []Intent {
	var list []Intent
	for _, e := range s.entries {
		if e.active(now) {
			list = append(list, e.intent(now, wall))
		}
	}
	slices.SortFunc(list, func(a, b Intent) int {
		return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Node, b.Node),
			cmp.Compare(a.Kind+intentKeySeparator+a.Subject, b.Kind+intentKeySeparator+b.Subject))
	})
	return list
}

// countActive counts the active intents; a change reveals an expiry.
func (s *store) countActive(now time.Time) int {
	n := 0
	for _, e := range s.entries {
		if e.active(now) {
			n++
		}
	}
	return n
}

// SetIntent applies an intent locally, replicates it asynchronously, and tries to save it before returning.
// A nil error does not guarantee that it is on disk: a failed write only raises ProblemDisk, so that a full
// disk cannot prevent a drain.
func (c *Cluster) SetIntent(i Intent) error {
	return c.putIntent(&intentBody{Intent: i})
}

// ClearIntent clears an intent, with the same durability as SetIntent. An unknown intent is not an error,
// because another node may have it.
func (c *Cluster) ClearIntent(kind, subject, who, why string) error {
	return c.putIntent(&intentBody{Intent: Intent{Kind: kind, Subject: subject, Who: who, Why: why}, Cleared: true})
}

func (c *Cluster) putIntent(b *intentBody) error {
	b.Set = c.s.Wall().Round(0)
	if err := c.addIntent(b, b.For); err != nil {
		return err
	}
	_ = c.persist() // a full disk raises a problem, and must not prevent a drain
	return nil
}

// addIntent signs and spreads an intent of this node; left is the remainder of its duration.
func (c *Cluster) addIntent(b *intentBody, left time.Duration) error {
	b.Node, b.Left, b.Until, b.Clock = "", 0, time.Time{}, 0
	if err := b.check(); err != nil {
		return err
	}
	text, err := json.Marshal(b)
	if err != nil {
		return fmt.Errorf("write the intent: %w", err)
	}
	if len(text) > maxIntent { // peers would reject it
		return fmt.Errorf("%w: %d bytes", errIntent, len(text))
	}
	c.mu.Lock()
	r := record{
		stamp: stamp{intentKey(b.Kind, b.Subject), version{hi: c.lamport + 1, origin: c.s.Self}},
		ttl:   ttl{bounded: b.For > 0, left: left},
	}
	if err = c.signRecord(&r, text); err == nil && !c.store.roomForIntent(r) {
		err = errFull
	}
	if err == nil {
		c.accept(r, b, c.s.Self, time.Now())
	}
	c.mu.Unlock()
	return err
}
