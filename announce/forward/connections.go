package forward

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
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
		select {
		case <-ctx.Done():
			return
		case <-time.After(conncount.MinInterval):
			requested = false
		case <-f.recount:
			requested = true
		}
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

// sumByVIP returns the open connections of each VIP. If the count is incomplete, a VIP at which it has found none gets no
// entry, because its connections may be in the part that was not read.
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
				sums[prefix] += n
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
