package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/operate/rollout"
	"rhid/internal/operate/setup/routerconf"
)

// routerChange is what a rollout means for the routers of one way of announcing.
type routerChange struct {
	routerconf.Changes

	via        string
	command    string // It prints their configuration. It is empty if the new file does not use them.
	difference string // between the outputs of that command; empty if the files do not determine it
}

type routerChanges []routerChange

func planRouterChanges(cmd *cobra.Command, plan *rollout.Plan, flags *rolloutFlags) routerChanges {
	switch {
	case plan.Old == nil:
		return nil
	case cmd.Flags().Changed("for"):
		return compareRouters(plan.Old, plan.New, flags.vendor)
	default:
		return compareRouters(plan.Old, plan.New, "")
	}
}

// compareRouters finds what the routers need. The vendor is that of the routers, or empty if the operator has named none.
func compareRouters(running, next *config.Config, vendor string) (all routerChanges) {
	for _, via := range []string{config.ViaBGP, config.ViaKernel} {
		o := routerTextOptions(next, via, vendor)
		o.Earlier = running
		before, after := routerText(running, o), routerText(next, o)
		c := routerChange{Changes: routerconf.Compare(running, next, o), via: via}
		// Sorting hides a mere change of order, but also two sites that have swapped their areas.
		hasSameLines := slices.Equal(slices.Sorted(strings.Lines(before)), slices.Sorted(strings.Lines(after)))
		if hasSameLines && (via == config.ViaBGP || len(c.Together) == 0) {
			continue
		}
		if after != "" {
			c.command = "rhid config router" + prefixed(" --for ", o.For) + " --via " + via
		}
		if after != "" && (via == config.ViaBGP || (statesOSPFLinks(running) && statesOSPFLinks(next))) {
			_, c.difference, _ = strings.Cut(udiff.Unified("before", "after", before, after), "+++ after\n")
		}
		all = append(all, c)
	}
	return all
}

// printAll says what the routers need and when. A wide page also has the lines of their configuration that change.
func (all routerChanges) printAll(p page) {
	for i := range all {
		c := &all[i]
		c.printOrder(p, c.Before, c.After)
		c.printCommand(p)
		switch {
		case c.difference == "":
		case p.wide():
			fmt.Fprint(p, "These lines change:\n"+c.difference)
		default:
			p.say("-o wide shows the lines that change.")
		}
		fmt.Fprintln(p)
	}
}

// printDue prints, before the steps, the changes that cannot wait for their end, and that the steps do not verify.
func (all routerChanges) printDue(p page) {
	for i := range all {
		c := &all[i]
		unverified := slices.DeleteFunc(slices.Clone(c.Before), func(item string) bool { return slices.Contains(c.ForNewNodes, item) })
		isLeftForTheEnd := len(unverified)+len(c.Together) == 0 && len(c.Before)+len(c.After) > 0
		if !isLeftForTheEnd {
			c.printOrder(p, unverified, nil)
			c.printCommand(p)
			fmt.Fprintln(p)
		}
	}
}

// printRemaining prints, after the steps, what printDue has left out and may still have to be done.
func (all routerChanges) printRemaining(p page, succeeded, committed bool) {
	for i := range all {
		c := &all[i]
		if !succeeded && len(c.ForNewNodes) > 0 {
			printRouterItems(p, "The new nodes need these changes; check that they were made:", c.ForNewNodes)
			c.printCommand(p)
		}
		if committed && len(c.After) > 0 {
			printRouterItems(p, "Left to do, now that no node uses these:", c.After)
			if c.command != "" {
				p.say("%s --current FILE --removals prints the commands, from what a router has now.", c.command)
			}
		}
	}
}

func (c *routerChange) printCommand(p page) {
	if c.command != "" {
		p.say("%s prints the whole configuration. Give that command --current FILE, "+
			"with what the router has now. After the rollout, its --removals prints what is left to delete.", c.command)
	}
}

// printOrder says when each change is due. before and after have those items of Before and After that are to be shown.
func (c *routerChange) printOrder(p page, before, after []string) {
	if c.via == config.ViaKernel {
		printRouterItems(p, "OSPF needs these first; rhid cannot see whether you have done them:", before)
	} else {
		printRouterItems(p, "The routers need a change first, unless they have it already; rhid cannot see that:", before)
	}
	printRouterItems(p, "These must match on both sides, so routes may be lost from the first change until the second; "+
		"drain one node at a time, and change it together with its routers:", c.Together)
	printRouterItems(p, "Only after the rollout, because the nodes use these until then:", after)
	switch {
	case len(before) > 0 && len(c.After) > 0:
		p.say("The new configuration may include removals, so load only its additions first, " +
			"or roll out additions and removals separately.")
	case len(c.Before)+len(c.Together)+len(c.After) == 0:
		p.say("The routers' configuration changes, but this rollout does not depend on that: load it before or after.")
	}
}

func printRouterItems(p page, heading string, items []string) {
	if len(items) > 0 {
		p.say("%s", heading)
	}
	for _, item := range items {
		fmt.Fprintln(p, "  "+singleLine(item))
	}
}

// routerTextOptions returns the options for both sides of one way of announcing.
func routerTextOptions(cfg *config.Config, via, vendor string) routerconf.Options {
	o := routerconf.Options{Via: via, Side: routerconf.SideBoth}
	switch {
	case via == config.ViaBGP:
		o.For = cmp.Or(vendor, routerconf.FRR)
	case statesOSPFLinks(cfg):
		o.RouterVendor, _ = routerconf.ParseVendor(vendor) //nolint:errcheck // without a vendor the file's applies
	default:
		o.For = routingDaemon(cfg, vendor)
	}
	return o
}

// statesOSPFLinks reports whether the file names each host's interface. Otherwise the texts of OSPF depend on flags
// that a rollout does not know.
func statesOSPFLinks(cfg *config.Config) bool {
	return !slices.ContainsFunc(cfg.Nodes, func(n config.Node) bool { return cfg.OSPFLinkOf(n.Name).Interface == "" })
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
