package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"rhid/internal/cli/routerconf"
	"rhid/internal/config"
)

// printRouterChanges says what the routers need and when, and how the output of rhid config router differs.
func printRouterChanges(p page, running, next *config.Config, vendor string) {
	for _, via := range []string{config.ViaBGP, config.ViaKernel} {
		o := routerconf.Options{For: vendor, Via: via, Side: routerconf.SideBoth, HostInterface: "eth0", RouterInterface: "eth0", Area: "0"}
		if via == config.ViaKernel {
			o.For = routingDaemon(next, vendor)
		}
		o.Earlier = running
		before, after := routerText(running, o), routerText(next, o)
		if slices.Equal(slices.Sorted(strings.Lines(before)), slices.Sorted(strings.Lines(after))) {
			continue
		}
		printRouterOrder(p, routerconf.Compare(running, next, o), via)
		if after != "" {
			p.say("rhid config router --for %s --via %s prints the whole configuration. Give that command --current FILE, "+
				"with what the router has now. After the rollout, its --removals prints what is left to delete.", o.For, via)
		}
		// OSPF's lines would be wrong, because rhid's file has neither the interfaces nor the area.
		if after != "" && via == config.ViaBGP {
			_, difference, _ := strings.Cut(udiff.Unified("before", "after", before, after), "+++ after\n")
			p.say("These lines change:")
			fmt.Fprint(p, difference)
		}
		fmt.Fprintln(p)
	}
}

// routingDaemon returns the daemon that runs beside rhid. The vendor is that of the routers, so it is only a guess for
// a configuration without read-back.
func routingDaemon(cfg *config.Config, vendor string) string {
	switch from := cfg.Kernel.Readback.From; {
	case len(from) == 1:
		return from[0]
	case strings.EqualFold(vendor, routerconf.BIRD):
		return routerconf.BIRD
	default:
		return routerconf.FRR
	}
}

// routerText returns the routers' configuration, or "" if no service is announced through o.Via.
func routerText(cfg *config.Config, o routerconf.Options) string {
	uses := func(s config.Service) bool { return s.HasVia(o.Via) && !s.DNSOnly() }
	if !slices.ContainsFunc(cfg.Services, uses) {
		return ""
	}
	text, _ := routerconf.Write(cfg, o) //nolint:errcheck // rhid config router says why there is none
	return text
}

func printRouterOrder(p page, c routerconf.Changes, via string) {
	list := func(heading string, items []string) {
		if len(items) > 0 {
			p.say("%s", heading)
		}
		for _, item := range items {
			fmt.Fprintln(p, "  "+singleLine(item))
		}
	}
	if via == config.ViaKernel {
		list("OSPF needs these first; rhid cannot see whether you have done them:", c.Before)
	} else {
		list("The routers need a change first, unless they have it already; rhid cannot see that:", c.Before)
	}
	list("These must match on both sides, so routes may be lost from the first change until the second; "+
		"drain one node at a time, and change it together with its routers:", c.Together)
	list("Only after the rollout, because the nodes use these until then:", c.After)
	switch {
	case len(c.Before) > 0 && len(c.After) > 0:
		p.say("The new configuration may include removals, so load only its additions first, " +
			"or roll out additions and removals separately.")
	case len(c.Before)+len(c.Together)+len(c.After) == 0:
		p.say("The routers' configuration changes, but this rollout does not depend on that: load it before or after.")
	}
}
