package standbyprobe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/internal/sys/async"
)

const (
	// batchTime is the wait for a batch's probes. It also bounds the rate, to 480 probes a second.
	batchTime = 100 * time.Millisecond
	// maxPeersAsked bounds the search for a peer on the link in one test. The next test goes on with other peers.
	maxPeersAsked = 4
)

// tester tests this host's ports once. Only the goroutine of Run uses it.
type tester struct {
	opts   Options
	kernel kernel
	token  uint16
	// nextPeer is, for each uplink, the place in Options.Peers of the node that last sent its probes, or is to be asked next.
	nextPeer map[uplink]int
}

// uplink is a link on which the clients of one address family arrive.
type uplink struct {
	index   int
	address netip.Addr // of this host
}

func (t *tester) remove() error { return t.kernel.remove() }

// test returns the finding for each target. Clients may arrive on any uplink, so the worst one counts.
func (t *tester) test(ctx context.Context, targets []Target) (readiness.Findings, error) {
	if err := t.kernel.ensure(targets); err != nil {
		return nil, err
	}
	host, err := takeSurvey(t.opts.View, t.opts.VRF, targets)
	if err != nil {
		return nil, err
	}
	findings := make(readiness.Findings, len(targets))
	byUplink := map[uplink][]Target{}
	for _, target := range targets {
		uplinks := t.uplinksOf(target.VIP)
		if reason := host.whyNotProbe(target); reason != "" || uplinks == nil {
			findings[target.ServicePort] = cmp.Or(reason, readiness.NoUplink)
			continue
		}
		for _, link := range uplinks {
			if finding := host.foregoneFinding(target, link.index); finding != "" {
				findings[target.ServicePort] = worse(findings[target.ServicePort], finding)
			} else {
				byUplink[link] = append(byUplink[link], target)
			}
		}
	}
	for _, link := range slices.SortedFunc(maps.Keys(byUplink), func(a, b uplink) int { return a.index - b.index }) {
		fates, err := t.probeLink(ctx, link, byUplink[link])
		if err != nil {
			return nil, err
		}
		for _, target := range byUplink[link] {
			port := target.ServicePort
			findings[port] = worse(findings[port], host.judge(target, link.index, cmp.Or(fates[port], readiness.NoPeer)))
		}
	}
	return findings, nil
}

// worse prefers a failure to an untested port, and that to a success. The first finding may be empty.
func worse(a, b cluster.StandbyFinding) cluster.StandbyFinding {
	if a == "" || a == cluster.StandbyAccepts || b == cluster.StandbyDrops || b == cluster.StandbyNoListener {
		return b
	}
	return a
}

func (t *tester) uplinksOf(vip netip.Prefix) (uplinks []uplink) {
	for _, gateway := range t.opts.Gateways(vip) {
		if !slices.ContainsFunc(uplinks, func(u uplink) bool { return u.index == gateway.Interface }) {
			uplinks = append(uplinks, uplink{index: gateway.Interface, address: gateway.Source})
		}
	}
	return uplinks
}

// probeLink returns what has become of the probes on one link. It leaves out those that no peer has sent.
func (t *tester) probeLink(ctx context.Context, link uplink, targets []Target) (readiness.Findings, error) {
	device, err := netlink.LinkByIndex(link.index)
	if err != nil {
		return nil, fmt.Errorf("reading the uplink with the address %s: %w", link.address, err)
	}
	fates := readiness.Findings{}
	for batch := range slices.Chunk(targets, maxBatch) {
		r := request{Address: link.address, MAC: device.Attrs().HardwareAddr, FirstToken: t.token}
		t.token += maxBatch
		for _, target := range batch {
			r.Ports = append(r.Ports, target.ServicePort)
		}
		if err := t.kernel.ensureRules(); err != nil { // Without them, a probe would reach the sockets of an active node.
			return nil, err
		}
		_, _ = t.kernel.log.read() // Whatever was logged before is not about this batch.
		if !t.askPeerOnLink(ctx, link, &r) || !async.Sleep(ctx, batchTime) {
			break
		}
		seen, err := t.kernel.log.read()
		if err != nil {
			return nil, fmt.Errorf("reading the nflog group %d: %w", logGroup, err)
		}
		ways := map[uint16][]sighting{}
		if t.kernel.rules.IsIntact() { // Otherwise the probes count as lost, because a flush of the rules looks like a drop.
			for _, s := range seen {
				ways[s.token] = append(ways[s.token], s)
			}
		}
		for i, port := range r.Ports {
			probe := r.probe(i)
			fates[port] = judgeSightings(ways[probe.Token], probe.Destination(), link.index)
		}
		if len(ways) == 0 { // The peer may have the same subnet on another link.
			t.nextPeer[link]++
		}
	}
	return fates, nil
}

// askPeerOnLink looks for a peer on the link, and reports whether one has sent the probes.
func (t *tester) askPeerOnLink(ctx context.Context, link uplink, r *request) bool {
	argument, err := json.Marshal(r)
	if err != nil {
		return false
	}
	peers := t.opts.Peers()
	for range min(maxPeersAsked, len(peers)) {
		var answer reply
		text, err := t.opts.Ask(ctx, peers[t.nextPeer[link]%len(peers)], string(argument))
		if err == nil && json.Unmarshal(text, &answer) == nil && answer.OnLink {
			return true
		}
		t.nextPeer[link]++
	}
	return false
}
