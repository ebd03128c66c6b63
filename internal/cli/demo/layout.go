package demo

import (
	_ "embed"
	"fmt"
	"net/netip"
	"strings"
	"text/template"
	"time"
)

const (
	routerASN = 65000
	nodeASN   = 65010
	service   = "atm"

	// failbackDelay replaces the default of a minute, which would make the script five times as long.
	failbackDelay = 2 * time.Second
)

// The nodes, in the service's takeover order.
const (
	mainNode   = "bj-1"
	siteSpare  = "bj-2"
	remoteNode = "sh-1"
	observer   = "sh-2" // No scene harms this node, so the demo asks it for the status, the page and the report.
)

// layout has the addresses and ports of the cluster. Its fields fill in rhid.yaml.tmpl.
type layout struct {
	Sites []site
	VIP   netip.Addr

	ServicePort, BGPPort, GossipPort, WebPort uint16

	Loopback bool   // All nodes share the host's network stack.
	Dir      string // for the demo's files
	Password string // of the BGP sessions; empty on loopback
}

type site struct {
	Name   string
	Router netip.Addr
	Nodes  []node
}

type node struct {
	Name    string
	Address netip.Addr
}

// newLayout returns the two sites, whose addresses begin with the given octet.
func newLayout(firstOctet byte, dir string) *layout {
	address := func(site, host byte) netip.Addr { return netip.AddrFrom4([4]byte{firstOctet, site, 0, host}) }
	return &layout{
		Sites: []site{
			{"beijing", address(1, 1), []node{{mainNode, address(1, 11)}, {siteSpare, address(1, 12)}}},
			{"shanghai", address(2, 1), []node{{remoteNode, address(2, 11)}, {observer, address(2, 12)}}},
		},
		VIP: netip.AddrFrom4([4]byte{10, 255, 0, 10}),
		Dir: dir,
	}
}

func (l *layout) nodes() (all []node) {
	for _, s := range l.Sites {
		all = append(all, s.Nodes...)
	}
	return all
}

func (l *layout) vipPrefix() netip.Prefix { return netip.PrefixFrom(l.VIP, l.VIP.BitLen()) }

//go:embed rhid.yaml.tmpl
var configTemplate string

// configuration returns the file that all nodes share.
func (l *layout) configuration() (string, error) {
	functions := template.FuncMap{"failbackDelay": failbackDelay.String}
	var text strings.Builder
	if err := template.Must(template.New("rhid.yaml").Funcs(functions).Parse(configTemplate)).Execute(&text, l); err != nil {
		return "", fmt.Errorf("writing the demo's configuration: %w", err)
	}
	return text.String(), nil
}
