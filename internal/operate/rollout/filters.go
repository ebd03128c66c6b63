package rollout

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

// This file finds the new VIPs that a host's routing daemon would not export, before any node has them.

const filterQueryLimit = 10 * time.Second

// filterQuery asks a node which of some VIPs its routing daemon does not permit.
type filterQuery struct {
	Daemons readback.Settings `json:"daemons"`
	VIPs    []netip.Prefix    `json:"vips"`
}

func (q *filterQuery) answer(ctx context.Context) []readback.Filtered {
	if q == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, filterQueryLimit)
	defer cancel()
	if len(q.Daemons.From) == 0 {
		q.Daemons.From = q.Daemons.Discover(ctx, q.VIPs).Usable
	}
	return readback.FindFiltered(ctx, q.Daemons, q.VIPs)
}

// queryOfNewVIPs returns nil if a node gets no further kernel routes. The VIPs that it has already must not hold up a repair.
func queryOfNewVIPs(running, next *config.Config, node string) *filterQuery {
	vips := kernelRoutesOf(next, node)
	if running != nil {
		old := kernelRoutesOf(running, node)
		vips = slices.DeleteFunc(vips, func(vip netip.Prefix) bool { return slices.Contains(old, vip) })
	}
	if len(vips) == 0 {
		return nil
	}
	conf := &next.Kernel.Readback
	daemons := readback.Settings{From: conf.From, FRRDirectory: conf.FRRDirectory, BIRDSocket: conf.BIRDSocket}
	if self, found := next.Node(node); found {
		daemons.VRF = self.VRF
	}
	return &filterQuery{Daemons: daemons, VIPs: vips}
}

func kernelRoutesOf(cfg *config.Config, node string) (vips []netip.Prefix) {
	for _, s := range cfg.Parts() {
		if slices.Contains(s.Order, node) && slices.Contains(s.Via, model.ViaKernel) {
			vips = append(vips, s.VIPs...)
		}
	}
	return vips
}

// judgeFiltered refuses a VIP that a node certainly could not announce, and warns of the others.
func judgeFiltered(node string, filtered []readback.Filtered, plan *Plan) error {
	for _, f := range filtered {
		text := fmt.Sprintf("%s does not permit the new VIP %s, so this node could not announce it; first load on each host what "+
			"rhid config router FILE --side host --node NODE --current running.conf prints (docs/how-to/jobs.md#update-the-hosts-frr)",
			f.Filter, f.VIP)
		if f.IsCertain {
			return errors.New(text)
		}
		plan.warn(node + ": " + text)
	}
	return nil
}
