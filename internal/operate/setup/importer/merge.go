package importer

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

// service is the same instance on all hosts that have it.
type service struct {
	name      string
	vips      []netip.Prefix
	instances []*instance // best first, which decides the settings
	order     []*host
	ports     []string
	checks    []string // as YAML
	warnings  string   // the YAML of the checks that only warn, if there are any
	penalties fields   // by check
	metric    fields

	preferences fields // by node; nil if the order is sufficient
}

// mergeServices joins the hosts' instances into services. It matches them by VIP, because their names may differ.
func (c *cluster) mergeServices() {
	known := owners{byVIP: map[netip.Prefix]*service{}, withoutVIPs: map[string]*service{}}
	for _, h := range c.hosts {
		for _, in := range h.instances {
			c.join(in, &known)
		}
	}
	for _, s := range c.services {
		c.rank(s)
	}
	c.coalesce()
	taken := names{}
	for _, s := range c.services {
		s.name = taken.add(s.instances[0].name)
		s.alignProxyChecks()
		c.mergeChecks(s)
		c.mergeNotifiers(s)
		s.noteDifferences()
		s.findIneffectiveChecks()
		c.choosePorts(s)
	}
}

// owners finds the service of an instance.
type owners struct {
	byVIP       map[netip.Prefix]*service
	all, wide   []netip.Prefix // the keys of byVIP, and those of them that cover several addresses
	withoutVIPs map[string]*service
}

func (o *owners) of(vip netip.Prefix) *service {
	if s := o.byVIP[vip]; s != nil {
		return s
	}
	others := o.all
	if vip.IsSingleIP() {
		others = o.wide
	}
	if i := slices.IndexFunc(others, vip.Overlaps); i >= 0 {
		return o.byVIP[others[i]]
	}
	return nil
}

func (o *owners) add(s *service, vip netip.Prefix) {
	s.vips = append(s.vips, vip)
	o.all = append(o.all, vip)
	o.byVIP[vip] = s
	if !vip.IsSingleIP() {
		o.wide = append(o.wide, vip)
	}
}

func (c *cluster) join(in *instance, known *owners) {
	var s *service
	if len(in.vips) == 0 {
		s = known.withoutVIPs[in.name]
	}
	for i := 0; i < len(in.vips) && s == nil; i++ {
		s = known.of(in.vips[i])
	}
	if s == nil {
		s = new(service)
		c.services = append(c.services, s)
	}
	if len(in.vips) == 0 {
		known.withoutVIPs[in.name] = s
	}
	if slices.ContainsFunc(s.instances, func(o *instance) bool { return o.host == in.host }) {
		in.at.todof("shares a VIP with %s, whose settings apply; give each VIP one service", s.instances[0].at.place)
	} else {
		s.instances = append(s.instances, in)
	}
	for _, vip := range in.vips {
		if known.of(vip) == nil {
			known.add(s, vip)
		}
	}
}

// coalesce reunites the VIPs of one ExaBGP process that have the same order, and notes MEDs that change.
func (c *cluster) coalesce() {
	var out []*service
	byOrder := map[string]*service{}
	for _, s := range c.services {
		key := s.metric.get("step") + s.preferences.String()
		for _, in := range s.instances {
			key += fmt.Sprintf(" %p %d", in.at, in.part)
		}
		if byOrder[key] == nil {
			byOrder[key] = s
			out = append(out, s)
		} else {
			byOrder[key].vips = append(byOrder[key].vips, s.vips...)
		}
		step, _ := strconv.Atoi(s.metric.get("step"))
		for rank, in := range s.instances {
			if in.up.med >= 0 && in.up.med != byOrder[key].instances[0].up.med+rank*step {
				in.at.notef("some MEDs change: all VIPs of a service have metric.base plus metric.step for each rank")
			}
		}
	}
	c.services = out
}

// choosePorts takes the ports from the files, or else from --port.
func (c *cluster) choosePorts(s *service) {
	first := s.instances[0]
	s.ports = prose.Strings(first.ports)
	if len(s.ports) == 0 {
		s.ports = prose.Strings(c.options.Ports)
	}
	if len(s.ports)+len(first.udpPorts) == 0 {
		first.at.todof("service %s has no ports, so rhid cannot notice that clients fail to connect; "+
			"give it ports (--port), or udp_ports if it has only those", s.name)
	}
	if len(s.ports) > config.MaxPorts {
		reportExcessPorts(first.at, s.ports[config.MaxPorts:])
		s.ports = s.ports[:config.MaxPorts]
	}
	if len(first.udpPorts) > config.MaxPorts {
		reportExcessPorts(first.at, first.udpPorts[config.MaxPorts:])
		first.udpPorts = first.udpPorts[:config.MaxPorts]
	}
}

func reportExcessPorts[T any](at *directive, leftOut []T) {
	const named = 10
	at.todof("has more ports than the %d that a service may list, so rhid does not watch %s; list the ports that matter most, "+
		"or give some a VIP of their own", config.MaxPorts, prose.List(leftOut, named))
}

func (c *cluster) mergeNotifiers(s *service) {
	first := s.instances[0]
	for _, in := range s.instances[1:] {
		for _, n := range in.notify {
			if !slices.ContainsFunc(first.notify, func(o *notifier) bool { return slices.Equal(o.command, n.command) }) {
				n.at.skip("all nodes run the scripts of the service's first node, %s", first.at.place)
			}
		}
		if len(in.notify) < len(first.notify) {
			in.at.notef("also runs the notify scripts of %s", first.at.place)
		}
	}
	for _, n := range first.notify {
		c.notify = append(c.notify, &notifier{name: c.notifierNames.add(s.name + "-" + n.name), service: s.name, command: n.command})
	}
}

func (s *service) noteDifferences() {
	first := s.instances[0]
	for _, in := range s.instances[1:] {
		changesElection := s.mayPreempt(in) && in.failback.get("mode") != first.failback.get("mode")
		for _, difference := range []struct {
			what   string
			found  bool
			steers bool // it can change which node serves
		}{
			{what: "ports", found: !slices.Equal(in.ports, first.ports) || !slices.Equal(in.udpPorts, first.udpPorts)},
			{what: "VIP binding", found: in.bind != first.bind},
			{what: "communities", found: !slices.Equal(in.communities, first.communities), steers: true},
			{what: "withdrawal", found: (in.down == nil) != (first.down == nil), steers: true},
			{what: "preemption", found: !in.failback.equal(first.failback), steers: changesElection},
		} {
			if difference.found && difference.steers {
				in.at.todof("differs in %s from %s, whose settings now apply to all nodes; choose one", difference.what, first.at.place)
			} else if difference.found {
				in.at.notef("differs in %s from %s, whose settings apply", difference.what, first.at.place)
			}
		}
		if len(in.vips) != len(first.vips) || slices.ContainsFunc(in.vips, func(p netip.Prefix) bool { return !slices.Contains(first.vips, p) }) {
			in.at.todof("has other VIPs than %s, and the service has those of both; delete the wrong ones", first.at.place)
		}
	}
}
