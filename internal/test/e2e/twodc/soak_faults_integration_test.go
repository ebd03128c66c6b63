//go:build soak

package twodc

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// Allowances are sums of the lab's timers, not measurements.
const (
	routingDelay   = 6 * time.Second // OSPF's MinLSInterval, and BIRD's SPF tick
	checkDetection = 3 * time.Second
	holdTime       = 3 * time.Second
	probeDetection = 2 * time.Second
)

// injector starts a fault at a host, and returns its repair.
type injector func(s *soak, target host) (repair func())

// lossRule says which established connections a fault may end.
type lossRule int

const (
	noLoss       lossRule = iota
	lossAtTarget          // those of the target's active service
	// Without gossip each site announces every VIP, and without the tunnel it cannot forward to the other.
	resetsAcrossSites
)

// fault is one entry of the schedule. By default clients must notice nothing.
type fault struct {
	name   string // kind/variant
	inject injector

	allowance, repairAllowance time.Duration // outage of an affected service at one branch
	loses                      lossRule
	siteWide                   bool // affects every service, not only the target's
	atBranch                   bool // cuts a branch's own link
	restarts                   bool // ends the target's daemon
}

var releaseUpgrade = fault{name: "upgrade/from-release", inject: (*soak).upgradeNode}

func soakFaults() []fault {
	return []fault{
		{name: "check/load-balancer", inject: (*soak).killLoadBalancer, allowance: checkDetection + routingDelay, loses: lossAtTarget},
		{name: "check/health-port", inject: (*soak).dropHealthCheck, allowance: routingDelay},
		{name: "host/crash", inject: (*soak).crashDaemon, allowance: routingDelay, restarts: true},
		{name: "host/freeze", inject: (*soak).freezeDaemon, allowance: routingDelay},
		{name: "host/power", inject: (*soak).powerOff, allowance: holdTime + routingDelay, loses: lossAtTarget, restarts: true},
		{name: "host/silent", inject: (*soak).silenceHost, allowance: holdTime + routingDelay, loses: lossAtTarget},
		{name: "host/pause", inject: (*soak).pauseHostBriefly, allowance: longestBlip},
		{name: "black-hole/vip", inject: blackHole(""), allowance: probeDetection + routingDelay, loses: lossAtTarget},
		{name: "black-hole/port", inject: blackHole("tcp dport 9101-9104"), allowance: probeDetection + routingDelay, loses: lossAtTarget},
		{name: "probes/filter", inject: (*soak).filterPathProbes},
		{name: "link/uplink", inject: (*soak).blackholeUplink, allowance: holdTime + routingDelay, loses: lossAtTarget},
		{name: "link/wan", inject: (*soak).cutBranchLink, allowance: routingDelay, repairAllowance: routingDelay, siteWide: true, atBranch: true},
		{name: "link/interconnect", inject: dropGossip(cutBoth), loses: resetsAcrossSites},
		{name: "router/session", inject: (*soak).shutSession, allowance: routingDelay},
		{name: "router/filter", inject: (*soak).filterRoutes, allowance: probeDetection + routingDelay},
		{name: "gossip/sites", inject: dropGossip(onlyGossipPort(cutBoth))},
		{name: "gossip/one-way", inject: dropGossip(onlyGossipPort(ingress("eth3", "")))},
		{name: "gossip/node", inject: (*soak).isolateGossip},
		{name: "disk/full", inject: (*soak).fillDisk},
		{name: "command/drain", inject: commands("drain node:NODE --wait 50s", "undrain node:NODE")},
		{name: "command/switch", inject: commands("switch SERVICE --to REMOTE --wait 50s", "switch SERVICE --auto")},
		{name: "command/shift", inject: commands("switch SERVICE --to STANDBY --percent 30 --wait 50s", "switch SERVICE --auto")},
		{name: "command/group", inject: (*soak).switchGroup},
		{name: "drill/node", inject: drillOf("node:NODE"), allowance: routingDelay},
		{name: "drill/site", inject: drillOf("site:SITE"), allowance: routingDelay, siteWide: true},
		{name: "reload/order", inject: (*soak).reloadOrder},
		{name: "reload/invalid", inject: (*soak).reloadInvalid},
		{name: "upgrade/drained", inject: (*soak).upgradeNode, restarts: true},
		{name: "upgrade/undrained", inject: (*soak).stopDaemon, restarts: true},
	}
}

func (h host) site() string { return h.name[:1] }

// mainService is the service for which the host is active at rest.
func (h host) mainService() service {
	all := dcServices()
	return all[slices.IndexFunc(all, func(s service) bool { return s.order[0] == h.name })]
}

// awaitFailover also proves that the fault took effect.
func (s *soak) awaitFailover(h host) {
	fib := s.fib[h.mainService().name]
	s.await("traffic has left "+h.name, func() string {
		if now := fib.now(); now == "-" || strings.Contains(now, h.name) {
			return "routed to " + fib.String()
		}
		return ""
	})
}

func (s *soak) killLoadBalancer(h host) func() {
	s.Node(h.name).KillAll("haproxy")
	s.awaitFailover(h)
	return func() { s.Node(h.name).Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg") }
}

func (s *soak) dropHealthCheck(h host) func() {
	s.Node(h.name).DropTCP(8404)
	s.awaitFailover(h)
	return func() { s.Node(h.name).AcceptTCP(8404) }
}

func (s *soak) crashDaemon(h host) func() {
	s.kill(h.name)
	s.command(h, "cleanup --keep-connections --config "+dcConfig) // as the unit does
	s.awaitFailover(h)
	return func() { s.start(h.name) }
}

func (s *soak) freezeDaemon(h host) func() {
	s.proc[h.name].Stop()
	s.awaitFailover(h)
	return s.proc[h.name].Cont
}

func (s *soak) powerOff(h host) func() {
	s.Cut(h.name + ":eth1")
	s.Cut(h.name + ":eth2")
	s.kill(h.name)
	s.dnsServers[h.name].Kill()
	startLoadBalancer := s.killLoadBalancer(h)
	s.command(h, "cleanup --config "+dcConfig) // a boot leaves no rules, addresses or sockets
	s.Node(h.name).Must("ss", "--kill", "--tcp", "state", "connected")
	return func() {
		s.powerOn(h.name)
		startLoadBalancer()
		s.start(h.name)
		s.startDNS(h)
	}
}

func (s *soak) blackholeUplink(h host) func() {
	s.Blackhole(h.name + ":eth1")
	s.awaitFailover(h)
	return func() { s.Unblackhole(h.name + ":eth1") }
}

// cutBranchLink cuts the link between the host's site and the nearest branch.
func (s *soak) cutBranchLink(h host) func() {
	link := map[string]string{"a": "core-a:eth4", "b": "core-b:eth5"}[h.site()]
	s.Cut(link)
	return func() {
		s.Heal(link)
		time.Sleep(2 * routingDelay) // the adjacency, then its LSAs; rhid sees neither
	}
}

func (s *soak) shutSession(h host) func() {
	defer s.awaitFailover(h)
	if h.core == "core-a" {
		s.sessionOf(h.name, false)
		return func() { s.sessionOf(h.name, true) }
	}
	s.Node(h.core).Must("birdc", "disable", h.name)
	return func() { s.Node(h.core).Must("birdc", "enable", h.name) }
}

// filterRoutes makes the router reject the host's routes while the session stays up.
func (s *soak) filterRoutes(h host) func() {
	defer s.awaitFailover(h)
	core := s.Node(h.core)
	if h.core == "core-a" {
		apply := func(routeMap string) {
			core.Must("vtysh", "-c", "configure terminal", "-c", "route-map NOTHING deny 10", "-c", "router bgp 65001",
				"-c", "address-family ipv4 unicast", "-c", "neighbor "+h.addr+" route-map "+routeMap+" in")
		}
		apply("NOTHING")
		return func() { apply("VIPS") }
	}
	const filter = "filter from_host {"
	core.WriteFile("/tmp/filter.conf",
		strings.Replace(core.Must("cat", "/etc/bird/bird.conf"), filter, filter+" if from = "+h.addr+" then reject;", 1))
	core.Must("birdc", `configure "/tmp/filter.conf"`)
	return func() { core.Must("birdc", `configure "/etc/bird/bird.conf"`) }
}

// gossipCutTime outlasts failure detection with `detection: lan`.
const gossipCutTime = 6 * time.Second

// onlyGossipPort narrows drop rules, so that the tunnel and probe answers on the same network pass.
func onlyGossipPort(rules string) string {
	return strings.ReplaceAll(rules, "counter drop;", "udp dport 7946 drop; tcp dport 7946 drop; tcp sport 7946 drop;")
}

func dropGossip(rules string) injector {
	return func(s *soak, h host) func() {
		bridge := s.Node("gossip-" + h.site())
		bridge.Must("nft", rules)
		time.Sleep(gossipCutTime)
		return func() { bridge.Must("nft", "delete table netdev cut") }
	}
}

func (s *soak) isolateGossip(h host) func() {
	s.Node(h.name).Must("nft", onlyGossipPort(strings.ReplaceAll(cutBoth, "eth3", "eth2")))
	time.Sleep(gossipCutTime)
	return func() { s.Node(h.name).Must("nft", "delete table netdev cut") }
}

// fillDisk drains the node too, so that it has something to store.
func (s *soak) fillDisk(h host) func() {
	n := s.Node(h.name)
	n.Must("sh", "-c", "! head -c 65M /dev/zero >/var/lib/rhid/filler")
	s.command(h, "drain node:NODE --wait 50s")
	s.await("the disk alarm is raised", func() string {
		if alarms := s.status(h.name).Alarms; !slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Code == "disk" }) {
			return fmt.Sprint(alarms)
		}
		return ""
	})
	return func() {
		n.Must("rm", "/var/lib/rhid/filler")
		s.command(h, "undrain node:NODE")
	}
}

// commandLine fills in the placeholders of a command for a target.
func commandLine(h host, line string) []string {
	svc := h.mainService()
	names := strings.NewReplacer("NODE", h.name, "SITE", h.site(), "SERVICE", svc.name, "STANDBY", svc.order[1], "REMOTE", svc.order[2])
	return strings.Fields("rhid " + names.Replace(line))
}

func (s *soak) command(h host, line string) {
	if _, err := s.Node(h.name).Run(commandLine(h, line)...); err != nil {
		s.violate("%v", err)
	}
}

func commands(do, undo string) injector {
	return func(s *soak, h host) func() {
		s.command(h, do)
		return func() { s.command(h, undo) }
	}
}

func (s *soak) switchGroup(h host) func() {
	s.command(h, "switch group:payments --to site:b --wait 50s")
	s.awaitAnswer(answerSiteB)
	return func() { s.command(h, "switch group:payments --auto") }
}

func drillOf(subject string) injector {
	return func(s *soak, h host) func() {
		terminal := s.Node(h.name).Start("drill", commandLine(h, "drill "+subject+" --for 12s --why soak")...)
		s.awaitFailover(h)
		return func() {
			if err := terminal.Wait(settleTimeout); err != nil {
				s.violate("the drill failed: %v\n%s", err, terminal.Output())
			}
		}
	}
}

func (s *soak) reloadAll(config string) {
	for _, h := range dcHosts() {
		s.Node(h.name).WriteFile(dcConfig, config)
		s.command(h, "reload")
	}
}

func (s *soak) reloadOrder(h host) func() {
	order := h.mainService().order
	s.reloadAll(strings.Replace(s.currentConfig(), "order: ["+order[0]+", "+order[1], "order: ["+order[1]+", "+order[0], 1))
	s.awaitFailover(h)
	return func() { s.reloadAll(s.currentConfig()) }
}

func (s *soak) reloadInvalid(h host) func() {
	s.Node(h.name).WriteFile(dcConfig, s.currentConfig()+"no_such_key: true\n")
	if _, err := s.Node(h.name).Run("rhid", "reload"); err == nil {
		s.violate("an invalid configuration was accepted")
	}
	return func() { s.reloadAll(s.currentConfig()) }
}

func (s *soak) stopDaemon(h host) func() {
	s.Node(h.name).StopRhid(s.proc[h.name], time.Minute)
	s.ended(h.name)
	return func() { s.proc[h.name] = s.Node(h.name).StartRhid(dcConfig) }
}

// upgradeNode takes the steps of a rolling upgrade to the current binary.
func (s *soak) upgradeNode(h host) func() {
	s.command(h, "drain node:NODE --why upgrade --wait 50s")
	start := s.stopDaemon(h)
	start()
	if s.hasAllKeys {
		s.Node(h.name).StopRhid(s.dnsServers[h.name], time.Minute)
		s.startDNS(h)
	}
	return func() { s.command(h, "undrain node:NODE --wait 50s") }
}

func (s *soak) enableNewKeys(host) func() {
	s.hasAllKeys = true
	s.reloadAll(s.currentConfig())
	for _, h := range dcHosts() {
		s.startDNS(h)
	}
	s.awaitAnswer(answerSiteA)
	return func() {}
}

func (s *soak) startDNS(h host) {
	s.dnsServers[h.name] = s.Node(h.name).Start("rhid-dns", "rhid", "dns")
}
