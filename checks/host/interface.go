package host

import (
	"context"
	"errors"
	"net/netip"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/ipaddr"
)

type interfaceOptions struct {
	// The interface of this name must be up and have carrier.
	Device string `yaml:"device" required:"true"`

	// The interface must also have these addresses, which you may write with or without a prefix length.
	Addresses []string `yaml:"addresses"`
}

// Problems validates the options. It does not check that the interface exists, because each probe does that.
func (o *interfaceOptions) Problems() checks.Problems {
	_, ps := o.wanted()
	return append(deviceProblems(o.Device, true), ps...)
}

// wanted parses the addresses as prefixes. Bits is -1 for an address without a prefix length.
func (o *interfaceOptions) wanted() (out []netip.Prefix, ps checks.Problems) {
	for _, text := range o.Addresses {
		p, err := netip.ParsePrefix(text)
		if a, addrErr := netip.ParseAddr(text); err != nil && addrErr == nil && a.Zone() == "" {
			p = netip.PrefixFrom(a.Unmap(), -1)
			err = nil
		}
		if err != nil {
			ps.Add("addresses", "%q is neither an address like 10.1.0.11 nor one with its prefix length like 10.1.0.11/24", text)
		}
		out = append(out, p)
	}
	return out, ps
}

func deviceProblems(name string, required bool) (ps checks.Problems) {
	switch {
	case name == "" && required:
		ps.Add("device", "is missing")
	case len(name) >= unix.IFNAMSIZ, strings.ContainsAny(name, "/: \t\n\x00"):
		ps.Add("device", "%q is not the name of an interface: at most %d characters, none of them blank, / or :", name, unix.IFNAMSIZ-1)
	}
	return ps
}

type interfaceProbe struct {
	device string
	want   []netip.Prefix
	within string
}

func (o *interfaceOptions) Prober(t checks.Target) (checks.Prober, error) {
	want, _ := o.wanted() // already validated
	return &interfaceProbe{device: o.Device, want: want, within: t.Within()}, nil
}

func (p *interfaceProbe) Probe(ctx context.Context) checks.Result {
	link, f := fromKernel(ctx, p.within, func(h *netlink.Handle) (netlink.Link, error) {
		l, err := h.LinkByName(p.device)
		if _, ok := errors.AsType[netlink.LinkNotFoundError](err); ok {
			return nil, nil
		}
		return l, err
	})
	switch {
	case f != nil:
		return f.Result("")
	case link == nil:
		return checks.Failf(checks.CauseInternal, "interface %s does not exist on this host", p.device).Result("")
	}
	good := "up, with carrier"
	if f := linkFailure(p.device, link.Attrs().RawFlags); f != nil || len(p.want) == 0 {
		return f.Result(good)
	}
	have, f := fromKernel(ctx, p.within, func(h *netlink.Handle) ([]netlink.Addr, error) { return h.AddrList(link, netlink.FAMILY_ALL) })
	if f != nil {
		return f.Result("")
	}
	for _, want := range p.want {
		if f := missingAddr(want, have, p.device); f != nil {
			return f.Result("")
		}
	}
	return checks.Result{OK: true, Detail: good + ", all wanted addresses present"}
}

func missingAddr(want netip.Prefix, have []netlink.Addr, device string) *checks.Failure {
	for _, a := range have {
		prefix := ipaddr.PrefixOf(a.IPNet)
		wrongLength := want.Bits() >= 0 && prefix != want
		if prefix.Addr() != want.Addr() || wrongLength {
			continue
		}
		switch {
		case a.Flags&unix.IFA_F_DADFAILED != 0:
			return checks.Failf(checks.CauseAnswer, "address %s is on %s, but another host has it too (duplicate address detection failed)",
				want.Addr(), device)
		case a.Flags&unix.IFA_F_TENTATIVE != 0 && a.Flags&unix.IFA_F_OPTIMISTIC == 0:
			return checks.Failf(checks.CauseAnswer, "address %s is on %s, but still tentative", want.Addr(), device)
		default:
			return nil
		}
	}
	text := want.String()
	if want.Bits() < 0 {
		text = want.Addr().String()
	}
	return checks.Failf(checks.CauseAnswer, "address %s is not on %s", text, device)
}
