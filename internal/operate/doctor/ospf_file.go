package doctor

import (
	"fmt"
	"net/netip"
	"slices"

	"rhid/announce/kernel/readback"
	"rhid/internal/api/control"
	"rhid/internal/config"
)

// This file compares a routing daemon with what rhid's file states. What the file does not state is not compared.

// compareWithFile reports each difference. It is a problem if there is no adjacency. Otherwise the file may be what is wrong,
// and the next host that is prepared from it would get none.
func (c *ospfCheck) compareWithFile(in *readback.Instance) {
	c.checkRouterID(in)
	adjacent := slices.ContainsFunc(in.Interfaces, isAdjacent)
	severity := control.SeverityProblem
	if adjacent {
		severity = control.SeverityWarning
	}
	correction := c.printCommand() + " --side host # load this, or correct the file if the routers agree with the host"
	stated := c.cfg.OSPFLinkOf(c.self.Name)
	links := slices.DeleteFunc(slices.Clone(in.Interfaces), func(link readback.Interface) bool {
		return link.Passive || (stated.Interface != "" && link.Name != stated.Interface)
	})
	isStated := func(link readback.Interface) bool { return link.Name == stated.Interface }
	if i := slices.IndexFunc(in.Interfaces, isStated); stated.Interface != "" && (i < 0 || (len(links) == 0 && !in.Interfaces[i].Down)) {
		c.report.add(severity, codeLink, correction, "the file names the interface %s, but it is passive or missing in the %s of %s",
			stated.Interface, versionOf(in), in.Name)
	}
	links = slices.DeleteFunc(links, func(link readback.Interface) bool { return link.Down })
	for _, setting := range c.statedSettings(stated, adjacent) {
		// A host may have further OSPF interfaces, which the file does not describe.
		agrees := func(link readback.Interface) bool {
			return slices.Contains([]string{"", setting.stated}, setting.running(&link))
		}
		if len(links) > 0 && !slices.ContainsFunc(links, agrees) {
			c.report.add(severity, codeLink, correction, "%s has the %s %s %s on %s, but the file says %s",
				in.Name, versionOf(in), setting.name, setting.running(&links[0]), links[0].Name, setting.stated)
		}
	}
}

// linkSetting is a setting that the file states.
type linkSetting struct {
	name, stated string
	running      func(*readback.Interface) string // It returns "" if the routing daemon does not show the setting.
}

// statedSettings lists what to compare. checkTimers judges the timers of a link that has an adjacency.
func (c *ospfCheck) statedSettings(stated config.OSPFLink, adjacent bool) (all []linkSetting) {
	if area, err := config.ParseArea(stated.Area); err == nil {
		all = append(all, linkSetting{"area", area.String(), runningArea})
	}
	if stated.AreaType != "" {
		all = append(all, linkSetting{"area type", stated.AreaType, func(link *readback.Interface) string { return string(link.AreaType) }})
	}
	if stated.Network != "" {
		all = append(all, linkSetting{"network type", stated.Network, runningNetworkType})
	}
	if ospf := &c.cfg.Kernel.OSPF; ospf.DeadInterval != 0 && !adjacent {
		all = append(all, linkSetting{"hello and dead intervals", fmt.Sprint(ospf.Hello(), "/", ospf.Dead()), runningTimers})
	}
	return all
}

func runningArea(link *readback.Interface) string {
	if !link.Area.IsValid() {
		return ""
	}
	return link.Area.String()
}

func runningNetworkType(link *readback.Interface) string {
	switch {
	case link.PointToPoint:
		return config.NetworkPointToPoint
	case link.Broadcast:
		return config.NetworkBroadcast
	}
	return ""
}

func runningTimers(link *readback.Interface) string {
	if link.Hello == 0 || link.Dead == 0 {
		return ""
	}
	return fmt.Sprint(link.Hello, "/", link.Dead)
}

// checkRouterID finds a router ID that another member of the area has too, or that is not the file's. A file that states
// neither the link nor a router ID may describe a routing daemon that was configured by hand, with any ID.
func (c *ospfCheck) checkRouterID(in *readback.Instance) {
	const effect = "two hosts with one ID keep replacing each other's routes"
	id := in.RouterID
	if !id.IsValid() || id.IsUnspecified() {
		return
	}
	correction := fmt.Sprintf("%s --side host # load this, and run systemctl restart %s: a new router ID needs a restart",
		c.printCommand(), in.Daemon)
	isListedTwice := func(network readback.Network) bool {
		first := slices.Index(network.Attached, id)
		return first >= 0 && slices.Contains(network.Attached[first+1:], id)
	}
	isStated := c.cfg.OSPFLinkOf(c.self.Name) != config.OSPFLink{} || c.self.RouterID != c.self.Address
	switch owner := c.nodeWithID(id); {
	case owner != "" && id != c.self.RouterID:
		c.report.problem(codeRouterID, correction, "%s has the %s router ID %s, which belongs to node %s, as after cloning a host; %s",
			in.Name, versionOf(in), id, owner, effect)
	case slices.ContainsFunc(in.Networks, isListedTwice):
		c.report.problem(codeRouterID, "rhid doctor # on the LAN's other hosts, to find the one that has a copy of this ID",
			"another member of the LAN has the %s router ID %s too, as after cloning a host; %s", versionOf(in), id, effect)
	case isStated && c.self.RouterID.IsValid() && id != c.self.RouterID:
		c.report.warn(codeRouterID, correction, "%s has the %s router ID %s, but the file says %s (nodes[].router_id, or else the address)",
			in.Name, versionOf(in), id, c.self.RouterID)
	}
}

// nodeWithID returns the name of the node that the file gives a router ID, or "".
func (c *ospfCheck) nodeWithID(id netip.Addr) string {
	for i := range c.cfg.Nodes {
		if c.cfg.Nodes[i].RouterID == id {
			return c.cfg.Nodes[i].Name
		}
	}
	return ""
}

// noteBorderRouter notes a fault of FRR 8.4 that no host can see, if the file says that the routers of an NSSA may run it.
func (c *ospfCheck) noteBorderRouter() {
	link := c.cfg.OSPFLinkOf(c.self.Name)
	version := c.cfg.Kernel.OSPF.FRRVersion
	if link.IsNSSA() && link.RouterVendor == readback.FRR && (version == "" || config.IsFRRBefore(version, 10, 7)) {
		c.report.add(control.SeverityInfo, codeLink, "vtysh -c 'show version' # on the routers; upgrade them, or use a normal area",
			"if the NSSA's border router runs FRR 8.4, each drain cuts off the other areas for about 7 s; FRR 10.7 loses nothing")
	}
}
