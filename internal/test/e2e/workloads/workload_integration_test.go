//go:build integration

package workloads

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"rhid/internal/test/lab"
)

// workload is a row of a table: one service with its proxy, its servers and its clients.
// Times count from the start of the run, and each service begins on the node a1.
type workload struct {
	name string

	// proxy continues the section `listen NAME`, which binds the ports and inherits the defaults of `rhid init`.
	// Further sections may follow. The text can use these variables:
	//
	//	$NAME, $VIP    the service's name and address
	//	$S1, $S2, $S3  the name and the address of a server in the node's own site
	//	$SOURCE        the node's second address
	//	$CERTIFICATE   a file with a self-signed certificate for serverName, and its key
	//
	// Each server that the text names is started in both sites. It listens on healthPort, and on the port that follows
	// its variable, or else on the service's ports.
	proxy string
	ports []int  // of the service; by default 80. HAProxy ends TLS at 443.
	check string // further keys of the haproxy check, in flow style
	keys  string // further keys of the service, in flow style

	access      access
	slowServers bool // Each server accepts slowAcceptRate clients a second, from a backlog of as many.

	crowds []crowd
	events func(*service) // runs beside the clients

	page string // the alert that must page; by default none may
}

// access says who may connect to a workload's servers.
type access int

const (
	everybody      access = iota
	onlySource            // The servers drop what does not come from $SOURCE.
	onlyProxysUser        // The nodes' firewalls refuse every user but HAProxy's.
)

// service is a workload in a running lab.
type service struct {
	workload

	lab     *workloadLab
	number  int
	servers []*server
	routes  []*lab.FIBWatch // at both routers

	terminal net.Conn  // stays idle until the run is judged
	visits   []*visits // one for each crowd
}

func (s *service) vip() netip.Addr { return netip.AddrFrom4([4]byte{10, 255, 0, byte(s.number)}) }

// serverNetwork contains the service's servers in both sites.
func (s *service) serverNetwork() string { return fmt.Sprintf("10.9.%d.0/24", s.number) }

func (s *service) serverAddress(site string, number int) netip.Addr {
	first := map[string]int{"a": 10, "b": 20}[site]
	return netip.AddrFrom4([4]byte{10, 9, byte(s.number), byte(first + number)})
}

// proxySections returns the service's part of a node's haproxy.cfg.
func (s *service) proxySections(node string) string {
	var text strings.Builder
	text.WriteString("\nlisten $NAME\n")
	for _, port := range s.ports {
		fmt.Fprintf(&text, "  bind $VIP:%d transparent", port)
		if port == httpsPort {
			text.WriteString(" ssl crt $CERTIFICATE")
		}
		text.WriteString("\n")
	}
	text.WriteString(s.proxy + "\n")

	variables := []string{"$NAME", s.name, "$VIP", s.vip().String(), "$SOURCE", sourceAddresses[node], "$CERTIFICATE", certificateFile}
	site := siteOf(node)
	for number := 1; number <= serversPerSite; number++ {
		variables = append(variables, fmt.Sprint("$S", number), fmt.Sprintf("%s-%d %s", site, number, s.serverAddress(site, number)))
	}
	return strings.NewReplacer(variables...).Replace(text.String())
}

// configEntry returns the service's entry in rhid.yaml.
func (s *service) configEntry() string {
	ports := strings.ReplaceAll(fmt.Sprint(s.ports), " ", ", ")
	check := fmt.Sprintf("{type: haproxy, socket: /run/haproxy-rhid.sock, backend: %s, %s}", s.name, s.check)
	entry := fmt.Sprintf("  - {name: $NAME, vips: [%s/32], ports: %s, order: [a1, a2, b1, b2], check: %s, %s}\n",
		s.vip(), ports, check, s.keys)
	return strings.ReplaceAll(entry, "$NAME", s.name)
}

// at waits until a time of the run.
func (s *service) at(offset time.Duration) { s.lab.at(offset) }
