package checks

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// hostName tries the addresses of a name in turn until one answers, as clients do.
type hostName struct {
	target Target
	first  netip.Addr // where the next run begins
}

func (h *hostName) probe(ctx context.Context, once ProbeFunc) Result {
	addrs, f := h.target.lookupAll(ctx, h.target.Host)
	if f != nil {
		return f.Result("")
	}
	return h.try(ctx, addrs, once)
}

// try probes addrs in turn until one answers. Each address gets the whole timeout, which a slow answer may need.
// So a timeout ends this run of the check, and the next run begins with the following address.
func (h *hostName) try(ctx context.Context, addrs []netip.Addr, once ProbeFunc) (res Result) {
	start := max(0, slices.Index(addrs, h.first))
	var tried []string
	for i := range addrs {
		h.first = addrs[(start+i)%len(addrs)]
		if i > 0 && (ctx.Err() != nil || res.Cause == CauseTimeout) {
			break
		}
		res = once(context.WithValue(ctx, addressKey{}, h.first))
		tried = append(tried, h.first.String())
		if !slices.Contains([]Cause{CauseRefused, CauseNetwork, CauseTimeout, CauseInternal}, res.Cause) {
			break
		}
	}
	if !res.OK {
		res.Detail = fmt.Sprintf("%s; %s is %s", res.Detail, h.target.Host, strings.Join(tried, ", "))
	}
	return res
}
