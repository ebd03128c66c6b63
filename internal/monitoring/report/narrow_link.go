package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/announce/forward"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// This file finds the host whose link loses large packets, from the sizes that the tunnel's probes have measured. That host loses them
// towards all its peers, and each peer only towards that host. So all nodes name the same host, and their alarms form one group.

// measuringTime is how long the measurements must stay the same before they count. The paths are measured one by one, and until the last
// is done, the host at fault would blame a peer.
const measuringTime = 5 * time.Second

// pathSizes is what this node has measured towards the peers that answer through the tunnel.
type pathSizes struct {
	paths []forward.NarrowPath
	wide  int       // the number of the other peers
	since time.Time // since when some path has been narrow
}

// narrowPaths has the latest measurements, and those that count until the latest have lasted for measuringTime.
type narrowPaths struct {
	latest, earlier pathSizes
	changedAt       time.Time
}

func (n narrowPaths) next(status *forward.Status, now time.Time) narrowPaths {
	sizes := pathSizes{paths: status.NarrowPaths, wide: -len(status.NarrowPaths), since: n.latest.since}
	for _, peer := range status.Peers {
		if peer.Answers {
			sizes.wide++
		}
	}
	if sizes.wide == n.latest.wide && slices.Equal(sizes.paths, n.latest.paths) {
		return n
	}
	if len(n.latest.paths) == 0 {
		sizes.since = now
	}
	return narrowPaths{latest: sizes, earlier: n.settled(now), changedAt: now}
}

func (n narrowPaths) settled(now time.Time) pathSizes {
	if now.Sub(n.changedAt) < measuringTime {
		return n.earlier
	}
	return n.latest
}

// suspects returns the node whose link explains the narrow paths, or both nodes if there is only one path. It returns nil if no single
// link explains them, as with a narrow line between two sites.
func (p pathSizes) suspects(self string) []string {
	switch {
	case len(p.paths) == 1 && p.wide == 0:
		return slices.Sorted(slices.Values([]string{self, p.paths[0].Peer}))
	case len(p.paths) == 1:
		return []string{p.paths[0].Peer}
	case len(p.paths) > 1 && p.wide == 0:
		return []string{self}
	default:
		return nil
	}
}

func (p pathSizes) linkAlarm(suspects []string) control.Alarm {
	mtu := p.paths[0].MTU
	for _, path := range p.paths {
		mtu = max(mtu, path.MTU)
	}
	hosts := strings.Join(suspects, " or ")
	a := control.Alarm{
		Code: string(cluster.ProblemMTU), What: "link of " + hosts, Since: p.since,
		Detail: fmt.Sprintf("packets above %d bytes are lost without an ICMP error, so the clients of %s may fail on every large answer",
			mtu, hosts),
	}
	a.Cause = alarm.CauseNarrowLink
	if len(suspects) == 1 {
		a.AffectedNode = suspects[0]
	}
	return a
}
