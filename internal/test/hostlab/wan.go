package hostlab

import (
	"strings"
	"testing"
	"text/template"

	"rhid/internal/test/lab"
)

// WANSettings say what runs between the routers.
type WANSettings struct {
	BGP        bool // instead of OSPF, and for IPv4 only
	SlowTimers bool // OSPF keeps hello 10 and dead 40
}

// WANRouter is the input of testdata/ospf/wan.conf.tmpl.
type WANRouter struct {
	WANSettings

	ID       string
	ASN      int
	IsBranch bool
	Lines    []wanLine
}

type wanLine struct {
	Device, Peer string
	Cost         int
}

// Passive is true at one end of each line. Two FRR routers that connect at the same moment can leave their BGP session stuck.
func (l wanLine) Passive() bool { return strings.HasSuffix(l.Peer, ".1") }

// Protocols returns the words that begin FRR's interface commands for OSPFv2 and OSPFv3.
func (WANRouter) Protocols() []string { return []string{"ip ospf", "ipv6 ospf6"} }

// wanRouters returns the routers by name. A branch's line to the other site's data centre costs more.
func wanRouters() map[string]WANRouter {
	return map[string]WANRouter{
		"tor-bj":    {ID: "10.1.0.1", ASN: 65000, Lines: []wanLine{{"eth5", "10.0.0.2", 10}, {"eth6", "10.0.1.2", 10}, {"eth7", "10.0.3.2", 15}}},
		"tor-sh":    {ID: "10.2.0.1", ASN: 65100, Lines: []wanLine{{"eth5", "10.0.0.1", 10}, {"eth6", "10.0.2.2", 10}, {"eth7", "10.0.4.2", 15}}},
		"branch-bj": {ID: "10.3.0.1", ASN: 65200, IsBranch: true, Lines: []wanLine{{"eth2", "10.0.1.1", 10}, {"eth3", "10.0.4.1", 15}}},
		"branch-sh": {ID: "10.4.0.1", ASN: 65300, IsBranch: true, Lines: []wanLine{{"eth2", "10.0.2.1", 10}, {"eth3", "10.0.3.1", 15}}},
	}
}

// StartTwoSites starts two sites of two nodes, and two branches. The hosts have the package in /root, and know each other by name.
func StartTwoSites(t *testing.T, deb string, settings WANSettings) *Reader {
	t.Helper()
	r := startWAN(t, settings)
	r.BootProxies(deb, "lb-bj-1", "lb-bj-2", "lb-sh-1", "lb-sh-2")
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		for name, h := range r.Hosts {
			t.Logf("state of %s:\n%s", name, h.Ask(`rhid status; rhid status routes; birdc show ospf neighbors rhid_o4
				birdc show ospf neighbors rhid_o6; vtysh -c 'show ip ospf neighbor' -c 'show ipv6 ospf6 neighbor' -c 'show bfd peers brief'`))
		}
	})
	return r
}

// startWAN starts the routers of the two sites and the two branches. It boots no host.
func startWAN(t *testing.T, settings WANSettings) *Reader {
	t.Helper()
	unused := "bgpd"
	if settings.BGP {
		unused = "ospfd"
	}
	skip := func(_, line string) bool { return strings.Contains(line, unused) }
	l := lab.Start(t, Testdata(t, "ospf/ospf.clab.yml"), lab.Options{Skip: skip})
	r := &Reader{T: t, Lab: l, Update: *Update}
	wan := template.Must(template.ParseFiles(Testdata(t, "ospf/wan.conf.tmpl")))
	for name, router := range wanRouters() {
		router.WANSettings = settings
		var conf strings.Builder
		if err := wan.Execute(&conf, router); err != nil {
			t.Fatal(err)
		}
		l.Node(name).WriteFile("/tmp/wan.conf", conf.String())
		r.Must(name, "vtysh -f /tmp/wan.conf")
	}
	return r
}
