package announce

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rhid/internal/sys/async"
)

// Action is the desired announcement state of a VIP.
type Action uint8

// The actions.
const (
	Leave    Action = iota // undecided: keep the current state
	Withdraw               // withdraw from all route targets
	Announce               // announce through the targets in VIP.Via
)

var actionNames = []string{"leave", "withdraw", "announce"}

// String returns the name of the action.
func (a Action) String() string { return actionNames[a] }

// MarshalText makes an Action readable in JSON.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText is the inverse of MarshalText; an unknown name is Leave.
func (a *Action) UnmarshalText(b []byte) error {
	*a = parseEnum[Action](actionNames, string(b))
	return nil
}

// Bind is when rhid makes a VIP local on the host.
type Bind uint8

// The values of vip.bind.
const (
	BindAnnouncing Bind = iota // from before the announcement until VIP.Linger after the withdrawal
	BindAlways
	BindNever // managed externally
)

// VIP is the desired state of one virtual IP address.
type VIP struct {
	Prefix  netip.Prefix
	Service string
	Action  Action
	Bind    Bind
	Local   LocalMode     // how it is made local; LocalNone with BindNever
	Linger  time.Duration // how long it stays local after the withdrawal
	Via     []string      // names of the targets that announce it
	Attrs   Attrs
	Towards Towards // per-neighbour BGP overrides
	Retain  bool    // if it is local, it stays so beyond Linger
}

// VIPStatus is the desired and observed state of one VIP.
type VIPStatus struct {
	Prefix  netip.Prefix           `json:"prefix"`
	Service string                 `json:"service"`
	Action  Action                 `json:"action"`
	Attrs   Attrs                  `json:"attrs"`
	Towards map[string]Attrs       `json:"towards,omitempty"`  // attribute overrides, by place
	Except  []string               `json:"not_told,omitempty"` // places excluded from the announcement
	Local   RouteStatus            `json:"local"`
	Routes  map[string]RouteStatus `json:"routes"` // by target
}

// addressRepairGrace is how long a VIP stays announced after it stops being local, to allow time to repair the address.
const addressRepairGrace = 2 * time.Second

// AddressTarget is the name of the target that makes VIPs local.
const AddressTarget = "address"

// Announcer sequences the address and route changes of all VIPs in the order that the package guarantees. Each
// target's desired and observed state is held by its Reconciler.
type Announcer struct {
	all     []*Reconciler
	address *Reconciler   // all[0]
	routes  []*Reconciler // all[1:]
	news    chan struct{} // signalled by every Reconciler
	changed chan struct{}
	timer   *time.Timer // fires at the earliest vip.due

	mu         sync.Mutex // taken before that of a Reconciler
	given      []*VIP     // argument of the last Set
	signalling bool       // a signal on Changed has been scheduled since the last Collect
	complete   bool       // the last Set gave the complete desired state, so leftovers may be removed
	vips       map[netip.Prefix]*vip
	dirty      set                   // VIPs to re-evaluate
	timed      map[netip.Prefix]*vip // VIPs with a pending deadline
	updates    set                   // for Collect
	troubled   set                   // for Troubled
}

type vip struct {
	want     VIP
	removed  bool      // no longer in the desired set; deleted once fully withdrawn
	local    bool      // was local at the last evaluation
	localAt  time.Time // when it was last known to be local; reset when unbound
	released time.Time // when its last route was withdrawn; zero while one remains
	due      time.Time // next timed re-evaluation
}

// New returns an Announcer, which owns its targets.
func New(address Target, routes []Target, pace Pace, log *slog.Logger) *Announcer {
	a := &Announcer{
		news:     make(chan struct{}, 1),
		changed:  make(chan struct{}, 1),
		timer:    time.NewTimer(0),
		vips:     map[netip.Prefix]*vip{},
		dirty:    set{},
		timed:    map[netip.Prefix]*vip{},
		updates:  set{},
		troubled: set{},
	}
	for _, t := range append([]Target{address}, routes...) {
		r := NewReconciler(t, pace, log)
		r.changed = a.news
		a.all = append(a.all, r)
	}
	a.address = a.all[0]
	a.routes = a.all[1:]
	return a
}

// Set replaces the desired set without waiting for any target. Objects left by earlier runs of the daemon are
// kept until complete is true. The caller must not modify the VIPs afterwards.
func (a *Announcer) Set(vips []*VIP, complete bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.complete = complete
	a.adopt(vips)
	a.update(time.Now())
}

// Changed receives a value soon after Collect has something new.
func (a *Announcer) Changed() <-chan struct{} { return a.changed }

// Collect returns the statuses that may have changed since the last call. A status with neither Service nor
// Routes denotes a deleted VIP.
func (a *Announcer) Collect() map[netip.Prefix]VIPStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := make(map[netip.Prefix]VIPStatus, len(a.updates))
	for p := range a.updates {
		out[p] = a.statusOf(p)
	}
	a.updates.reset()
	a.signalling = false
	return out
}

// Status returns the status of every VIP, sorted by service and prefix.
func (a *Announcer) Status() []VIPStatus { return a.sortedStatus(maps.Keys(a.vips)) }

// Troubled is like Status, limited to VIPs that differ from their desired state in some target or have had Repairs.
func (a *Announcer) Troubled() []VIPStatus { return a.sortedStatus(maps.Keys(a.troubled)) }

func (a *Announcer) trackTrouble(p netip.Prefix) {
	troubled := func(r *Reconciler) bool {
		status := r.Status(p)
		return !status.Differs.IsZero() || status.Repairs != nil
	}
	if a.vips[p] != nil && slices.ContainsFunc(a.all, troubled) {
		a.troubled.add(p)
	} else {
		delete(a.troubled, p)
	}
}

// sortedStatus iterates over vips with the lock held.
func (a *Announcer) sortedStatus(vips iter.Seq[netip.Prefix]) []VIPStatus {
	a.mu.Lock()
	prefixes := slices.Collect(vips)
	out := make([]VIPStatus, 0, len(prefixes))
	for _, p := range prefixes {
		out = append(out, a.statusOf(p))
	}
	a.mu.Unlock()
	slices.SortFunc(out, func(x, y VIPStatus) int {
		return cmp.Or(cmp.Compare(x.Service, y.Service), x.Prefix.Compare(y.Prefix))
	})
	return out
}

func (a *Announcer) statusOf(p netip.Prefix) VIPStatus {
	v := a.vips[p]
	if v == nil {
		return VIPStatus{Prefix: p}
	}
	st := VIPStatus{
		Prefix: p, Service: v.want.Service, Action: v.want.Action, Attrs: v.want.Attrs,
		Towards: v.want.Towards.Attrs, Except: v.want.Towards.Except,
		Local: a.address.Status(p), Routes: make(map[string]RouteStatus, len(a.routes)),
	}
	for _, r := range a.routes {
		name := r.target.Name()
		if rs := r.Status(p); !rs.none() || (rs.stale && slices.Contains(v.want.Via, name)) {
			st.Routes[name] = rs
		}
	}
	return st
}

// Run reconciles until ctx ends. It withdraws nothing on exit: to do so, first Set the VIPs to Withdraw and wait for Gone.
func (a *Announcer) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, r := range a.all {
		g.Go(func() error { return r.Run(ctx) })
	}
	g.Go(func() error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-a.news:
			case <-a.timer.C:
			}
			a.mu.Lock()
			a.update(time.Now())
			a.mu.Unlock()
		}
	})
	return g.Wait()
}

// adopt stores a new desired set, skipping entries whose pointer and index are unchanged (the common case). A
// VIP missing from the set is withdrawn in the usual order and then deleted.
func (a *Announcer) adopt(vips []*VIP) {
	last := a.given
	changed := set{}
	for i, want := range vips {
		if i < len(last) && last[i] == want {
			continue
		}
		v := a.vips[want.Prefix]
		if v == nil {
			v = &vip{}
			a.vips[want.Prefix] = v
		}
		v.want = *want
		v.removed = false
		changed.add(want.Prefix)
		a.dirty.add(want.Prefix)
	}
	for i, old := range last {
		if (i < len(vips) && vips[i] == old) || changed.has(old.Prefix) {
			continue
		}
		v := a.vips[old.Prefix]
		a.dirty.add(old.Prefix)
		v.removed = true
		v.want.Action = Withdraw
		v.want.Retain = false
		if v.want.Bind == BindAlways {
			v.want.Bind = BindAnnouncing
		}
	}
	a.given = append(a.given[:0], vips...)
}

// Signal notifies c without blocking.
func Signal(c chan<- struct{}) { async.Signal(c) }
