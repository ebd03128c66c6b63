package config

import (
	"net/netip"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// DNS configures the steering of clients that reach services by name.
type DNS struct {
	Listen         []string      `yaml:"listen" default:"self:53" doc:"IP addresses and ports of rhid dns; self is the node's own address"`
	Socket         string        `yaml:"socket" default:"/run/rhid/dns.sock" doc:"unix socket from which rhid dns gets its answers"`
	StaleAfter     time.Duration `yaml:"stale_after" default:"10s" min:"3s" max:"24h" doc:"time without the daemon until _health.ZONE fails"`
	TCPConnections int           `yaml:"tcp_connections" default:"1024" min:"1" max:"65535" doc:"limit of open TCP connections"`
	RateLimit      DNSRateLimit  `yaml:"rate_limit" doc:"response rate limiting for UDP"`
	Shed           DNSShed       `yaml:"shed" doc:"the pace at which a busy site or link sends clients elsewhere"`
	LinkHoldDown   time.Duration `yaml:"link_hold_down" default:"60s" max:"24h" doc:"how long a recovered link is only a last resort"`
	Latency        DNSLatency    `yaml:"latency" since:"0.4" doc:"probing of resolvers, for the names that prefer latency"`

	Clients *DNSClients         `yaml:"clients" doc:"the region and ISP of each client network; without it, weights decide"`
	Regions map[string][]string `yaml:"regions" doc:"the sites of each region, nearest first"`
	Zones   []DNSZone           `yaml:"zones" required:"true" doc:"the zones that are delegated to rhid"`
}

// DNSRateLimit limits similar responses to one source network.
type DNSRateLimit struct {
	PerSecond int            `yaml:"per_second" default:"1000" min:"0" max:"1000000" doc:"similar responses per /24 or /56; 0: no limit"`
	Slip      int            `yaml:"slip" default:"2" min:"0" max:"10" doc:"every Nth limited response is sent truncated; 0 drops all"`
	Exempt    []netip.Prefix `yaml:"exempt" doc:"resolvers that are never limited"`
}

// DNSShed is the pace at which a busy site loses clients, and gets them back.
type DNSShed struct {
	Step  checks.Percent `yaml:"step" default:"10%" doc:"share of the site's clients that moves at a time"`
	Every time.Duration  `yaml:"every" default:"30s" min:"1s" max:"1h" doc:"duration of a step; a step takes one TTL to have its effect"`
	Max   checks.Percent `yaml:"max" default:"50%" doc:"largest share that a busy site sheds"`
}

// DNSZone is a delegated zone.
type DNSZone struct {
	Zone        string                  `yaml:"zone" required:"true" doc:"the zone's domain name"`
	Nameservers map[string][]netip.Addr `yaml:"nameservers" required:"true" doc:"addresses of each NS; a name with a final dot is absolute"`
	Names       []DNSName               `yaml:"names" required:"true" doc:"the steered names"`
	Records     []DNSRecord             `yaml:"records" since:"0.4" doc:"static records, which are the same for all clients"`
}

// DNSName is a steered name.
type DNSName struct {
	Name     string         `yaml:"name" required:"true" doc:"relative to the zone; @ is the zone itself, and *.app every name below app"`
	TTL      time.Duration  `yaml:"ttl" default:"30s" max:"24h" doc:"how long resolvers may cache an answer"`
	Services []string       `yaml:"services" doc:"services that a site needs; each applies to the sites of its order"`
	Optional []string       `yaml:"optional_services" doc:"services whose failure lowers a site's score, but changes no answer"`
	Prefer   []string       `yaml:"prefer" default:"region,isp" enum:"region,isp,latency" doc:"what decides the answer, most important first"`
	Trickle  checks.Percent `yaml:"trickle" doc:"share of clients sent to their second site, to keep that path in use"`
	Answers  []DNSAnswer    `yaml:"answers" doc:"the name's addresses; required without backup_of"`
	BackupOf string         `yaml:"backup_of" doc:"another name: each client gets that name's address in the other site"`

	MaxAddresses int          `yaml:"max_addresses" since:"0.6" default:"1" min:"1" max:"4" doc:"most addresses in one response, best first"`
	Shed         *DNSNameShed `yaml:"shed" since:"0.6" doc:"when clients leave a busy link or a site with a low score; never by default"`
}

// DNSAnswer is one address of a name.
type DNSAnswer struct {
	Address netip.Addr `yaml:"address" required:"true" doc:"IPv4 or IPv6 address that clients connect to"`
	Site    string     `yaml:"site" required:"true" doc:"the site that serves it"`
	ISP     string     `yaml:"isp" doc:"its ISP, as the client file spells it"`
	Link    string     `yaml:"link" doc:"the link of that site, or of its nodes, that it depends on"`
	Weight  int        `yaml:"weight" default:"1" min:"0" max:"1000000" doc:"share among equally good answers; 0: standby"`
}

// Names iterates over the names of all zones. d may be nil.
func (d *DNS) Names(yield func(*DNSName) bool) {
	if d == nil {
		return
	}
	for _, zone := range d.Zones {
		for i := range zone.Names {
			if !yield(&zone.Names[i]) {
				return
			}
		}
	}
}

// Services returns the configured names of the services that some name lists. d may be nil.
func (d *DNS) Services() map[string]bool {
	used := map[string]bool{}
	for name := range d.Names {
		for _, service := range slices.Concat(name.Services, name.Optional) {
			used[service] = true
		}
	}
	return used
}

// ListenAddresses returns where the DNS server of a node listens.
func (d *DNS) ListenAddresses(self *Node) []netip.AddrPort {
	var all []netip.AddrPort
	for _, text := range d.Listen {
		if address, err := parseListenAddress(text, self.Address); err == nil && !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}

func parseListenAddress(text string, self netip.Addr) (netip.AddrPort, error) {
	target, err := ParseTarget(checks.TargetPort, text)
	if err == nil && target.Host != "self" {
		self, err = netip.ParseAddr(target.Host)
	}
	return netip.AddrPortFrom(self.Unmap(), target.Port), err
}

// DNSOnly reports that the service has no VIPs, so it needs no router.
func (s *Service) DNSOnly() bool { return len(s.VIPs) == 0 }

// SitesOf returns the sites of a service's nodes, in takeover order.
func (c *Config) SitesOf(s *Service) []string {
	var sites []string
	for _, name := range s.Order {
		if n, _ := c.Node(name); !slices.Contains(sites, n.Site) {
			sites = append(sites, n.Site)
		}
	}
	return sites
}

// withHostKeysAsWritten returns the filled dns section, except that the keys which may differ between hosts keep
// their variables.
func withHostKeysAsWritten(written, filled *strict.Node) *strict.Node {
	section := *filled
	section.Fields = slices.Clone(filled.Fields)
	for i, field := range written.Fields {
		if slices.Contains([]string{"listen", "socket", "clients"}, field.Key) {
			section.Fields[i] = field
		}
	}
	return &section
}
