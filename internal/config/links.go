package config

import (
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// Link is a network path that a node depends on, probed several times a second.
type Link struct {
	// Alarms and DNS answers refer to the link by this name.
	Name string `yaml:"name" required:"true"`

	// This health check tests the link. One that is written here runs every 300 ms by default, whereas a named one
	// keeps its own interval.
	Check CheckRef `yaml:"check" required:"true"`

	// rhid runs the check against each of these targets, which should lie across the link. By default it uses the check's own
	// address.
	Addresses []string `yaml:"addresses"`

	// The link is up while at least this many of its `addresses` are within the limits for loss and delay.
	MinHealthy checks.Quorum `yaml:"min_healthy" default:"1"`

	// Loss and delay are computed from this many recent results for each address. The default covers 15 s at an interval of 300 ms.
	Window int `yaml:"window" default:"50" min:"1" max:"1000"`

	// An address fails when more than this percentage of the results in the window are lost. With 100, any loss is allowed.
	MaxLoss int `yaml:"max_loss" default:"10" min:"0" max:"100"`

	// An address fails when its median delay exceeds this. By default the delay does not count.
	MaxDelay time.Duration `yaml:"max_delay"`

	// With `alarm`, a failed link moves no VIP. With `standby`, the node hands its services over, but keeps them if no better node
	// is left. With `down`, it withdraws them in any case, so prefer `standby` for a link that could fail on all nodes at once.
	Effect string `yaml:"effect" default:"alarm" enum:"alarm,standby,down"`

	// The `effect` applies only to services that are announced in no other way than these (see [`services.via`](#servicesvia)). By
	// default it applies to all.
	Backends []string `yaml:"backends" enum:"bgp,kernel"`

	// This single health check, usually a [utilisation check](#utilisation-check), fails while the link is busy. DNS names with
	// [`dns.zones.names.shed.links`](#dnszonesnamesshedlinks) then send some clients elsewhere.
	Load *CheckRef `yaml:"load"`
}

// linkInterval is the default interval of a link's inline check: a window of 50 probes takes 15 s, and
// delays of up to 240 ms are distinguished from loss.
const linkInterval = 300 * time.Millisecond

// LinksOf returns the links of a node with defaults: its site's, then its own.
func (c *Config) LinksOf(node string) []Link {
	n, _ := c.Node(node)
	site, _ := c.Site(n.Site)
	return slices.Concat(site.Links, n.Links)
}

// CheckOfRef returns the check of a reference that is not a composition.
func (c *Config) CheckOfRef(ref *CheckRef) *Check {
	if ref.Inline != nil {
		return ref.Inline
	}
	return c.Checks[ref.Name]
}

// Concerns reports whether a service depends on the link: all backends that announce it are among the
// link's. A service with another backend remains reachable through that one.
func (l *Link) Concerns(s *Service) bool {
	unaffected := func(via string) bool { return !slices.Contains(l.Backends, via) }
	return len(l.Backends) == 0 || (!s.DNSOnly() && !slices.ContainsFunc(s.Via, unaffected))
}

// checkFall and checkRise are the default fall and rise of a check. A stored copy of a configuration spells out every
// default, so the values alone must tell whether a link has a fall and rise of its own. An inline check has the
// link's defaults. A named check, which services may share, keeps these two values.
const checkFall, checkRise = 3, 2

// neverFalls is the highest value of fall. It is the default of a link that tolerates any loss.
const neverFalls = 1000

// defaultThresholds returns the fall and rise that leave the decision to the window.
func (l *Link) defaultThresholds() (fall, rise int) {
	if l.MaxLoss == 100 {
		return neverFalls, l.Window
	}
	return l.Window*l.MaxLoss/100 + 1, l.Window
}

// Rule returns how the results of the link's check, or of one check of its composition, are evaluated.
func (l *Link) Rule(c *Check) checks.Link {
	rule := checks.Link{Size: l.Window, MaxLoss: l.MaxLoss, MaxDelay: l.MaxDelay}
	fall, rise := l.defaultThresholds()
	named := l.Check.Inline == nil
	if c.Fall != fall && (!named || c.Fall != checkFall) {
		rule.Fall = c.Fall
	}
	if c.Rise != rise && (!named || c.Rise != checkRise) {
		rule.Rise = c.Rise
	}
	return rule
}

// resolveThresholds gives an inline check the link's default fall and rise. A named check may have a written fall or
// rise that Rule would mistake for a default. Such a check is copied into the link, as an inline check.
func (l *Link) resolveThresholds(c *Check, doc *strict.Document, link strict.Path) {
	at := link.With("check")
	if l.Check.Inline == nil {
		at = strict.Path{"checks", l.Check.Name}
	}
	hasFall, hasRise := doc.Has(at.With("fall")), doc.Has(at.With("rise"))
	if l.Check.Inline == nil {
		looksDefault := (hasFall && c.Fall == checkFall) || (hasRise && c.Rise == checkRise)
		spelledOut := doc.Has(at.With("may_raise")) // only a stored copy writes this key in an active check
		if !looksDefault || spelledOut {
			return
		}
		l.Check = CheckRef{Inline: new(*c)}
	}
	fall, rise := l.defaultThresholds()
	if !hasFall {
		l.Check.Inline.Fall = fall
	}
	if !hasRise {
		l.Check.Inline.Rise = rise
	}
}

func resolveLinks(links []Link, doc *strict.Document, p strict.Path) {
	for i := range links {
		hostKeywords(links[i].Addresses)
		if load := links[i].Load; load != nil && load.Inline != nil {
			load.Inline.resolve()
		}
		c := links[i].Check.Inline
		if c == nil {
			continue
		}
		if !doc.Has(p.With(i, "check", "interval")) {
			c.Interval = linkInterval
		}
		c.resolve()
	}
}

// links validates the links of a site or node. For a node, names has the link names of its site.
func (v *validator) links(p strict.Path, links []Link, names map[string]strict.Path) {
	for i := range links {
		l := &links[i]
		at := p.With(i)
		v.name(at.With("name"), l.Name)
		unique(v, names, at.With("name"), l.Name, "there is a link %q already", l.Name)
		refuseDuplicates(v, at.With("backends"), l.Backends)
		v.linkLoad(at.With("load"), l.Load)
		if l.Check.Group != nil {
			v.composedLink(at, l)
			continue
		}
		c := v.checkRef(at.With("check"), &l.Check)
		if c != nil && c.Options != nil {
			v.linkProbes(at, l, c)
			l.resolveThresholds(c, v.doc, at)
		}
	}
}

// composedLink validates a link whose check is a composition. Its addresses go to each check that takes a target.
func (v *validator) composedLink(p strict.Path, l *Link) {
	probesAddresses := false
	for _, leaf := range v.activeComposition(p.With("check"), &l.Check, len(l.Addresses) > 0) {
		if leaf.Check.Options == nil { // unknown type, reported already
			return
		}
		ofCheck := *l
		if leaf.Check.NeedsTarget() == checks.TargetNone {
			ofCheck.Addresses = nil
			ofCheck.MinHealthy = checks.Quorum{}
		} else {
			probesAddresses = true
		}
		v.linkProbes(p, &ofCheck, leaf.Check)
		v.warnOfDefaultThresholds(p.With("check"), leaf)
	}
	if !probesAddresses && !v.doc.Failed(p) {
		v.refuse(len(l.Addresses) > 0, p.With("addresses"), "none of the link's checks takes a target; remove the addresses")
		v.refuse(l.MinHealthy.N > 1, p.With("min_healthy"), "counts addresses, and the link has none; remove it")
	}
}

// warnOfDefaultThresholds warns of a written fall or rise that Rule mistakes for the default. A single check is
// copied into its link in that case, but a composition holds only names, so its checks cannot be copied.
func (v *validator) warnOfDefaultThresholds(p strict.Path, leaf Leaf) {
	at := strict.Path{"checks", leaf.Name}
	defaultFall := v.doc.Has(at.With("fall")) && leaf.Check.Fall == checkFall
	defaultRise := v.doc.Has(at.With("rise")) && leaf.Check.Rise == checkRise
	storedCopy := v.doc.Has(at.With("may_raise"))
	if (defaultFall || defaultRise) && !storedCopy {
		v.warn(p, "check %q has the default fall (%d) or rise (%d), so the link's window decides instead; "+
			"give it another value, or change the link's window and max_loss", leaf.Name, checkFall, checkRise)
	}
}

// activeComposition validates a composition outside of a service, and returns its checks. If hasTargets is set, the
// user of the composition, such as a link, supplies the targets that the checks lack.
func (v *validator) activeComposition(p strict.Path, ref *CheckRef, hasTargets bool) []Leaf {
	owner := &Service{Check: *ref, Servers: new(Servers)} // the empty Servers keep v.reference from requiring a target
	v.reference(p, owner, ref, 1)
	if v.doc.Failed(p) {
		return nil
	}
	leaves := v.cfg.Leaves(owner)
	for _, leaf := range leaves {
		typ, _ := TypeOf(leaf.Check.Type)
		v.refuse(typ.Passive, p, "check %q is of type %s, which watches a service's traffic; an active check is required here",
			leaf.Name, leaf.Check.Type)
		v.refuse(!hasTargets && lacksTarget(leaf.Check), p, "check %q has no target: give it an address", leaf.Name)
	}
	return leaves
}

// checkRef validates a named or inline check outside of a service. It returns nil after an error.
func (v *validator) checkRef(p strict.Path, ref *CheckRef) *Check {
	c := v.cfg.CheckOfRef(ref)
	switch {
	case ref.Inline != nil:
		v.check(p, c)
	case ref.Name == "":
		v.fail(p, "must not be empty: name a check")
	default:
		v.known(p, "check", ref.Name, v.checkNames)
	}
	if c == nil {
		return nil
	}
	typ, _ := TypeOf(c.Type)
	v.refuse(typ.Passive, p, "is of type %s, which watches a service's traffic; an active check is required here", c.Type)
	return c
}

func (v *validator) linkProbes(p strict.Path, l *Link, c *Check) {
	seen := map[string]strict.Path{}
	for i, text := range l.Addresses {
		at := p.With("addresses", i)
		if t, ok := v.target(at, c, text); ok {
			unique(v, seen, at, canonicalTarget(t), "%s is listed twice", text)
		}
	}
	have := max(1, len(l.Addresses))
	v.refuse(len(l.Addresses) == 0 && lacksTarget(c),
		p.With("addresses"), "is required: the link has nothing to probe; or give the check an address")
	v.refuse(l.MinHealthy.N > have, p.With("min_healthy"), "%d is more than the %d addresses", l.MinHealthy.N, have)
	v.refuse(l.MaxDelay < 0 || (l.MaxDelay > 0 && l.MaxDelay >= c.Timeout),
		p.With("max_delay"), "%s must be positive and shorter than the check's timeout %s: a later answer counts as lost",
		l.MaxDelay, c.Timeout)
}

func (v *validator) overload() {
	ref := v.cfg.Overload
	if ref == nil {
		return
	}
	p := strict.Path{"overload"}
	if ref.Group != nil {
		v.activeComposition(p, ref, false)
		return
	}
	c := v.checkRef(p, ref)
	v.refuse(lacksTarget(c),
		p, "has no target: give the check an address, or use a check of type load")
}
