package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// bootTime lets the slowest network converge after all hosts have started.
const bootTime = 45 * time.Second

// Script interprets the directives of one scenario script; see docs/internals/simulator.md.
type Script struct {
	// Driver, if set, replaces the bare engines, and runs in a synctest bubble. Its timing
	// differs, so only the state at the end of each directive is compared.
	Driver func(*World) Driver
	// World is set by the first directive.
	World *World

	setup    setup
	recorder *recorder
}

// Run executes a directive and returns its output. A violation of the availability guarantee fails the test.
func (s *Script) Run(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	var err error
	switch {
	case d.Cmd == "world" && s.World == nil:
		err = s.createWorld(d)
	case d.Cmd == "run" && s.World != nil:
		err = s.runActions(d.Input)
	default:
		err = errors.New("a script is one world directive, and then run directives")
	}
	if err != nil {
		d.Fatalf(t, "%v", err)
	}
	s.World.Locked(func() {
		for _, violation := range s.World.Violations {
			t.Errorf("%s: %s", d.Pos, violation)
		}
		s.World.Violations = nil
	})
	state := stateHeading + describeState(s.World, s.setup.services())
	if s.Driver != nil {
		timeline, _, _ := strings.Cut(d.Expected, stateHeading)
		return timeline + state
	}
	return s.recorder.flush() + state
}

func (s *Script) createWorld(d *datadriven.TestData) error {
	s.setup.Policy = PlainBGP
	bound := failoverBound
	for _, arg := range d.CmdArgs {
		if err := s.setup.setOption(arg.Key, strings.Join(arg.Vals, ", "), &bound); err != nil {
			return fmt.Errorf("%s: %w", arg.Key, err)
		}
	}
	for line := range strings.Lines(d.Input) {
		switch section, keys, _ := strings.Cut(strings.TrimSpace(line), ": "); section {
		case "cluster":
			s.setup.Cluster = keys
		case "service":
			s.setup.Service = keys
		case "site":
			s.setup.Site = keys
		case "group":
			s.setup.Group = keys
		default:
			return fmt.Errorf("no configuration section %q", section)
		}
	}
	opts := Options{Network: s.setup.Network, Config: s.setup.configuration(), Seed: 1, Driver: newEngines}
	if s.Driver != nil {
		opts.Driver, opts.Bubble = s.Driver, true
	}
	w, err := New(opts)
	if err != nil {
		return err
	}
	s.World, w.Limits.Failover = w, bound
	if !d.HasArg("off") {
		s.start(w.Hosts)
		w.Advance(bootTime)
	}
	if w.Locked(w.StartClients); s.Driver == nil {
		s.recorder = newRecorder(w, s.setup.services())
		s.recorder.flush() // the first sample is no outage
	}
	return nil
}

func (s *setup) setOption(key, value string, bound *time.Duration) (err error) {
	flags := map[string]*bool{
		"reflect": &s.Reflect, "bmp": &s.BMP, "in-band-gossip": &s.InBandGossip, "third-site": &s.ThirdSite,
		"extra-bgp": &s.ExtraBGP, "ports": &s.Ports, "no-icmp": &s.NoICMP, "idle-clients": &s.IdleClients, "same-as": &s.SameAS,
		"off": new(bool),
	}
	switch key {
	case "policy":
		s.Policy, err = choose(value, PlainBGP, SlowWAN, SlowReflection, PreferSiteA, Redistribution, HostOSPF, RouterPair)
	case "firewall":
		s.Firewall, err = parseFirewall(value)
	case "services":
		s.Services, err = strconv.Atoi(value)
	case "vips":
		s.VIPs, err = strconv.Atoi(value)
	case "order":
		s.Order = value
	case "loss":
		s.Loss, err = strconv.ParseFloat(value, 64)
	case "gossip-lag":
		s.GossipLag, err = time.ParseDuration(value)
	case "max-outage":
		*bound, err = time.ParseDuration(value)
	default:
		if flags[key] == nil || value != "" {
			return errors.New("no such option")
		}
		*flags[key] = true
	}
	return err
}

func choose[T ~string](value string, choices ...T) (T, error) {
	if !slices.Contains(choices, T(value)) {
		return "", fmt.Errorf("%q is none of %q", value, choices)
	}
	return T(value), nil
}

func parseFirewall(value string) (Firewall, error) {
	return choose(value, AtHosts, AtB1, AtRouters, BetweenSites, TowardsA, B1IsOlder)
}

// start switches hosts on one after another, so that their timers are out of phase.
func (s *Script) start(hosts []*Host) {
	const spacing = 37 * time.Millisecond
	for _, h := range hosts {
		s.World.Start(h)
		s.World.Advance(spacing)
	}
}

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
