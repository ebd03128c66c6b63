package routerconf

import "fmt"

// weightedMultipath writes, within an address family, what a vendor needs on top of equal-cost multipath.
func weightedMultipath(t *text, r router, f family) {
	const purpose = "divide traffic by link bandwidth, for switch --percent and failback.ramp"
	if !r.weighted {
		return
	}
	switch t.options.For {
	case FRR: // it applies link bandwidth by default
		paths := min(max(2, len(f.sessions)), frrMaxPaths)
		t.routerWide(purpose, fmt.Sprint("  maximum-paths ", paths), fmt.Sprint("  maximum-paths ibgp ", paths))
		t.comment("  Hash ports too: sysctl net.%s.fib_multipath_hash_policy=1", f.name)
		t.comment("  FRR before 8.1 needs integer_bandwidth: true for this router in rhid's configuration.")
	case EOS:
		t.routerWide(purpose, " ucmp mode 1")
	case Junos:
		t.comment("With multipath, Junos divides traffic by link bandwidth if all paths have one.")
	case Cisco:
		if f.name == "ipv6" {
			t.comment("  Cisco documents bgp dmzlink-bw for IPv4 only: IPv6 traffic may be divided equally.")
		} else {
			t.routerWide(purpose, "  bgp dmzlink-bw")
		}
	case Huawei:
		t.routerWide(purpose, "  load-balancing ucmp")
	default:
		t.comment("Add by hand, if the release can: %s (%s).", purpose, f.name)
	}
}

// frrMaxPaths is a limit that FRR accepts as it is commonly built.
const frrMaxPaths = 16
