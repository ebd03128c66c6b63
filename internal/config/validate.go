package config

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"rhid/internal/config/strict"
	"rhid/internal/sys/textfile"
)

// maxSocketPath is what fits into a unix socket's address (unix(7)).
const maxSocketPath = 107

// maxLabel is what fits into an address label (IFNAMSIZ without the final 0).
const maxLabel = 15

var (
	entityName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,62})$`)
	addrLabel  = regexp.MustCompile(`^lo:[A-Za-z0-9._-]+$`)
)

// validator applies the rules that span several values. Each section has its own file.
type validator struct {
	cfg      *Config
	doc      *strict.Document
	readFile func(string) ([]byte, error)

	nodeNames, siteNames, serviceNames, checkNames []string

	vips  vips                    // of VIPs that overlap, only the first is indexed
	taken map[netip.Addr][]string // addresses that cannot be VIPs, with their uses

	warnings Errors
}

func newValidator(cfg *Config, doc *strict.Document, readFile func(string) ([]byte, error)) *validator {
	v := &validator{
		cfg: cfg, doc: doc, readFile: readFile,
		nodeNames: cfg.NodeNames(), siteNames: names(cfg.Sites, (*Site).name),
		serviceNames: names(cfg.Services, (*Service).name), checkNames: slices.Sorted(maps.Keys(cfg.Checks)),
		vips: vips{all: map[netip.Prefix]vipAt{}}, taken: map[netip.Addr][]string{},
	}
	for i := range cfg.Services {
		for j, p := range cfg.Services[i].VIPs {
			if p.IsValid() && p.Bits() > 0 && p == p.Masked() {
				v.vips.add(vipAt{prefix: p, service: cfg.Services[i].Name, path: strict.Path{"services", i, "vips", j}})
			}
		}
	}
	for i := range cfg.Sites {
		v.takeRouters(cfg.Sites[i].Routers)
	}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		v.take(n.Address, fmt.Sprintf("the address of node %q", n.Name))
		v.takeRouters(n.Routers)
	}
	return v
}

func (v *validator) takeRouters(routers []Router) {
	for i := range routers {
		r := &routers[i]
		v.take(r.Address, fmt.Sprintf("the address of router %q", r.Name))
		v.take(r.Source, fmt.Sprintf("the source address towards router %q", r.Name))
		v.take(r.NextHop, fmt.Sprintf("the next hop advertised to router %q", r.Name))
		v.take(r.NextHop6, fmt.Sprintf("the next hop advertised to router %q", r.Name))
	}
}

func (v *validator) take(a netip.Addr, what string) {
	if a.IsValid() {
		v.taken[a.Unmap()] = append(v.taken[a.Unmap()], what)
	}
}

func (v *validator) fail(p strict.Path, format string, args ...any) {
	v.doc.Errorf(p, format, args...)
}

// refuse records an error at p if when is true. Only the first error at a path is reported.
func (v *validator) refuse(when bool, p strict.Path, format string, args ...any) {
	if when {
		v.fail(p, format, args...)
	}
}

// warn records a setting that is valid but probably not meant.
func (v *validator) warn(p strict.Path, format string, args ...any) {
	doc := &strict.Document{Root: v.doc.Root}
	doc.Errorf(p, format, args...)
	v.warnings = append(v.warnings, doc.Errors()...)
}

func (v *validator) all() {
	v.general()
	v.cluster()
	v.kernel()
	v.speaker()
	v.sites()
	v.nodes()
	v.namedChecks()
	v.overload()
	v.services()
	v.forwarding()
	v.serviceGroups()
	v.dns()
}

func (v *validator) socketPath(p strict.Path, path string) {
	v.absolute(p, path)
	v.refuse(len(path) > maxSocketPath, p, "has %d bytes; a socket's path may have %d", len(path), maxSocketPath)
}

func (v *validator) sockets(c *Control) {
	v.socketPath(strict.Path{"control", "socket"}, c.Socket)
	if c.MonitorSocket == "" {
		v.refuse(c.MonitorGroup != "", strict.Path{"control", "monitor_group"}, "has no effect without monitor_socket")
		return
	}
	monitor := strict.Path{"control", "monitor_socket"}
	v.refuse(filepath.Clean(c.MonitorSocket) == filepath.Clean(c.Socket),
		monitor, "is the control socket; the one for monitoring needs a path of its own")
	v.socketPath(monitor, c.MonitorSocket)
}

func (v *validator) general() {
	c := v.cfg
	v.allowList(strict.Path{"allow"}, c.Allow)
	v.sockets(&c.Control)
	if r := c.Control.Report; r != nil {
		p := strict.Path{"control", "report"}
		v.endpoint(p, &r.Endpoint)
		v.tokenFile(p.With("token_file"), r.TokenFile)
	}
	v.web(strict.Path{"web"}, c.Web)
	v.notify(strict.Path{"notify"}, c.Notify)
	v.refuse(c.Stop.Timeout <= c.Stop.DrainTime,
		strict.Path{"stop", "timeout"}, "%s must be longer than drain_time %s", c.Stop.Timeout, c.Stop.DrainTime)
	label := strict.Path{"vip", "label"}
	n := len(c.VIP.Label)
	v.refuse(!addrLabel.MatchString(c.VIP.Label), label, "%q must be lo: and then letters, digits, '.', '_' or '-'", c.VIP.Label)
	v.refuse(n > maxLabel, label, "%q has %d characters; a label may have %d", c.VIP.Label, n, maxLabel)
}

func (v *validator) name(p strict.Path, name string) {
	v.refuse(!entityName.MatchString(name),
		p, "%q is not a name: letters, digits, '.', '_' and '-', at most 63, the first a letter or digit", name)
}

// unique records an error if key is already in seen, and otherwise adds it.
func unique[K comparable](v *validator, seen map[K]strict.Path, p strict.Path, key K, format string, args ...any) {
	if first, dup := seen[key]; dup {
		v.fail(p, "%s, first in %s", fmt.Sprintf(format, args...), v.doc.Line(first))
		return
	}
	seen[key] = p
}

// countTrue returns the number of true arguments.
func countTrue(set ...bool) int {
	n := 0
	for _, is := range set {
		if is {
			n++
		}
	}
	return n
}

// refuseDuplicates records an error for each item that repeats an earlier item of the list.
func refuseDuplicates[T comparable](v *validator, p strict.Path, list []T) {
	seen := map[T]strict.Path{}
	for i, x := range list {
		unique(v, seen, p.With(i), x, "%v is listed twice", x)
	}
}

// absolute reports whether a path is absolute, and records an error if not: a relative path would depend on where the
// daemon was started.
func (v *validator) absolute(p strict.Path, path string) bool {
	v.refuse(!filepath.IsAbs(path), p, "%q must be an absolute path", path)
	return filepath.IsAbs(path)
}

// known reports whether name is in names, and records an error if not.
func (v *validator) known(p strict.Path, kind, name string, names []string) bool {
	is := slices.Contains(names, name)
	if !is {
		hint := strict.DidYouMean(name, names)
		if slip := strict.PairSlip(name); hint == "" && slip != "" && kind == "check" { // an inline check, such as type:tcp
			hint = "; " + slip
		}
		v.fail(p, "there is no %s %q%s", kind, name, hint)
	}
	return is
}

// readUsable calls read with the validator's file reader, records its error, and returns its value. It does nothing
// if files are not being read.
func readUsable[T any](v *validator, p strict.Path, read func(readFile func(string) ([]byte, error)) (T, error)) (value T) {
	if v.readFile == nil {
		return value
	}
	value, err := read(v.readFile)
	v.refuse(err != nil, p, "%v", err)
	return value
}

// wholeSeconds rejects a written duration with a fraction of a second, which BGP and DNS cannot express.
func (v *validator) wholeSeconds(p strict.Path, d time.Duration) {
	v.refuse(d%time.Second != 0 && v.doc.Has(p), p, "%s must be whole seconds", d)
}

func (v *validator) cluster() {
	c := v.cfg.Cluster
	at := strict.Path{"cluster"}
	v.name(at.With("name"), c.Name)
	if c.KeyFile != "" && v.absolute(at.With("key_file"), c.KeyFile) && v.readFile != nil {
		err := textfile.RequirePrivate(c.KeyFile)
		v.refuse(err != nil, at.With("key_file"), "%v", err)
	}
	v.refuse(c.Insecure && c.KeyFile != "", at.With("insecure"), "there is a key_file: leave out one of them")
	v.refuse(len(v.cfg.Nodes) > 1 && !c.Insecure && c.KeyFile == "",
		at, "key_file is needed with several nodes (rhid keys generate; the same file on each): "+
			"without it any host that reaches port %d can withdraw every VIP; set insecure: true to run without a key", c.Port)
	// A clash with the default is only a warning: such a file was valid before probe_port existed.
	v.refuse(c.ProbePort == c.Port && v.doc.Has(at.With("probe_port")),
		at.With("probe_port"), "%d is also cluster.port, which gossip uses; choose another UDP port", c.ProbePort)
	v.absolute(at.With("state_dir"), c.StateDir)
}

const (
	tableMain  = 254
	tableLocal = 255
)

func (v *validator) kernel() {
	k := &v.cfg.Kernel
	owner := protocolOwner(k.Protocol)
	v.refuse(owner != "", strict.Path{"kernel", "protocol"}, "%d belongs to %s; choose an unused number, such as 151", k.Protocol, owner)
	v.refuse(k.Table == tableLocal, strict.Path{"kernel", "table"}, "255 is the kernel's table of local addresses")
	v.refuse(k.Tiers != nil && len(k.Tiers) == 0, strict.Path{"kernel", "tiers"}, "must not be empty")
	v.tierDevices(k)
	v.takeoverTier(k)
	v.ospf()
	hold := v.cfg.Cluster.WitnessHold
	v.refuse(k.WitnessHold > hold, strict.Path{"kernel", "witness_hold"}, "%s is longer than cluster.witness_hold, %s", k.WitnessHold, hold)
	refuseDuplicates(v, strict.Path{"kernel", "readback", "from"}, k.Readback.From)
	v.absolute(strict.Path{"kernel", "readback", "frr_directory"}, k.Readback.FRRDirectory)
	v.absolute(strict.Path{"kernel", "readback", "bird_socket"}, k.Readback.BIRDSocket)
}

// takeoverTier validates kernel.takeover_tier. The ranks must keep two tiers, or a drain could not move the clients.
func (v *validator) takeoverTier(k *Kernel) {
	const minTiers = 3
	at := strict.Path{"kernel", "takeover_tier"}
	switch {
	case !k.TakeoverTier:
	case k.NextHop != "tier":
		v.refuse(true, at, "is for next_hop tier, and next_hop is %s", k.NextHop)
	default:
		v.refuse(len(k.Tiers) < minTiers || k.Tiers[0] >= k.Tiers[1], at,
			"needs at least three tiers, of which the first is the lowest, such as tiers: [5, 10, 100, 200]")
	}
}

// tierDevices validates kernel.tier_devices. It does not check that the devices exist, which depends on the host.
func (v *validator) tierDevices(k *Kernel) {
	at := strict.Path{"kernel", "tier_devices"}
	for i, name := range k.TierDevices {
		v.refuse(!interfaceName.MatchString(name), at.With(i), "%q is not the name of an interface", name)
	}
	refuseDuplicates(v, at, k.TierDevices)
	n := len(k.TierDevices)
	v.refuse(n > 0 && k.NextHop != "tier", at, "is for next_hop tier, and next_hop is %s", k.NextHop)
	v.refuse(n > 0 && n != len(k.Tiers), at, "must be one for each of the %d tiers, and there are %d", len(k.Tiers), n)
}

// protocolOwner returns the owner of a routing protocol number, or "" if it is unassigned. FRR treats routes with
// one of its own numbers (from 186) as its stale routes.
func protocolOwner(n int) string {
	owners := map[int]string{11: "zebra (FRR)", 12: "BIRD", 16: "DHCP clients", 18: "keepalived", 42: "Babel", 84: "Open/R"}
	switch {
	case n <= 4:
		return "the kernel"
	case n >= 8 && n <= 18:
		return cmp.Or(owners[n], "another routing daemon")
	case n >= 186 && n <= 198:
		return "FRR"
	}
	return owners[n]
}
