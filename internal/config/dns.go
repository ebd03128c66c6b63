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
	// `rhid dns` answers on these IP addresses and ports, over UDP and TCP. `self` stands for the node's own address.
	Listen []string `yaml:"listen" default:"self:53"`

	// `rhid dns` is a separate process, and gets its answers from the daemon through this unix socket.
	Socket string `yaml:"socket" default:"/run/rhid/dns.sock"`

	// A name server that has not heard from its daemon for this long fails the query for `_health.ZONE`. It also answers SERVFAIL
	// while another of the zone's name servers is healthy, so that resolvers ask that one.
	StaleAfter time.Duration `yaml:"stale_after" default:"10s" min:"3s" max:"24h"`

	// The name server keeps at most this many TCP connections open.
	TCPConnections int `yaml:"tcp_connections" default:"1024" min:"1" max:"65535"`

	// This limits the responses over UDP, so that forged queries cannot make the server flood a third party.
	RateLimit DNSRateLimit `yaml:"rate_limit"`

	// This sets the pace at which a busy site or link [sends clients elsewhere](../how-to/dns-load.md), which is called *shedding*.
	Shed DNSShed `yaml:"shed"`

	// For this long after a link or an [unreachable address](../how-to/dns.md#the-addresses-are-tested) has recovered, its answers
	// are given out only if no better one is left. That keeps clients off a flapping link.
	LinkHoldDown time.Duration `yaml:"link_hold_down" default:"60s" max:"24h"`

	// This tunes how the sites measure their round trips to resolvers, for names that have `latency` in
	// [`dns.zones.names.prefer`](#dnszonesnamesprefer).
	Latency DNSLatency `yaml:"latency"`

	// This names the files that give each client network's region and ISP. Without them, rhid cannot steer by either, and the
	// weights decide.
	Clients *DNSClients `yaml:"clients"`

	// For each region, list the sites that should serve its clients, the nearest first.
	Regions map[string][]string `yaml:"regions"`

	// rhid is the authoritative server of these zones. `rhid config delegation` prints the records for their parent zones.
	Zones []DNSZone `yaml:"zones" required:"true"`
}

// DNSRateLimit limits similar responses to one source network.
type DNSRateLimit struct {
	// One network (/24, or /56 in IPv6) gets at most this many similar responses a second. Set 0 for no limit.
	PerSecond int `yaml:"per_second" default:"1000" min:"0" max:"1000000"`

	// Of the responses beyond the limit, one in this many is sent truncated, so that a real resolver can retry over TCP. With 0, all
	// are dropped.
	Slip int `yaml:"slip" default:"2" min:"0" max:"10"`

	// Resolvers in these networks are never limited. List your own here.
	Exempt []netip.Prefix `yaml:"exempt"`
}

// DNSShed is the pace at which a busy site loses clients, and gets them back.
type DNSShed struct {
	// Each step moves this share of a site's clients away, or back.
	Step checks.Percent `yaml:"step" default:"10%"`

	// The load must stay busy or low for this long before the next step, and at least for the name's TTL. A step needs one TTL to take
	// effect. Leave time to measure that effect, or rhid sheds too much.
	Every time.Duration `yaml:"every" default:"30s" min:"1s" max:"1h"`

	// A busy site or link sheds at most this share of its clients.
	Max checks.Percent `yaml:"max" default:"50%"`
}

// DNSZone is a delegated zone.
type DNSZone struct {
	// This is the zone's domain name, such as `gslb.bank.example`.
	Zone string `yaml:"zone" required:"true"`

	// For each name server of the zone, list the addresses at which resolvers reach it. Its name is relative to the zone, unless it
	// ends with a dot.
	Nameservers map[string][]netip.Addr `yaml:"nameservers" required:"true"`

	// rhid chooses the addresses of these names for each client, by health and location.
	Names []DNSName `yaml:"names" required:"true"`

	// These static records are the same for all clients. You may need them to have certificates issued.
	Records []DNSRecord `yaml:"records"`
}

// DNSName is a steered name.
type DNSName struct {
	// The name is relative to the zone. `@` is the zone itself, and `*.app` stands for the names below `app`.
	Name string `yaml:"name" required:"true"`

	// Resolvers may cache an answer for this long, so clients can go on trying a failed site for about the same time.
	TTL time.Duration `yaml:"ttl" default:"30s" max:"24h"`

	// A site counts as healthy for this name only while it can serve all these services. A service applies only to the sites that
	// have a node in its `order`.
	Services []string `yaml:"services"`

	// A failure of these services does not take a site out of the answers. It only lowers the site's score, for
	// [`dns.zones.names.shed.below_score`](#dnszonesnamesshedbelow_score).
	Optional []string `yaml:"optional_services"`

	// These criteria choose among the healthy answers, the most important first. With `[isp, region]`, the clients of a failed link
	// stay with their ISP and go to another site.
	Prefer []string `yaml:"prefer" default:"region,isp" enum:"region,isp,latency"`

	// This share of the clients is sent to their second-best site, so that a fault on that path shows before you need it. By default
	// there is none.
	Trickle checks.Percent `yaml:"trickle"`

	// rhid chooses among these addresses. A name needs them unless it has `backup_of`.
	Answers []DNSAnswer `yaml:"answers"`

	// This makes the name a fallback for another name. Each client gets an address of that name in a different site than its usual
	// one.
	BackupOf string `yaml:"backup_of"`

	// A response has up to this many addresses, the best first, so that a client can try another by itself. Raise it only if every
	// site may take any client, because resolvers reorder addresses, and each then gets a similar part of the clients.
	MaxAddresses int `yaml:"max_addresses" default:"1" min:"1" max:"4"`

	// This lets the name send a share of its clients away from a busy link or a weakened site. By default the name never sheds.
	Shed *DNSNameShed `yaml:"shed"`
}

// DNSAnswer is one address of a name.
type DNSAnswer struct {
	// Clients that get this answer connect to this IPv4 or IPv6 address.
	Address netip.Addr `yaml:"address" required:"true"`

	// This site serves the address, so its health decides whether the answer is given.
	Site string `yaml:"site" required:"true"`

	// Clients of this ISP prefer the answer. Spell it as the client files do, or as in
	// [`dns.clients.isp_labels`](#dnsclientsisp_labels).
	ISP string `yaml:"isp"`

	// rhid avoids the answer while this link, of the site or of its nodes, is down.
	Link string `yaml:"link"`

	// Equally good answers share the client networks in proportion to their weights. An answer with weight 0 is a standby.
	Weight int `yaml:"weight" default:"1" min:"0" max:"1000000"`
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
