package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"rhid/checks"
	"rhid/internal/config/strict"
)

func (v *validator) namedChecks() {
	for _, name := range v.checkNames {
		p := strict.Path{"checks", name}
		v.name(p, name)
		if c := v.cfg.Checks[name]; c.Group != nil {
			v.namedComposition(p, c.Group)
		} else {
			v.check(p, c)
		}
	}
}

func (v *validator) check(p strict.Path, c *Check) {
	v.checkTiming(p, c)
	v.host(p.With("source"), c.Source)
	owner, isVIP := v.ownerOf(c.Source)
	v.refuse(isVIP, p.With("source"), "%s is a VIP of service %q: it is not always on this host", c.Source, owner)
	v.rules(p, c)
	if c.Options == nil { // unknown type, reported already
		return
	}
	v.common(p, c)
	for _, problem := range c.Options.Problems() {
		at := p
		if problem.Key != "" {
			at = p.With(problem.Key)
		}
		v.fail(at, "%s", problem.Msg)
	}
	v.bfdRouter(p.With("router"), c)
	if v.doc.Has(p.With("address")) {
		v.target(p.With("address"), c, c.Address)
	}
}

// checkTiming verifies that the timeout and jitter fit within both intervals.
func (v *validator) checkTiming(p strict.Path, c *Check) {
	v.refuse(c.FastInterval > c.Interval,
		p.With("fast_interval"), "%s must not be longer than interval %s", c.FastInterval, c.Interval)
	least := min(c.Interval, c.FastInterval)
	switch {
	case c.Interval == 0: // invalid, and reported already
	case c.Jitter > 0 && c.Timeout+c.Jitter >= least:
		v.fail(p.With("jitter"), "%s and timeout %s together must be shorter than interval and fast_interval, %s",
			c.Jitter, c.Timeout, least)
	default:
		v.refuse(c.Timeout >= c.Interval, p.With("timeout"), "%s must be shorter than interval %s", c.Timeout, c.Interval)
		v.refuse(c.Timeout >= c.FastInterval, p.With("timeout"), "%s must be shorter than fast_interval %s", c.Timeout, c.FastInterval)
	}
}

func (v *validator) target(p strict.Path, c *Check, text string) (t checks.Target, ok bool) {
	t, err := ParseTarget(c.NeedsTarget(), text)
	if err != nil {
		v.fail(p, "%v", err)
		return t, false
	}
	addr, err := netip.ParseAddr(t.Host)
	if err != nil {
		return t, true // a name, which is resolved only when probing
	}
	addr = addr.Unmap()
	owner, isVIP := v.ownerOf(addr)
	v.refuse(isVIP && !c.AllowVIP,
		p, "%s is a VIP of service %q: the probe would go wherever the route leads, not to a server of this host; "+
			"set allow_vip if that is intended", addr, owner)
	v.refuse(c.Source.IsValid() && c.Source.Is4() != addr.Is4(),
		p, "%s is not of the same address family as the check's source %s", addr, c.Source)
	return t, !v.doc.Failed(p)
}

// Keywords of a check's resolve; anything else is an address.
const (
	resolveFirst = "first"
	resolveAll   = "all"
)

func (v *validator) rules(p strict.Path, c *Check) {
	if w := c.Window; w != nil && w.Size > 0 {
		at := p.With("window")
		v.refuse(w.Fail > w.Size, at.With("fail"), "%d is more than size %d", w.Fail, w.Size)
		v.refuse(w.Recover > w.Size,
			at.With("recover"), "%d is more than size %d", w.Recover, w.Size)
		v.refuse(w.Recover <= w.Size-w.Fail,
			at.With("recover"), "%d successes of %d leave room for %d failures, which make it down; at least %d",
			w.Recover, w.Size, w.Fail, w.Size-w.Fail+1)
	}
	if r := c.Rate; r != nil {
		at := p.With("rate")
		v.refuse(r.Recover < r.Min,
			at.With("recover"), "%g%% must not be below min %g%%", r.Recover, r.Min)
		v.refuse(r.Last > 0 && r.MinSamples > r.Last,
			at.With("min_samples"), "%d can never be reached with last %d", r.MinSamples, r.Last)
	}
}

func (v *validator) common(p strict.Path, c *Check) {
	v.passive(p, c)
	v.resolving(p, c)
	v.refuse(c.ConnectionLimit > 0 && !c.WatchBacklog,
		p.With("connection_limit"), "is the limit of a server that watch_backlog watches; add watch_backlog: true")
	if c.WatchBacklog {
		at := p.With("watch_backlog")
		v.refuse(!c.connectsOverTCP(), at, "is for checks that connect to a TCP port, which this %s check does not; remove it", c.Type)
		v.refuse(c.Invert, at, "cannot be combined with invert; remove one of them")
		v.refuse(c.Resolve == resolveAll, at, "watches one address, so it cannot be combined with resolve: all")
	}
	v.refuse(c.Interface != "" && !interfaceName.MatchString(c.Interface),
		p.With("interface"), "%q is not the name of an interface: at most 15 characters, none of them blank, / or :", c.Interface)
	v.refuse(c.ProxyProtocol != "" && !c.mayUseTCP(), p.With("proxy_protocol"),
		"is for checks that open a TCP connection, which this %s check does not; remove it", c.Type)
	v.vrf(p, c.VRF)
	v.refuse(c.VRF != "" && c.Interface != "", p.With("vrf"), "cannot be combined with interface, which selects a VRF; remove one of them")
	if c.MaintenanceFile != "" {
		v.absolute(p.With("maintenance_file"), c.MaintenanceFile)
	}
}

func (v *validator) passive(p strict.Path, c *Check) {
	typ, _ := TypeOf(c.Type)
	if !typ.Passive {
		v.refuse(c.MayRaise,
			p.With("may_raise"), "is for passive checks; %s is active, and counts as up when it is", c.Type)
		return
	}
	v.refuse(typ.PerService && c.MaintenanceFile != "",
		p.With("maintenance_file"), "is checked at each probe, and %s has none; set it on the accompanying active check", c.Type)
	for key, set := range map[string]bool{"window": c.Window != nil, "invert": c.Invert} {
		v.refuse(set, p.With(key), "is not for a passive check, which is judged by its rate")
	}
	v.refuse(c.Resolve == resolveAll, p.With("resolve"), "all is not for a passive check, which watches one address")
}

func (v *validator) resolving(p strict.Path, c *Check) {
	at := p.With("resolve")
	addr, err := netip.ParseAddr(c.Resolve)
	if c.Resolve == resolveAll {
		typ, _ := TypeOf(c.Type)
		v.refuse(typ.Holds, at, "all cannot be used with type %s, which holds one connection", c.Type)
		v.refuse(!needsTarget(c), at, "all is for checks of a target, which %s does not need", c.Type)
		return
	}
	v.refuse(v.doc.Has(p.With("resolve_min")), p.With("resolve_min"), "has no effect without resolve: all")
	if c.Resolve != resolveFirst {
		v.refuse(err != nil || addr.IsUnspecified() || addr.IsMulticast(), at, "%q is not first, all, or the address of a host", c.Resolve)
		v.refuse(c.Source.IsValid() && c.Source.Is4() != addr.Unmap().Is4(),
			at, "%s is not of the same address family as source %s", addr, c.Source)
	}
}

// hostName matches an RFC 1123 host name, and allows underscores because they are common.
var hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?)*\.?$`)

// ParseTarget reads a check's target: address:port for checks.TargetPort, an address
// for checks.TargetHost, either for the other kinds. An address may be a name.
func ParseTarget(kind checks.TargetKind, text string) (checks.Target, error) {
	host, portText, err := splitTarget(text)
	if err != nil {
		return checks.Target{}, err
	}
	if err := checkHost(host); err != nil {
		return checks.Target{}, err
	}
	switch {
	case kind == checks.TargetPort && portText == "":
		return checks.Target{}, fmt.Errorf("%q has no port; write %s", text, net.JoinHostPort(host, "PORT"))
	case kind == checks.TargetHost && portText != "":
		return checks.Target{}, fmt.Errorf("%q has a port, which a check of this type does not use; write %s", text, host)
	case portText == "":
		return checks.Target{Host: host}, nil
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 {
		return checks.Target{}, fmt.Errorf("%q has no port between 1 and 65535", text)
	}
	return checks.Target{Host: host, Port: uint16(port)}, nil
}

func splitTarget(text string) (host, port string, err error) {
	if text == "" {
		return "", "", errors.New("must not be empty")
	}
	if a, err := netip.ParseAddr(text); err == nil { // an IPv6 address has colons of its own
		return a.String(), "", nil
	}
	if !strings.Contains(text, ":") {
		return text, "", nil
	}
	host, port, err = net.SplitHostPort(text)
	if err != nil || port == "" {
		return "", "", fmt.Errorf("%q is not an address and port like 10.0.0.1:80 or [fd00::1]:80", text)
	}
	return host, port, nil
}

func checkHost(host string) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	_, err := strconv.Atoi(labels[len(labels)-1])
	lastIsNumber := err == nil
	if len(host) > 253 || !hostName.MatchString(host) || lastIsNumber {
		return fmt.Errorf("%q is neither an IP address nor a host name", host)
	}
	return nil
}

// canonicalTarget returns a target's canonical form, for finding duplicates.
func canonicalTarget(t checks.Target) string {
	host := strings.ToLower(strings.TrimSuffix(t.Host, "."))
	if a, err := netip.ParseAddr(host); err == nil {
		host = a.Unmap().String()
	}
	return net.JoinHostPort(host, strconv.Itoa(int(t.Port)))
}
