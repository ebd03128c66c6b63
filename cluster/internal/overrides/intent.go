// Package overrides orders, limits, signs and stores the operators' overrides, which the API calls intents.
package overrides

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
	"rhid/services"
)

// Limits of intents.
const (
	maxIntents          = 4096     // including cleared and expired ones
	MaxSize             = 16 << 10 // uncompressed bytes per intent, including unknown fields
	maxTotalIntentBytes = 4 << 20  // total size of the encoded bodies
	maxReason           = 1024     // bytes in Why and Arg
	maxKind             = 32
	maxLamport          = 1 << 62
	maxLamportJump      = 1 << 32 // a Lamport time further ahead than that is refused
	intentKeySeparator  = "/"
)

// MaxIntentData is the size limit of Intent.Data, in bytes.
const MaxIntentData = 6 << 10

// Intent has the fields of cluster.Intent, which describes them.
type Intent struct {
	Kind     string            `json:"kind"`
	Subject  string            `json:"subject"`
	Arg      string            `json:"arg,omitempty"`
	Who      string            `json:"who,omitempty"`
	Why      string            `json:"why,omitempty"`
	For      time.Duration     `json:"for,omitempty"`
	Schedule services.Schedule `json:"schedule,omitzero"`
	Data     string            `json:"data,omitempty"`
	Node     string            `json:"node,omitempty"`
	Set      time.Time         `json:"set"`
	Left     time.Duration     `json:"left,omitempty"`
	Until    time.Time         `json:"until,omitzero"`
	Clock    uint64            `json:"clock,omitempty"`
}

// Body is the wire form of an intent, without the fields that each node derives.
type Body struct {
	Intent
	Cleared bool `json:"cleared,omitempty"`
}

// Received is an intent that came from another node.
type Received struct {
	Body
	From string // the relaying node
}

var errIntent = errors.New("intent out of bounds")

// ErrFull means that no inactive intent can make room for another.
var ErrFull = fmt.Errorf("%w: there are %d, or %d bytes of them, and all are active", errIntent, maxIntents, maxTotalIntentBytes)

// Key identifies the record of an intent.
func Key(kind, subject string) record.Key {
	return record.Intent.Of(kind + intentKeySeparator + subject)
}

func (b *Body) key() string { return Key(b.Kind, b.Subject).Name }

func (b *Body) check() error {
	switch {
	case b.Kind == "" || len(b.Kind) > maxKind || strings.Contains(b.Kind, intentKeySeparator):
		return fmt.Errorf("%w: kind %.40q", errIntent, b.Kind)
	case len(b.key()) > wire.MaxName:
		return fmt.Errorf("%w: subject %.40q… is too long", errIntent, b.Subject)
	case len(b.Arg) > maxReason || len(b.Why) > maxReason || len(b.Who) > wire.MaxWord, len(b.Data) > MaxIntentData:
		return fmt.Errorf("%w: who, why or argument is too long", errIntent)
	case b.For < 0 || b.For > record.MaxTTL:
		return fmt.Errorf("%w: it would hold for %s", errIntent, b.For)
	}
	return nil
}

// Lifetime implements record.Expiring.
func (b *Body) Lifetime() time.Duration {
	if b.Cleared {
		return 0
	}
	return b.For
}

// Parse decodes and checks the JSON of an intent. It ignores fields that this version does not know; the record keeps them.
func Parse(key record.Key, text []byte) (*Body, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%w: %d bytes", errIntent, len(text))
	}
	b := new(Body)
	if err := json.Unmarshal(text, b); err != nil {
		return nil, fmt.Errorf("read a body: %w", err)
	}
	if b.key() != key.Name {
		return nil, errIntent
	}
	return b, b.check()
}

func isActive(e *record.Entry, now time.Time) bool {
	b, ok := e.Value.(*Body)
	return ok && !b.Cleared && (!e.TTL.Bounded || now.Before(e.Expires))
}

func intentOf(e *record.Entry, now, wall time.Time) (i Intent) {
	if b, ok := e.Value.(*Body); ok {
		i = b.Intent
	}
	i.Node = e.Ver.Origin
	i.Clock = e.Ver.Hi
	i.Left = 0
	i.Until = time.Time{}
	if e.TTL.Bounded {
		i.Left = e.Expires.Sub(now)
		i.Until = wall.Add(i.Left).Round(time.Second)
	}
	return i
}

// active returns the intents in force, in Lamport order.
func active(s *record.Store, now, wall time.Time) []Intent {
	var list []Intent
	for _, e := range s.Entries {
		if isActive(e, now) {
			list = append(list, intentOf(e, now, wall))
		}
	}
	slices.SortFunc(list, func(a, b Intent) int {
		return cmp.Or(cmp.Compare(a.Clock, b.Clock), cmp.Compare(a.Node, b.Node),
			cmp.Compare(a.Kind+intentKeySeparator+a.Subject, b.Kind+intentKeySeparator+b.Subject))
	})
	return list
}
