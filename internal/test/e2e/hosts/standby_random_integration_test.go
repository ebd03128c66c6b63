//go:build integration

package hosts

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/probemark"
	"rhid/internal/test/lab"
)

// standbyCase is one service, with the rule and the listener that its standby has.
type standbyCase struct {
	name     string
	address  netip.AddrPort
	protocol string // tcp or udp
	rule     firewallRule
	listener string
	arrivals atomic.Int32 // of connections or datagrams, at the standby's socket
}

// firewallRule is one rule, for each program. The input chain drops by default.
type firewallRule struct {
	name, nft, iptables, firewalld string
	untestable                     bool
}

var standbyRules = []firewallRule{
	{name: "port", nft: "input PROTO dport PORT accept", iptables: "-A INPUT -p PROTO --dport PORT -j ACCEPT",
		firewalld: `<port protocol="PROTO" port="PORT"/>`},
	{name: "VIP", nft: "input FAMILY daddr VIP accept", iptables: "-A INPUT -d VIP -j ACCEPT",
		firewalld: `<rule family="VERSION"><destination address="VIP"/><port protocol="PROTO" port="PORT"/><accept/></rule>`},
	{name: "new on the uplink", nft: "input iifname eth1 ct state new PROTO dport PORT accept",
		iptables: "-A INPUT -i eth1 -p PROTO --dport PORT -m conntrack --ctstate NEW -j ACCEPT"},
	{name: "marked", nft: "prerouting PROTO dport PORT meta mark set 7",
		iptables: "-t mangle -A PREROUTING -p PROTO --dport PORT -j MARK --set-mark 7"},
	{name: "forgotten"},
	{name: "other protocol", nft: "input OTHER dport PORT accept", iptables: "-A INPUT -p OTHER --dport PORT -j ACCEPT",
		firewalld: `<port protocol="OTHER" port="PORT"/>`},
	{name: "other interface", nft: "input iifname eth9 PROTO dport PORT accept", iptables: "-A INPUT -i eth9 -p PROTO --dport PORT -j ACCEPT"},
	{name: "own address", nft: "input FAMILY daddr OWN PROTO dport PORT accept", iptables: "-A INPUT -d OWN -p PROTO --dport PORT -j ACCEPT",
		firewalld: `<rule family="VERSION"><destination address="OWN"/><port protocol="PROTO" port="PORT"/><accept/></rule>`},
	{name: "only service probes", nft: "input PROTO sport 61440-61695 PROTO dport PORT accept",
		iptables: "-A INPUT -p PROTO --sport 61440:61695 --dport PORT -j ACCEPT"},
	{name: "reject", nft: "input PROTO dport PORT reject", iptables: "-A INPUT -p PROTO --dport PORT -j REJECT"},
	{name: "early drop", nft: "input PROTO dport PORT accept\nprerouting PROTO dport PORT drop",
		iptables: "-A INPUT -p PROTO --dport PORT -j ACCEPT\n-t mangle -A PREROUTING -p PROTO --dport PORT -j DROP"},
	{name: "late drop", nft: "input PROTO dport PORT accept\nlate PROTO dport PORT drop"},
	{name: "redirect", nft: "nat PROTO dport PORT redirect to 179", untestable: true,
		iptables:  "-t nat -A PREROUTING -p PROTO --dport PORT -j REDIRECT --to-ports 179",
		firewalld: `<rule family="VERSION"><forward-port protocol="PROTO" port="PORT" to-port="179"/></rule>`},
}

func randomStandbyCases(seed uint64, count int) (cases []*standbyCase) {
	r := rand.New(rand.NewPCG(seed, 0))
	listeners := []string{"all", "all", "all", "VIP", "VIP", "own address", "other family", "none"}
	const admitting = 4 // The first rules admit the clients, and are drawn more often.
	rules := slices.Concat(standbyRules, standbyRules[:admitting], standbyRules[:admitting])
	for i := range count {
		vip := []string{"10.255.1.%d", "fd00:255:1::%d"}[r.IntN(2)]
		cases = append(cases, &standbyCase{
			name: fmt.Sprint("s", i), address: netip.AddrPortFrom(netip.MustParseAddr(fmt.Sprintf(vip, i+1)), uint16(10000+i)),
			protocol: []string{"tcp", "udp"}[r.IntN(2)], rule: rules[r.IntN(len(rules))], listener: listeners[r.IntN(len(listeners))],
		})
	}
	return cases
}

func (c *standbyCase) fill(text string) string {
	words := []string{"FAMILY", "ip", "VERSION", "ipv4", "OWN", "10.1.0.2"}
	if c.address.Addr().Is6() {
		words = []string{"FAMILY", "ip6", "VERSION", "ipv6", "OWN", "fd00:1::2"}
	}
	other := map[string]string{"tcp": "udp", "udp": "tcp"}[c.protocol]
	return strings.NewReplacer(append(words,
		"PROTO", c.protocol, "OTHER", other, "PORT", fmt.Sprint(c.address.Port()), "VIP", c.address.Addr().String())...).Replace(text)
}

// listen opens one kind of listener on a node, and counts what arrives there.
func (c *standbyCase) listen(t *testing.T, n *lab.Node, kind string, arrivals *atomic.Int32) {
	t.Helper()
	network, host := c.protocol, ""
	switch kind {
	case "none":
		return
	case "VIP":
		host = c.fill("VIP")
	case "own address":
		host = c.fill("OWN")
	case "other family":
		network += map[string]string{"ip": "6", "ip6": "4"}[c.fill("FAMILY")]
	}
	var stream net.Listener
	var datagrams net.PacketConn
	var err error
	n.Go(func() {
		if address := net.JoinHostPort(host, c.fill("PORT")); c.protocol == "tcp" {
			stream, err = net.Listen(network, address)
		} else {
			datagrams, err = net.ListenPacket(network, address)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if stream != nil {
		t.Cleanup(func() { stream.Close() })
		go func() {
			for conn, err := stream.Accept(); err == nil; conn, err = stream.Accept() {
				arrivals.Add(1)
				conn.Close()
			}
		}()
		return
	}
	t.Cleanup(func() { datagrams.Close() })
	go func() {
		for _, _, err := datagrams.ReadFrom(make([]byte, 64)); err == nil; _, _, err = datagrams.ReadFrom(make([]byte, 64)) {
			arrivals.Add(1)
		}
	}()
}

// loadStandbyFirewall installs the cases' rules with a program, beside those that rhid and the service atm need.
func (p *pair) loadStandbyFirewall(program string, cases []*standbyCase) {
	var text strings.Builder
	switch program {
	case "nft":
		text.WriteString(`table inet filter {
			chain prerouting { type filter hook prerouting priority mangle; }
			chain nat { type nat hook prerouting priority dstnat; }
			chain late { type filter hook input priority 100000; }
			chain input { type filter hook input priority filter; policy drop; iif lo accept; ct state established accept
				meta l4proto { icmp, ipv6-icmp } accept; th dport { 179, 7847, 7946, 9100 } accept; meta mark 7 accept; }; }` + "\n")
		for _, c := range cases {
			for rule := range strings.Lines(c.fill(c.rule.nft)) {
				fmt.Fprintln(&text, "add rule inet filter", rule)
			}
		}
		p.lb2.Must("nft", text.String())
	case "firewalld":
		for _, c := range cases {
			text.WriteString(c.fill(c.rule.firewalld))
		}
		p.startFirewalld(p.lb2, 0, text.String())
	default:
		fmt.Fprintf(&text, `for ip in ip%[1]s ip6%[1]s; do
			for rule in '-i lo' '-m conntrack --ctstate ESTABLISHED' '-p icmp' '-p 58' '-m mark --mark 7' '-p udp --dport 7847:7946' \
				'-p tcp --dport 179' '-p tcp --dport 7946:9100'; do $ip -A INPUT $rule -j ACCEPT; done
			$ip -P INPUT DROP; done`+"\n", strings.TrimPrefix(program, "ip"))
		for _, c := range cases {
			for rule := range strings.Lines(c.fill(c.rule.iptables)) {
				fmt.Fprintln(&text, c.fill("FAMILY")+strings.TrimPrefix(program, "ip"), rule)
			}
		}
		shell(p.lb2, text.String())
	}
}

// takeOver kills the active node, and has the client try each service at the standby.
func (p *pair) takeOver(cases []*standbyCase) {
	p.daemons["lb1"].Kill()
	for _, c := range cases {
		p.WaitFor("the route of "+c.name, patience, func() bool {
			route := p.Node("router").Kernel(netip.PrefixFrom(c.address.Addr(), c.address.Addr().BitLen()).String())
			return len(route) == 1 && strings.Contains(p.lb2.Must("ip", "address", "show", "eth1"), " "+route[0].Via.String()+"/")
		})
	}
	const limit = 3 * time.Second
	var clients sync.WaitGroup
	for _, c := range cases {
		clients.Go(func() {
			var conn net.Conn
			var err error
			if c.protocol == "tcp" {
				conn, err = p.Node("client").Dial(c.address, limit)
			} else {
				p.Node("client").Go(func() { conn, err = net.Dial("udp", c.address.String()) })
			}
			if err == nil {
				defer conn.Close()
				fmt.Fprintln(conn, "request")
				lab.Poll(limit, func() bool { return c.arrivals.Load() > 0 })
			}
		})
	}
	clients.Wait()
}

// compareWithTakeover gives the standby random rules and listeners, and compares each verdict with a real takeover.
func compareWithTakeover(t *testing.T, program string, seed uint64, count int) {
	t.Helper()
	cases := randomStandbyCases(seed, count)
	var services strings.Builder
	for _, c := range cases {
		key := map[string]string{"tcp": "ports", "udp": "udp_ports"}[c.protocol]
		fmt.Fprintf(&services, c.fill("  - {name: %s, vips: ['VIP/%d'], %s: [PORT], order: [lb1, lb2], check: up}\n"),
			c.name, c.address.Addr().BitLen(), key)
	}
	p := prepare(t, "", services.String()+"checks: {up: {type: interface, device: lo}}")
	p.lb2.Sysctl("net.ipv4.ip_nonlocal_bind", "1")
	p.lb2.Sysctl("net.ipv6.ip_nonlocal_bind", "1")
	var atActiveNode atomic.Int32
	for _, c := range cases {
		c.listen(t, p.lb1, "all", &atActiveNode)
		c.listen(t, p.lb2, c.listener, &c.arrivals)
	}
	p.loadStandbyFirewall(program, cases)
	p.start()

	var verdicts []control.Service
	isOpen := func(s control.Service) bool {
		return len(s.Readiness) == 0 || s.Readiness[0].Node != "lb2" ||
			(s.Readiness[0].State == control.StandbyUntested && s.Readiness[0].Reason != "redirected")
	}
	if _, ok := lab.Poll(patience, func() bool {
		time.Sleep(time.Second) // The status of so many services takes CPU time from the other labs.
		verdicts = p.MustStatus(p.lb1).Services[1:]
		return !slices.ContainsFunc(verdicts, isOpen)
	}); !ok {
		text, _ := output(p.lb1, "rhid status standbys")
		t.Fatalf("some standbys have no verdict:\n%s", text)
	}
	if atActiveNode.Load() > 0 || slices.ContainsFunc(cases, func(c *standbyCase) bool { return c.arrivals.Load() > 0 }) {
		t.Fatal("an application has seen a probe")
	}
	for _, n := range p.Hosts {
		if flow := receivedStandbyProbe(n); flow != "" {
			t.Errorf("%s tracks a standby probe that it has received: %s", n.Name, flow)
		}
	}

	p.takeOver(cases)
	counts := map[control.ReadinessState]int{}
	for i, c := range cases {
		verdict := verdicts[i].Readiness[0]
		counts[verdict.State]++
		served := c.arrivals.Load() > 0
		mayBeUntested := c.rule.untestable || (c.listener != "all" && c.listener != "VIP")
		if served != (verdict.State == control.StandbyReady) || (verdict.State == control.StandbyUntested && !mayBeUntested) {
			t.Errorf("%s %s, rule %q, listener %q: served is %v, but rhid said %+v", c.protocol, c.address, c.rule.name, c.listener, served, verdict)
		}
	}
	if counts[control.StandbyReady] == 0 || counts[control.StandbyBlocked] == 0 {
		t.Error("the cases lack a ready or a blocked standby")
	}
	t.Logf("figure: standbys with %s: %v", program, counts)
}

func TestStandbyVerdictsMatchTakeovers(t *testing.T) {
	t.Parallel()
	for seed, program := range []string{"nft", "iptables-nft", "iptables-legacy", "firewalld"} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			compareWithTakeover(t, program, uint64(seed), 50)
		})
	}
}

// receivedStandbyProbe returns a conntrack entry of a standby probe from another host, or "". The sender has an entry for the answer.
func receivedStandbyProbe(n *lab.Node) string {
	ownAddresses := n.Must("ip", "-o", "address")
	entry := regexp.MustCompile(fmt.Sprintf(`src=(\S+) dst=\S+ sport=%d .*`, probemark.StandbyPort))
	for _, flow := range entry.FindAllStringSubmatch(n.Must("cat", "/proc/net/nf_conntrack"), -1) {
		if !strings.Contains(ownAddresses, " "+netip.MustParseAddr(flow[1]).String()+"/") {
			return flow[0]
		}
	}
	return ""
}
