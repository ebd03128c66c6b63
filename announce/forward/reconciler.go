package forward

import (
	"errors"
	"fmt"
	"maps"
	"os"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/claim"
	"rhid/internal/sys/nft"
	"rhid/internal/sys/sysctl"
	"rhid/internal/sys/vrf"
)

// reconciler owns the kernel objects. Only the goroutine of Run uses it.
type reconciler struct {
	options           Options
	prober            *prober
	tables            tables
	selfTest          selfTest
	renewed           renewals
	claim             *claim.Claim
	overlay, underlay vrf.Device // the VRFs of the VIPs and of the node's address
	awaited           []string   // see Forwarder.Await
	// conntrack means that the host tracks connections. It stays set, because the rule that it enables keeps tracking
	// switched on.
	conntrack bool
}

func newReconciler(options Options, flowLimit uint32) *reconciler {
	return &reconciler{
		options: options, prober: newProber(options), tables: tables{options: options, flowLimit: flowLimit, lifetimes: defaultLifetimes()},
	}
}

// claimName is the name of the claim on the device and the tables, which exist only once on a host.
const claimName = "forward"

// close leaves the kernel with a whole lease.
func (r *reconciler) close() {
	r.renewed = renewals{}
	r.renewIfDue()
	r.prober.close()
	r.tables.session.Close()
	r.claim.Release()
}

// reconcile reads the kernel's state back and corrects every difference.
func (r *reconciler) reconcile(desired Desired) Status {
	if len(desired.VIPs) == 0 {
		return Status{Err: r.remove()}
	}
	if err := r.options.validate(); err != nil {
		return Status{Err: err}
	}
	if r.claim == nil {
		err := r.findVRFs()
		if err != nil {
			return Status{Err: err}
		}
		if r.claim, err = claim.Take(claimName); errors.As(err, new(claim.HeldError)) {
			return Status{Err: fmt.Errorf("%w, and only one can have keep_connections", err)}
		}
	}
	var status Status
	status.Err = r.apply(desired, &status)
	r.renewIfDue()
	if errors.Is(status.Err, os.ErrPermission) {
		status.Err = fmt.Errorf("%w (rhid needs CAP_NET_ADMIN and CAP_NET_RAW)", status.Err)
	}
	if status.Err == nil {
		r.diagnose(&status)
	}
	return status
}

// seemsIntact is a cheap substitute for reconcile at rest. It reports that the probes show nothing unusual, that the host's
// nftables rules are unchanged since the last self-test, and that no old rules remain to be deleted. The last
// reconciliation must have succeeded.
func (r *reconciler) seemsIntact() bool {
	if !r.prober.slow || r.prober.sendFailed || r.tables.unpruned > 0 {
		return false
	}
	rules := r.tables.installed.kernel
	return rules.IsIntact() && rules.Generation() == r.selfTest.generation
}

func (r *reconciler) findVRFs() error {
	var overlayErr, underlayErr error
	r.overlay, overlayErr = vrf.Name(r.options.VRF).Find()
	r.underlay, underlayErr = vrf.ReadLayout().OfAddress(r.options.Self.Address, "").Find()
	return errors.Join(overlayErr, underlayErr)
}

// apply brings the device, its neighbour entries and the rules to the desired state. The order of the steps ensures that no
// rule uses a missing entry, and that the port is never open without its filter.
func (r *reconciler) apply(desired Desired, status *Status) error {
	link, err := ensureDevice(r.options, r.overlay, r.underlay, r.tables.lifetimes.lease)
	if err != nil {
		return fmt.Errorf("setting up the VXLAN device %s: %w", Device, err)
	}
	entries, err := listNeighbourEntries(link.Attrs().Index)
	if err != nil {
		return err
	}
	endpoints, warnings := newEndpoints(r.options.Self, desired.Peers, assignedGateways(entries))
	r.prober.setPeers(endpoints, desired.Remote)
	r.prober.setChains(desired.VIPs)
	r.prober.sendFailed = false
	status.Peers = r.prober.statuses()
	status.Warnings = warnings
	r.conntrack = r.conntrack || hostTracksConnections()
	usable := maps.Clone(status.Peers)
	for _, name := range r.awaited {
		if _, isPeer := usable[name]; isPeer {
			usable[name] = PeerStatus{Answers: true}
		}
	}
	wanted := newPlan(r.options.Self.Name, desired.VIPs, endpoints, usable)
	wanted.device = link.Attrs().Index
	wanted.underlay = string(r.underlay.Name)
	wanted.conntrack = r.conntrack
	if err := wanted.describeVIPs(r.overlay); err != nil {
		return err
	}

	// Dead peers must leave the rules even if a neighbour entry cannot be added.
	stale, entryErr := addNeighbourEntries(wanted, entries)
	if err := r.tables.ensure(wanted); err != nil {
		return fmt.Errorf("installing the nftables table %s: %w", Table, err)
	}
	if err := setUp(link); err != nil {
		return fmt.Errorf("opening UDP port %d for %s: %w", r.options.Port, Device, err)
	}
	if err := r.prober.open(wanted.device); err != nil {
		return fmt.Errorf("opening the probe socket on %s: %w", Device, err)
	}
	return errors.Join(entryErr, deleteNeighbourEntries(stale))
}

func (r *reconciler) remove() error {
	r.prober.close()
	r.prober.setPeers(nil, nil)
	// A host that never forwarded is not asked for its tables: that would load the nftables module.
	if link, err := findDevice(); link == nil && r.tables.installed == nil {
		return err
	}
	if r.claim == nil && claim.Held(claimName) != nil { // the device and the tables belong to another daemon
		return nil
	}
	if _, err := cleanup(&r.tables.session); err != nil {
		return err
	}
	r.claim.Release()
	r.tables.installed = nil
	r.renewed = renewals{}
	r.conntrack = false
	r.claim = nil
	return nil
}

// Cleanup removes the tunnel and the rules, and describes each object that it removed.
// Connections that depend on them are reset. It succeeds if there is nothing to remove.
func Cleanup() (removed []string, err error) {
	if err := claim.Held(claimName); err != nil {
		return nil, fmt.Errorf("leaving the tunnel: %w, and uses it", err)
	}
	var s nft.Session
	defer s.Close()
	return cleanup(&s)
}

func cleanup(s *nft.Session) (removed []string, err error) {
	link, err := findDevice()
	if err != nil {
		return nil, err
	}
	if _, ours := link.(*netlink.Vxlan); ours {
		if err := netlink.LinkDel(link); err != nil {
			return nil, fmt.Errorf("removing the device %s: %w", Device, err)
		}
		removed = append(removed, "device "+Device)
	}
	if lower, err := netlink.LinkByName(lowerDevice); err == nil && lower.Type() == "dummy" {
		if err := netlink.LinkDel(lower); err != nil {
			return removed, fmt.Errorf("removing the device %s: %w", lowerDevice, err)
		}
		removed = append(removed, "device "+lowerDevice)
	}
	deleted, err := s.Delete(allTables()...)
	return append(removed, deleted...), err
}

// hostTracksConnections reports whether conntrack has any entries. If tracking is on, the tunnel's own probes create some.
func hostTracksConnections() bool {
	count := sysctl.Read("net/netfilter/nf_conntrack_count")
	return count != "" && count != "0"
}
