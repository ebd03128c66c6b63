package forward

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/nft"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

const (
	// pruneDelay is how long old maps and chains are kept, so that packets that are still in the old rules can finish.
	// Deleting the maps together with the rules could make a lookup fail, and let a reset out.
	pruneDelay  = 50 * time.Millisecond
	maxUnpruned = 16
	// quiesceTime is how long such packets get before a whole table is deleted. The tunnel is closed meanwhile.
	quiesceTime = 5 * time.Millisecond
)

// tables reconciles the nftables tables of both families.
type tables struct {
	options   Options
	flowLimit uint32
	lifetimes lifetimes
	session   nft.Session
	installed *installation
	unpruned  int // transactions since the last pruning

	mayOwn, tested bool // see nft.OwnedTable
	lacks          missingFeatures
	damagedAt      time.Time // when another program last changed the rules
}

// missingFeatures lists the optional features that this kernel lacks. The rules can do without them.
type missingFeatures struct {
	reject bool // reject in the prerouting hook, which needs Linux 5.9
	numgen bool // the numgen expression, whose module may be missing
}

// learnFrom records the missing feature that an error points to. It reports whether that is new, so that the rejected
// transaction may succeed without the feature.
func (m *missingFeatures) learnFrom(err error) bool {
	before := *m
	m.reject = m.reject || errors.Is(err, unix.EOPNOTSUPP)
	m.numgen = m.numgen || errors.Is(err, unix.ENOENT)
	return *m != before
}

// installation records a transaction and what was read back after it.
type installation struct {
	plan     plan
	at       time.Time
	names    map[nftables.TableFamily]map[string]bool // chains and sets in use
	contents []nft.Content
	kernel   *nft.Installation
}

// ensure replaces the rules if the plan or the kernel's copy has changed.
func (t *tables) ensure(wanted plan) error {
	if current := t.installed; current != nil {
		t.pruneIfDue(wanted)
		if current.plan.equal(wanted) {
			if current.kernel.IsIntact() {
				return nil
			}
			t.options.Log.Warn("forwarding rules were changed by another program; restoring them")
			t.damagedAt = time.Now()
		}
	}
	if !t.tested {
		t.tested = true
		t.mayOwn = t.mayOwn && t.session.SupportsOwnership()
	}
	next, err := t.replace(wanted)
	if err != nil { // the table may have other flags, or hold incompatible objects
		next, err = t.recreate(wanted)
	}
	known := t.lacks
	for t.lacks.learnFrom(err) {
		next, err = t.recreate(wanted)
	}
	if err != nil {
		t.lacks = known
		return explainRejection(err)
	}
	t.installed = next
	t.unpruned++
	if next.kernel, err = nft.ReadBack(next.contents...); err != nil {
		return fmt.Errorf("reading the rules back: %w", err)
	}
	return nil
}

// pruneIfDue deletes old maps and chains once the plan is stable. A new plan is urgent, so it waits for pruning only if
// plans keep changing.
func (t *tables) pruneIfDue(wanted plan) {
	settled := t.unpruned > 0 && time.Since(t.installed.at) > pruneDelay && t.installed.plan.equal(wanted)
	if !settled && t.unpruned < maxUnpruned {
		return
	}
	// No packet can reach the leftovers, so after a failure it is enough to try again later.
	err := t.prune()
	if err == nil {
		t.unpruned = 0
		return
	}
	t.unpruned++
	if t.unpruned == maxUnpruned {
		t.options.Log.Warn("old forwarding rules cannot be deleted, and use kernel memory", "error", err)
	}
}

func (t *tables) replace(wanted plan, deleteFirst ...nft.Table) (*installation, error) {
	next := &installation{plan: wanted, names: map[nftables.TableFamily]map[string]bool{}}
	suffix := fmt.Sprintf("%08x", rand.Uint32())
	flags := uint32(0)
	if t.mayOwn {
		flags = nft.OwnedTable
	}
	err := t.session.Commit(flags, func(conn *nftables.Conn) error {
		for _, table := range deleteFirst {
			conn.DelTable(table.Object())
		}
		for _, f := range families() {
			conn.FlushTable(conn.AddTable(f.table()))
			w := ruleWriter{
				family: f, conn: conn, options: t.options, plan: wanted, suffix: suffix, names: map[string]bool{}, lacks: t.lacks,
				lifetimes: t.lifetimes,
			}
			w.writeTable(t.flowLimit)
			if w.err != nil {
				return w.err
			}
			next.names[f.id] = w.names
			constant := slices.DeleteFunc(slices.Sorted(maps.Keys(w.names)), isFilledByPackets)
			next.contents = append(next.contents, nft.Content{Table: f.tableID(), Names: constant, Rules: w.rules})
		}
		return nil
	})
	next.at = time.Now()
	return next, err
}

// recreate deletes the tables and writes them again. Like replace it is atomic, but it empties the sets of flows. It
// closes the tunnel first: a tunnelled packet whose lookup failed in the deleted table would be answered with a reset.
func (t *tables) recreate(wanted plan) (*installation, error) {
	existing, _ := nft.Existing(allTables()...) //nolint:errcheck // the transaction will tell
	err := t.session.Commit(0, func(conn *nftables.Conn) error {
		for _, table := range existing {
			closed := slices.Concat(fromTunnel(), nft.Drop())
			conn.InsertRule(&nftables.Rule{Table: table.Object(), Chain: &nftables.Chain{Name: "prerouting"}, Exprs: closed})
		}
		return nil
	})
	if err == nil {
		time.Sleep(quiesceTime) //nolint:forbidigo // a closed tunnel must not be left behind
	}
	return t.replace(wanted, existing...)
}

func explainRejection(err error) error {
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EOPNOTSUPP) {
		return fmt.Errorf("%w (forwarding needs Linux 5.10 or later with the nftables modules for dup, fib and reject)", err)
	}
	return err
}

// prune deletes the maps and chains of earlier transactions. Before Linux 6.4 a deleted map holds
// on to its chains until the end of its transaction, so they go in a second one.
func (t *tables) prune() error {
	err := t.deleteUnused(unix.NFT_MSG_GETSET, unix.NFTA_SET_NAME, func(conn *nftables.Conn, f family, name string) {
		if !strings.HasPrefix(name, "__") { // anonymous sets go with their rules
			conn.DelSet(&nftables.Set{Table: f.table(), Name: name})
		}
	})
	if err != nil {
		return err
	}
	return t.deleteUnused(unix.NFT_MSG_GETCHAIN, unix.NFTA_CHAIN_NAME, func(conn *nftables.Conn, f family, name string) {
		conn.DelChain(&nftables.Chain{Table: f.table(), Name: name})
	})
}

func (t *tables) deleteUnused(list int, nameAttribute uint16, remove func(*nftables.Conn, family, string)) error {
	return t.session.Commit(0, func(conn *nftables.Conn) error {
		for _, f := range families() {
			objects, err := f.tableID().Names(list, nameAttribute)
			if err != nil {
				return err
			}
			for _, name := range objects {
				if !t.installed.names[f.id][name] {
					remove(conn, f, name)
				}
			}
		}
		return nil
	})
}
