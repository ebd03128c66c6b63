package sim

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

func (s *Script) runActions(input string) error {
	for line := range strings.Lines(input) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		w := s.World
		a := &action{w: w, on: fields[0] != "undo"}
		if !a.on {
			fields = fields[1:]
		}
		a.args = fields
		verb := a.next()
		if verb != "wait" && verb != "report" {
			w.Locked(func() { w.Tracef("== %s", strings.TrimSpace(line)) })
		}
		s.act(verb, a)
		if a.err == nil && len(a.args) > 0 {
			a.err = fmt.Errorf("unexpected %q", a.args)
		}
		if a.err != nil {
			return fmt.Errorf("%s: %w", strings.TrimSpace(line), a.err)
		}
	}
	return nil
}

// action is one line of a run directive. Its methods consume the arguments, and keep the first error.
type action struct {
	w    *World
	on   bool // false after "undo"
	args []string
	err  error
}

func (a *action) check(err error) {
	if a.err == nil {
		a.err = err
	}
}

func (a *action) next() (arg string) {
	if len(a.args) == 0 {
		a.check(errors.New("an argument is missing"))
		return ""
	}
	arg = a.args[0]
	a.args = a.args[1:]
	return arg
}

func (a *action) oneOf(choices []string) string {
	arg, err := choose(a.next(), choices...)
	a.check(err)
	return arg
}

func (a *action) duration() time.Duration {
	d, err := time.ParseDuration(a.next())
	a.check(err)
	return d
}

// hosts reads a list such as a1,b2, or "all".
func (a *action) hosts() (hosts []*Host) {
	list := a.next()
	if list == "all" {
		return a.w.Hosts
	}
	for name := range strings.SplitSeq(list, ",") {
		if h := a.w.Host(name); h != nil {
			hosts = append(hosts, h)
		} else {
			a.check(fmt.Errorf("no host %q", name))
		}
	}
	return hosts
}

// blackHole reads KIND HOSTS, and a port if the fault strikes only that one.
func (a *action) blackHole() ([]*Host, BlackHole) {
	name := a.oneOf(slices.Sorted(maps.Keys(blackHoleNames())))
	hosts := a.hosts()
	if len(a.args) == 0 {
		return hosts, blackHoleNames()[name]
	}
	kind, canStrikeOnePort := portHoleNames()[name]
	number := a.next()
	ports := a.w.clientPorts()
	i := slices.IndexFunc(ports, func(port uint16) bool { return fmt.Sprint(port) == number })
	switch {
	case !canStrikeOnePort:
		a.check(fmt.Errorf("only %q can strike a single port", slices.Sorted(maps.Keys(portHoleNames()))))
	case i < 0:
		a.check(fmt.Errorf("%q is none of the ports %d", number, ports))
	default:
		return hosts, kind.atPort(ports[i])
	}
	return nil, 0
}

// during begins or ends a fault. One that is given a duration ends by itself.
func (a *action) during(set func(on bool)) {
	set(a.on)
	if len(a.args) > 0 && a.on {
		a.w.after(a.duration(), func() { set(false) })
	}
}

func (a *action) host() *Host { return a.w.Host(a.oneOf(slices.Sorted(maps.Keys(a.w.byName)))) }

func each(hosts []*Host, f func(*Host)) {
	for _, h := range hosts {
		f(h)
	}
}

func (s *Script) act(verb string, a *action) {
	switch w := s.World; verb {
	case "wait":
		w.Advance(a.duration())
	case "report", "outages":
		s.record(verb)
	case "drain", "freeze", "failback", "forget-paths":
		a.check(w.Override(Override{Kind: verb, Subject: a.next(), Clear: !a.on}))
	case "switch":
		a.check(w.Override(Override{Kind: "pin", Subject: "service:" + a.oneOf(s.setup.services()), Arg: a.next(), Clear: !a.on}))
	case "start":
		s.start(a.hosts())
	case "crash":
		each(a.hosts(), w.Kill)
	case "stop":
		each(a.hosts(), w.Stop)
	case "restart":
		each(a.hosts(), w.restart)
	case "fail":
		check := a.oneOf(append(s.setup.services(), groupCheck))
		each(a.hosts(), func(h *Host) { w.FailCheck(h, check, a.on) })
	case "reload", "reorder":
		s.reload(verb, a)
	case "crash-unnoticed", "foreign-route", "pause", "freeze-host", "silence-link", "silence-line", "silence-uplink", "stall-router",
		"reload-wrong-check", "other-program":
		s.actOnEngines(verb, a)
	case "lose-gateway", "lose-lan-routes", "filter-at-gateways":
		s.actOnLAN(verb, a)
	case "wrong-signal":
		name := a.oneOf(slices.Sorted(maps.Keys(wrongSignalNames())))
		hosts := a.hosts()
		a.during(func(on bool) { each(hosts, func(h *Host) { w.SetWrongSignal(h, name, on) }) })
	case "hide-routes":
		hosts := a.hosts()
		a.during(func(on bool) { each(hosts, func(h *Host) { w.SetWrongSignal(h, "vip-routes", on) }) })
	case "exit-proxy", "lose-socket", "lose-servers", "hang-servers", "stall-health-page", "slow-proxy":
		s.actOnProxy(verb, a)
	case "fail-behind-proxy":
		s.actBehindProxy(a)
	case "flap":
		s.actOnFlap(a)
	default:
		s.actOnNetwork(verb, a)
	}
}

// actOnProxy runs the actions on the hosts' proxies and their servers.
func (s *Script) actOnProxy(verb string, a *action) {
	w := s.World
	keepsBackups := verb == "lose-servers" && a.oneOf([]string{"all", "active"}) == "active"
	hosts := a.hosts()
	switch verb {
	case "exit-proxy":
		a.during(func(on bool) { each(hosts, func(h *Host) { w.ExitProxy(h, on) }) })
	case "lose-socket":
		a.during(func(on bool) { each(hosts, func(h *Host) { w.LoseSocket(h, on) }) })
	case "lose-servers":
		a.during(func(on bool) { each(hosts, func(h *Host) { w.LoseServers(h, keepsBackups, on) }) })
	case "hang-servers":
		a.during(func(on bool) { each(hosts, func(h *Host) { w.HangServers(h, on) }) })
	case "stall-health-page":
		a.during(func(on bool) {
			state := allServers
			if on {
				state = failingServers
			}
			each(hosts, func(h *Host) { w.reportServers(h, state) })
		})
	default:
		delay := a.duration()
		each(hosts, func(h *Host) { h.servers.verdictDelay = delay })
	}
}

func (s *Script) losePackets(a *action) {
	share, err := strconv.ParseFloat(a.next(), 64)
	a.check(err)
	a.during(func(on bool) {
		s.World.Loss = 0
		if on {
			s.World.Loss = share
		}
	})
}

func (s *Script) filterRoutes(a *action) {
	router := a.oneOf(s.World.routers)
	hosts := a.hosts()
	vip := netip.Prefix{}
	if len(a.args) > 0 {
		var err error
		vip, err = netip.ParsePrefix(a.next() + "/32")
		a.check(err)
	}
	each(hosts, func(h *Host) { s.World.Filter(router, h, vip, a.on) })
}

func (s *Script) actOnNetwork(verb string, a *action) {
	switch w := s.World; verb {
	case "drop-session":
		each(a.hosts(), func(h *Host) { w.SetSessions(h, a.on, false) })
	case "drop-first-session":
		each(a.hosts(), func(h *Host) { w.SetSessions(h, a.on, false, 0) })
	case "hang-speaker":
		each(a.hosts(), func(h *Host) { w.HangSpeaker(h, a.on) })
	case "cut-uplink":
		w.CutUplink(a.oneOf(w.sites), a.on)
	case "halve-uplink":
		w.HalveUplink(a.oneOf(w.sites), a.on)
	case "halve-router":
		w.HalveRouter(a.oneOf(w.sites), a.on)
	case "drop-transit":
		w.DropTransit(a.oneOf(w.sites), a.on)
	case "black-hole":
		hosts, kind := a.blackHole()
		each(hosts, func(h *Host) { w.SetBlackHole(h, kind, a.on) })
	case "strangers":
		w.SetStranger(Stranger(a.oneOf([]string{string(Monitor), string(Scanners)})), a.on)
	case "lose-packets":
		s.losePackets(a)
	case "lose-way-back":
		a.during(w.LoseWayBack)
	case "syn-flood":
		w.Locked(func() { w.SYNFlood = a.on })
	case "drop-service-probes":
		w.DropServiceProbes(a.on)
	case "filter":
		s.filterRoutes(a)
	case "backdoor":
		router := a.oneOf(w.routers)
		each(a.hosts(), func(h *Host) { w.Backdoor(router, h, a.on) })
	case "partition":
		one, other := a.hosts(), a.hosts()
		w.DropGossip(one, other, a.on)
		w.DropGossip(other, one, a.on)
	case "firewall":
		firewall, err := parseFirewall(a.next())
		a.check(err)
		if !a.on {
			firewall = NoFirewall
		}
		w.SetFirewall(firewall)
	default:
		a.check(errors.New("no such action"))
	}
}

// actOnEngines runs the actions that whole daemons have no seam for.
func (s *Script) actOnEngines(verb string, a *action) {
	w := s.World
	e, ok := w.driver.(*engines)
	if !ok {
		a.check(errors.New("needs bare engines"))
		return
	}
	if verb == "foreign-route" {
		e.showForeignRoute(a.hosts(), a.on)
		return
	}
	if verb == "silence-line" {
		a.during(w.SilenceLine)
		return
	}
	if verb == "silence-uplink" || verb == "stall-router" {
		site := a.oneOf(w.sites)
		set := w.SilenceUplink
		if verb == "stall-router" {
			set = w.StallRouter
		}
		a.during(func(on bool) { set(site, on) })
		return
	}
	switch h := a.host(); {
	case h == nil:
	case verb == "pause", verb == "freeze-host":
		a.during(func(on bool) { e.pause(h, verb == "freeze-host", on) })
	case verb == "other-program":
		a.during(func(on bool) { e.setOwner(h, on) })
	case verb == "silence-link":
		a.during(func(on bool) { w.SilenceLink(h, on) })
	case !h.On:
		a.check(errors.New("the host is off"))
	case verb == "crash-unnoticed":
		e.killUnnoticed(h, a.duration())
	default:
		a.check(e.reloadWrongCheck(h, a.oneOf(s.setup.services())))
	}
}

// actOnLAN runs the actions that need a gateway of the hosts, or OSPF on them.
func (s *Script) actOnLAN(verb string, a *action) {
	w := s.World
	needsOSPF := verb == "lose-lan-routes"
	switch {
	case needsOSPF != (w.Policy == HostOSPF), !needsOSPF && !w.Gateway:
		a.check(errors.New("routes can be lost only with policy=host-ospf, and a gateway only with the option gateway and BGP"))
	case verb == "filter-at-gateways":
		w.FilterAtGateways(a.on)
	case verb == "lose-gateway":
		site := a.oneOf(w.sites)
		a.during(func(on bool) { w.LoseGateway(site, on) })
	default:
		site := a.oneOf(w.sites)
		a.during(func(on bool) { w.LoseLANRoutes(site, on) })
	}
}

// reload carries out the actions that reload the nodes' configuration.
func (s *Script) reload(verb string, a *action) {
	w := s.World
	if verb == "reload" {
		a.check(w.reloadUnchanged(a.hosts()))
		return
	}
	s.setup.Order = strings.ReplaceAll(a.next(), ",", ", ")
	text, err := s.setup.configuration()
	a.check(err)
	each(w.Hosts, func(h *Host) { a.check(w.Reload(h, text)) })
}

// record adds what the nodes say to the output, if the script has one.
func (s *Script) record(verb string) {
	switch {
	case s.recorder == nil:
	case verb == "report":
		s.recorder.recordReports()
	default:
		s.recorder.recordJournaledOutages()
	}
}
