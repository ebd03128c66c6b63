package daemon

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/override"
	"rhid/internal/monitoring/audit/replication"
	"rhid/services"
)

var errSingleNode = fmt.Errorf("%w: the configuration has one node, so there is no standby to hand over to", control.ErrRefused)

var errRotation = errors.New("the key was not rotated on every node; the cluster still works, and it is safe to retry")

// oneTimeCommandTTL is how long a fail-back or forget-paths command stays in force, so that it reaches a node that is
// briefly unreachable, but not one that returns much later.
const oneTimeCommandTTL = time.Minute

// commands has the control API's handlers that change the cluster.
type commands struct {
	inLoop   loopCaller
	stopped  <-chan struct{}       // closed when the loop has ended
	cluster  *cluster.Cluster      // nil with a single node
	drains   *singleNodeDrainStore // nil in a cluster
	journal  *events
	journals *replication.Exchange
	log      *slog.Logger
	noDrills error      // why drills are refused, or nil
	drillMu  sync.Mutex // makes checking and writing a drill's intent one step

	clearingOrphans sync.Mutex // keeps two goroutines from clearing, and journalling, the same override
}

// Intend sets or clears an operator override and replicates it.
func (c *commands) Intend(ctx context.Context, i control.Intent) error {
	if c.cluster == nil && i.Kind != override.Drain {
		return errSingleNode
	}
	stored := c.storedIntents()
	var subjects []string
	err := c.inLoop(ctx, func(l *loop) (err error) { subjects, err = override.Resolve(l.m, i, stored); return err })
	if err != nil {
		return err
	}
	if err := c.inLoop(ctx, func(l *loop) error { return l.engine.CheckShift(i) }); err != nil {
		return err
	}
	if err := c.clearShiftsWithPin(ctx, i); err != nil {
		return err
	}
	for _, i.Subject = range subjects {
		if err := c.intend(i); err != nil {
			return fmt.Errorf("%s of %s: %w", i.Kind, i.Subject, err)
		}
	}
	return nil
}

func (c *commands) intend(i control.Intent) error {
	if i.Kind == override.Failback || i.Kind == override.ForgetPaths {
		i.For = checks.Millis(oneTimeCommandTTL)
	}
	var err error
	what := "set"
	if i.Clear {
		what = "cleared"
	}
	if c.cluster == nil {
		err = c.drainSingleNode(i)
	} else {
		err = c.submitIntent(i)
	}
	if err != nil {
		return err
	}
	c.recordIntent(control.Event{Subject: i.Subject, What: i.Kind + " " + what, Who: i.Who}, i.Target(), "by "+i.Who, i.Why)
	return nil
}

// remoteIntent records an override that was set or cleared on another node.
func (c *commands) remoteIntent(h cluster.RemoteIntent) {
	if h.Kind == drill.Kind { // the engine journals drills
		return
	}
	what := "set"
	if h.Cleared {
		what = "cleared"
	}
	by := "by " + h.Who + " at " + h.Node
	if h.From != h.Node {
		by += ", passed on by " + h.From
	}
	target := control.DescribeTarget(h.Kind, h.Arg, h.Schedule)
	c.recordIntent(control.Event{Node: h.Node, Subject: h.Subject, What: h.Kind + " " + what, Who: h.Who}, target, by, h.Why)
	c.journals.NoteOverride()
}

func (c *commands) recordIntent(e control.Event, arg, by, why string) {
	e.Kind = "intent"
	e.Detail = strings.TrimSpace(arg + " " + by)
	if subject := services.ParseSubject(e.Subject); subject.Kind == services.SubjectService {
		e.Service = subject.Name
	}
	if why != "" {
		e.Detail += ": " + why
	}
	c.journal.add(e)
}

// drainSingleNode sets or clears a drain on a single node. With no standby to hand over to,
// the services are withdrawn; the BGP sessions stay up.
func (c *commands) drainSingleNode(i control.Intent) error {
	c.drains.apply(i, time.Now())
	defer flushState(c.drains.dir, c.log) // after the decision, which a slow disk must not delay
	return c.inLoop(context.Background(), func(l *loop) error {
		l.step()
		return nil
	})
}

// storedIntents returns the operator overrides, which the loop may not have applied yet.
func (c *commands) storedIntents() []cluster.Intent {
	if c.cluster != nil {
		return c.cluster.SparseView().Intents
	}
	return c.drains.intents()
}

// RotateKey switches all nodes to a new gossip key.
func (c *commands) RotateKey(ctx context.Context, key []byte) error {
	if c.cluster == nil {
		return errSingleNode
	}
	who := controlhttp.Caller(ctx)
	event := control.Event{Kind: "daemon", Subject: "gossip key", What: "rotated", Who: who, Detail: cluster.KeyID(key) + " by " + who}
	if err := c.cluster.RotateKey(ctx, key); err != nil {
		event.What = "rotation failed"
		event.Detail += ": " + err.Error()
		c.journal.requests.Refused(who, event)
		return errors.Join(errRotation, err)
	}
	c.journal.add(event)
	return nil
}

// AddKey makes this node accept a gossip key; other nodes are unaffected.
func (c *commands) AddKey(ctx context.Context, key []byte) error {
	if c.cluster == nil {
		return errSingleNode
	}
	if err := c.cluster.AddKey(key); err != nil {
		return err
	}
	who := controlhttp.Caller(ctx)
	detail := cluster.KeyID(key) + " by " + who
	c.journal.add(control.Event{Kind: "daemon", Subject: "gossip key", What: "added here", Who: who, Detail: detail})
	return nil
}

// TrustNode accepts the given public key of a node, or else the one that it currently presents.
func (c *commands) TrustNode(_ context.Context, t control.Trust) (control.Trust, error) {
	if c.cluster == nil {
		return t, errSingleNode
	}
	key := cluster.PublicKey(t.PublicKey)
	if key == "" && t.PublicKey != "" {
		return t, fmt.Errorf("%w: public_key is not 32 bytes in base64, as rhid keys show prints it", control.ErrRefused)
	}
	key, err := c.cluster.TrustKey(t.Node, key)
	if err != nil {
		return t, fmt.Errorf("%w: %w", control.ErrRefused, err)
	}
	t.PublicKey = base64.StdEncoding.EncodeToString([]byte(key))
	c.log.Warn("a node's new key is trusted", "node", t.Node, "key", t.PublicKey, "by", t.Who)
	detail := strings.TrimSpace(t.PublicKey + " by " + t.Who)
	c.journal.add(control.Event{Kind: "daemon", Subject: t.Node, What: "new key trusted", Detail: detail, Who: t.Who})
	return t, nil
}
