package forward

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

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

	failures failures
	// mayForward means that connections may depend on the tunnel: this process has set it up, or an earlier one has.
	mayForward bool
	inherited  map[string]bool // the gateways in an earlier process's rules, by gatewayName; nil until they have been read
}

const (
	attemptsBeforeRemoval = 3
	maxRetryPause         = time.Minute
)

// failures describes the latest reconciliations, if they have failed.
type failures struct {
	count   int
	err     error
	pause   time.Duration // between the last attempt and the next
	retryAt time.Time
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
	if time.Now().Before(r.failures.retryAt) {
		return Status{Err: r.failures.err}
	}
	var status Status
	err := r.apply(desired, &status)
	if err == nil && r.updateSelfTest() {
		err = r.apply(desired, &status)
	}
	if err != nil {
		return r.recordFailure(err, status)
	}
	r.failures = failures{}
	r.mayForward = true
	r.renewIfDue()
	if status.Err == nil {
		r.diagnose(&status)
	}
	return status
}

// recordFailure handles a reconciliation that could not set up the tunnel or the rules. What is left could swallow resets
// or leave the port open, so it is removed. A tunnel that connections may depend on gets a few more attempts first.
func (r *reconciler) recordFailure(err error, status Status) Status {
	if errors.Is(err, os.ErrPermission) {
		err = fmt.Errorf("%w (rhid needs CAP_NET_ADMIN and CAP_NET_RAW)", err)
	}
	f := &r.failures
	f.count++
	if r.mayForward && f.count < attemptsBeforeRemoval {
		status.Err = err
		status.Pending = false
		return status
	}
	f.err = err
	if removeErr := r.tearDown(); removeErr != nil {
		f.err = fmt.Errorf("%w; then %w", err, removeErr)
	}
	f.pause = min(max(2*f.pause, verifyInterval), maxRetryPause)
	f.retryAt = time.Now().Add(f.pause)
	return Status{Err: f.err}
}

// seemsIntact is a cheap substitute for reconcile at rest. It reports that the probes show nothing unusual, that the host's
// nftables rules are unchanged since the last self-test, and that no old rules remain to be deleted. The last
// reconciliation must have succeeded.
func (r *reconciler) seemsIntact() bool {
	if !r.prober.slow || r.prober.sendFailed || r.tables.unpruned > 0 || !r.selfTest.differsSince.IsZero() {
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
// rule uses a missing entry, and that the port is never open without its filter. An error of a single neighbour entry goes
// into status, because the tunnel works for the rest.
func (r *reconciler) apply(desired Desired, status *Status) error {
	if r.inherited == nil {
		r.inherited, r.mayForward = readGatewaysInUse()
	}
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
	usable, pending := r.usablePeers(endpoints)
	status.Pending = pending
	wanted := newPlan(r.options.Self.Name, desired.VIPs, endpoints, usable)
	wanted.device = link.Attrs().Index
	wanted.underlay = string(r.underlay.Name)
	wanted.conntrack = r.conntrack
	if err := wanted.describeVIPs(r.overlay); err != nil {
		return err
	}

	r.selfTest.avoidFirewall(wanted)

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
	status.Err = errors.Join(entryErr, deleteNeighbourEntries(stale))
	return nil
}

// usablePeers returns the peers' statuses as the rules need them. Forwarding to a peer that the tunnel does not reach would
// delay the clients' resets, so a new peer must answer first. The result pending says that a chain waits for that. A peer
// to which an earlier process has forwarded need not wait, because a restart would then reset its connections.
func (r *reconciler) usablePeers(endpoints map[string]endpoint) (usable map[string]PeerStatus, pending bool) {
	usable = make(map[string]PeerStatus, len(endpoints))
	for name, peer := range endpoints {
		state := r.prober.peers[peer.mac]
		status := state.status
		switch proven := state.replied || r.inherited[gatewayName(peer.gateway4)] || r.inherited[gatewayName(peer.gateway6)]; {
		case !proven:
			status.Answers = false
			pending = pending || (state.inChain && !status.Probed)
		case slices.Contains(r.awaited, name):
			status = PeerStatus{Answers: true}
		}
		usable[name] = status
	}
	return usable, pending
}

// readGatewaysInUse returns the parts of the names of the kernel's send chains, among which are their gateways. It also
// reports whether an earlier process has left a tunnel at all.
func readGatewaysInUse() (gateways map[string]bool, hasTunnel bool) {
	gateways = map[string]bool{}
	if link, _ := findDevice(); link == nil { //nolint:errcheck // setting the device up reports it
		return gateways, false
	}
	for _, table := range allTables() {
		if keys, err := table.Keys(leaseSet); err == nil && len(keys) == 0 { // Those rules have stopped forwarding.
			continue
		}
		chains, _ := table.Names(unix.NFT_MSG_GETCHAIN, unix.NFTA_CHAIN_NAME) //nolint:errcheck // installing the rules reports it
		for _, chain := range chains {
			if via, isSend := strings.CutPrefix(chain, "send-"); isSend {
				for gateway := range strings.SplitSeq(via, "-") {
					gateways[gateway] = true
				}
			}
		}
	}
	return gateways, true
}

// remove ends forwarding, and gives up the claim.
func (r *reconciler) remove() error {
	r.failures = failures{}
	if err := r.tearDown(); err != nil {
		return err
	}
	r.claim.Release()
	r.claim = nil
	return nil
}

// tearDown removes the device and the tables.
func (r *reconciler) tearDown() error {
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
	r.tables.installed = nil
	r.selfTest = selfTest{}
	r.mayForward = false
	r.inherited = nil
	r.renewed = renewals{}
	r.conntrack = false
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
