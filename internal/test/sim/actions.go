package sim

import (
	"errors"
	"fmt"
	"net/netip"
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
		w, a := s.World, &action{w: s.World, on: fields[0] != "undo"}
		if !a.on {
			fields = fields[1:]
		}
		a.args = fields
		verb := a.next()
		if verb != "wait" {
			w.Locked(func() {
				w.Tracef("== %s", strings.TrimSpace(line))
				w.lastFault = w.Now()
			})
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
	arg, a.args = a.args[0], a.args[1:]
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

func each(hosts []*Host, f func(*Host)) {
	for _, h := range hosts {
		f(h)
	}
}

func (s *Script) act(verb string, a *action) {
	switch w := s.World; verb {
	case "wait":
		w.Advance(a.duration())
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
	case "fail":
		service := a.oneOf(s.setup.services())
		each(a.hosts(), func(h *Host) { w.FailCheck(h, service, a.on) })
	case "reorder":
		s.setup.Order = strings.ReplaceAll(a.next(), ",", ", ")
		each(w.Hosts, func(h *Host) { a.check(w.Reload(h, s.setup.configuration())) })
	case "crash-unnoticed", "pause", "freeze-host", "silence-link", "reload-wrong-check":
		s.actOnEngines(verb, a)
	default:
		s.actOnNetwork(verb, a)
	}
}

func (s *Script) actOnNetwork(verb string, a *action) {
	switch w := s.World; verb {
	case "drop-session":
		each(a.hosts(), func(h *Host) { w.SetSessions(h, a.on, false) })
	case "hang-speaker":
		each(a.hosts(), func(h *Host) { w.HangSpeaker(h, a.on) })
	case "cut-uplink":
		w.CutUplink(a.oneOf(w.sites), a.on)
	case "silence-uplink":
		w.SilenceUplink(a.oneOf(w.sites), a.duration())
	case "black-hole":
		kind, err := choose(a.next(), RouterDropsVIPs, HostDropsVIPs, HostDropsPort, NoListener)
		if a.check(err); !a.on {
			kind = ""
		}
		each(a.hosts(), func(h *Host) { w.SetBlackHole(h, kind) })
	case "drop-service-probes":
		w.Locked(func() { w.ServiceProbesDropped = a.on })
	case "filter":
		router, hosts, vip := a.oneOf(w.routers), a.hosts(), netip.Prefix{}
		if len(a.args) > 0 {
			var err error
			vip, err = netip.ParsePrefix(a.next() + "/32")
			a.check(err)
		}
		each(hosts, func(h *Host) { w.Filter(router, h, vip, a.on) })
	case "backdoor":
		router := a.oneOf(w.routers)
		each(a.hosts(), func(h *Host) { w.Backdoor(router, h, a.on) })
	case "partition":
		one, other := a.hosts(), a.hosts()
		w.DropGossip(one, other, a.on)
		w.DropGossip(other, one, a.on)
	case "firewall":
		firewall, err := parseFirewall(a.next())
		if a.check(err); !a.on {
			firewall = NoFirewall
		}
		w.Locked(func() { w.Firewall = firewall })
	default:
		a.check(errors.New("no such action"))
	}
}

// actOnEngines runs the actions that whole daemons have no seam for.
func (s *Script) actOnEngines(verb string, a *action) {
	e, ok := s.World.driver.(*engines)
	hosts := a.hosts()
	if !ok || len(hosts) != 1 || !hosts[0].On {
		a.check(errors.New("needs bare engines, and one host that is on"))
		return
	}
	switch verb {
	case "crash-unnoticed":
		e.killUnnoticed(hosts[0], a.duration())
	case "pause":
		e.pause(hosts[0], a.duration(), false)
	case "freeze-host":
		e.pause(hosts[0], a.duration(), true)
	case "silence-link":
		e.unplug(hosts[0], a.duration())
	default:
		a.check(e.reloadWrongCheck(hosts[0], a.oneOf(s.setup.services())))
	}
}
