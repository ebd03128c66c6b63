package forward

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/conncount"
)

// runCounter counts the connections until ctx ends. It has its own goroutine, because waiting for a dump of many sockets
// would delay the tunnel's probes.
func (f *Forwarder) runCounter(ctx context.Context) {
	for requested := false; ; {
		if len(f.latestDesired().VIPs) > 0 {
			count := f.options.Counter.Count
			if requested {
				count = f.options.Counter.Recount
			}
			if counts := count(ctx); ctx.Err() == nil {
				f.publishCounts(&counts, requested)
			}
		}
		pause := conncount.MinInterval
		if f.isResting() && f.isCounted() {
			pause = beat.Phase(f.options.Phase).Until(countAtRest)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
			requested = false
		case <-f.recount:
			requested = true
		}
	}
}

// isCounted reports whether the last count has covered every VIP.
func (f *Forwarder) isCounted() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !slices.ContainsFunc(f.desired.VIPs, func(vip VIP) bool {
		_, counted := f.status.Connections[vip.Prefix]
		return !counted
	})
}

// Refresh brings the count of a resting Forwarder up to date, for a caller who is about to show it. If ctx ends first,
// the previous count stays.
func (f *Forwarder) Refresh(ctx context.Context) {
	if desired := f.latestDesired(); desired == nil || len(desired.VIPs) == 0 || !f.isResting() {
		return
	}
	if counts := f.options.Counter.Count(ctx); ctx.Err() == nil && counts.At.After(f.Status().CountedAt) {
		f.publishCounts(&counts, false)
	}
}

// publishCounts puts a count into the status, and signals it if it was requested or differs from the previous one.
func (f *Forwarder) publishCounts(counts *conncount.Counts, requested bool) {
	byVIP := sumByVIP(counts, f.latestDesired().VIPs)
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.desired.VIPs) == 0 {
		return
	}
	sameCounts := maps.Equal(byVIP, f.status.Connections) && counts.Incomplete == f.status.Incomplete
	sameError := fmt.Sprint(counts.Err) == fmt.Sprint(f.countErr) // Each count makes a new error value.
	f.status.Connections = byVIP
	f.status.Incomplete = counts.Incomplete
	f.status.CountedAt = counts.At
	f.countErr = counts.Err
	if requested || !sameCounts || !sameError {
		announce.Signal(f.changed)
	}
}

// sumByVIP returns the open connections of each VIP that the tunnel can reach. If the count is incomplete, a VIP at which it
// has found none gets no entry, because its connections may be in the part that was not read.
func sumByVIP(counts *conncount.Counts, vips []VIP) map[netip.Prefix]int {
	sums := map[netip.Prefix]int{}
	var lengths []int
	for _, vip := range vips {
		sums[vip.Prefix.Masked()] = 0
		if vip.Prefix.IsValid() && !slices.Contains(lengths, vip.Prefix.Bits()) {
			lengths = append(lengths, vip.Prefix.Bits())
		}
	}
	for address, n := range counts.Open {
		for _, length := range lengths {
			prefix := netip.PrefixFrom(address, length).Masked()
			if _, isVIP := sums[prefix]; isVIP {
				sums[prefix] += n - counts.BoundToLink[address]
			}
		}
	}
	byVIP := make(map[netip.Prefix]int, len(vips))
	for _, vip := range vips {
		if sum := sums[vip.Prefix.Masked()]; sum > 0 || !counts.Incomplete {
			byVIP[vip.Prefix] = sum
		}
	}
	return byVIP
}
