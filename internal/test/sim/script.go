package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// bootTime lets the slowest network converge after all hosts have started.
const bootTime = 45 * time.Second

// Script interprets the directives of one scenario script; see maintainers/simulator.md.
type Script struct {
	// Driver, if set, replaces the bare engines, and runs in a synctest bubble. Its timing
	// differs, so only the state at the end of each directive is compared.
	Driver func(*World) Driver
	// World is set by the first directive.
	World *World

	setup    setup
	recorder *recorder
	flaps    map[string]*flap // by the action that begins the fault
	onCreate func(*World)     // optional: the world exists, and no host is on yet
}

// Run executes a directive and returns its output. The oracle's findings stay in the World, for the caller to judge.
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
	var bound time.Duration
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
		case "kernel":
			s.setup.Kernel = keys
		case "site":
			s.setup.Site = keys
		case "group":
			s.setup.Group = keys
		default:
			return fmt.Errorf("no configuration section %q", section)
		}
	}
	text, err := s.setup.configuration()
	if err != nil {
		return err
	}
	opts := Options{Network: s.setup.network(), Config: text, Seed: 1, Driver: newEngines}
	if s.Driver != nil {
		opts.Driver = s.Driver
		opts.Bubble = true
	}
	w, err := New(opts)
	if err != nil {
		return err
	}
	s.World = w
	if s.onCreate != nil {
		s.onCreate(w)
	}
	w.SingleFaultBound = cmp.Or(bound, w.SingleFaultBound)
	w.SharedChecks = append(w.SharedChecks, groupCheck)
	if !d.HasArg("off") {
		s.start(w.Hosts)
		w.Advance(bootTime)
	}
	w.Locked(w.StartClients)
	if e, isBare := w.driver.(*engines); isBare && d.HasArg("count-terminals") {
		e.countTerminals()
	}
	if s.Driver == nil {
		s.recorder = newRecorder(w, s.setup.services())
		s.recorder.flush() // the first sample is no outage
	}
	return nil
}

func (s *setup) setOption(key, value string, bound *time.Duration) (err error) {
	flags := map[string]*bool{
		"reflect": &s.Reflect, "bmp": &s.BMP, "in-band-gossip": &s.InBandGossip, "extra-bgp": &s.ExtraBGP,
		"no-icmp": &s.NoICMP, "same-as": &s.SameAS, "bfd": &s.BFD, "ecmp": &s.ECMP, "init": &s.Init, "off": new(bool),
		"udp": &s.SecondPortUDP, "idle-second-vip": &s.IdleSecondVIP, "no-routed-answers": &s.NoRoutedAnswers,
		"two-routers": &s.TwoRouters, "standby-probes": &s.StandbyProbes, "gateway": &s.Gateway, "area-per-site": &s.AreaPerSite,
		"kept-lsas": &s.KeptLSAs, "two-flows": &s.TwoFlows, "deployment": &s.Deployment, "defaults": &s.Defaults,
		"count-terminals": new(bool),
	}
	switch key {
	case "policy":
		s.Policy, err = choose(value, PlainBGP, SlowWAN, SlowReflection, PreferSiteA, Redistribution, HostOSPF, RouterPair)
	case "firewall":
		s.Firewall, err = parseFirewall(value)
	case "family":
		s.Family, err = choose(value, ipv6Only, dualStack)
	case "check-delay":
		s.CheckDelay, err = time.ParseDuration(value)
	case "services":
		s.Services, err = strconv.Atoi(value)
	case "vips":
		s.VIPs, err = strconv.Atoi(value)
	case "syn-proxy":
		s.SYNProxy, err = choose(value, ProxyAtRouters, ProxyAtHosts, ProxyWithWindow)
	case "ports":
		s.Ports, err = strconv.Atoi(cmp.Or(value, "1"))
		if s.Ports > len(s.clientPorts()) {
			s.PortList = servicePorts[:min(s.Ports, len(servicePorts))]
		}
	case "clients":
		value, err = choose(value, slices.Sorted(maps.Keys(trafficNames()))...)
		s.Traffic = trafficNames()[value]
	case "nodes":
		s.Nodes = strings.Split(value, ", ")
	case "order":
		s.Order = value
	case "loss":
		s.Loss, err = strconv.ParseFloat(value, 64)
	case "loss-time":
		s.Timers.LossTime, err = time.ParseDuration(value)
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
	return choose(value, AtHosts, AtB1, AtRouters, AtVIPs, OnlyServicePorts, BetweenSites, TowardsA, B1ProbesOff)
}

// start switches hosts on one after another, so that their timers are out of phase.
func (s *Script) start(hosts []*Host) {
	const spacing = 37 * time.Millisecond
	for _, h := range hosts {
		s.World.Start(h)
		s.World.Advance(spacing)
	}
}
