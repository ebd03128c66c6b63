package checks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"time"
)

// TargetKind is the form of target that a check type needs.
type TargetKind uint8

// The kinds of target.
const (
	TargetNone  TargetKind = iota // no target
	TargetHost                    // an address or name
	TargetPort                    // an address or name, and a port
	TargetMaybe                   // optional: passed to the check if there is one
)

// Target is what a prober probes, with the options that all types share.
type Target struct {
	Host   string        // address or name, without brackets
	Addr   netip.Addr    // address of Host, if it needs no lookup
	Port   uint16        // 0 if the kind has none
	Source netip.Addr    // source address; zero lets the kernel choose
	Device string        // outgoing interface (SO_BINDTODEVICE); empty lets the routing table choose
	Mark   uint32        // packet mark for ip rule and nftables (SO_MARK); 0 for none
	Limit  time.Duration // the check's timeout, for types that divide it among several steps

	VRF string // VRF in which a command runs; the types that open sockets use Device instead

	ProxyProtocol byte // version of the PROXY header that begins each TCP connection; 0 for none

	Clients ClientPorts // where the clients of the check's services arrive; nil if that is unknown
}

// checked returns t with its literal address parsed, so that each probe need not parse it again. It returns an
// error if t is not a valid target of the given kind.
func (t Target) checked(kind TargetKind) (Target, error) {
	t.Addr = t.Addr.Unmap()
	t.Source = t.Source.Unmap()
	if addr, err := netip.ParseAddr(t.Host); err == nil {
		t.Addr = addr.Unmap()
	}
	switch {
	case kind == TargetNone || kind == TargetMaybe:
	case t.Host == "":
		return t, errors.New("the check needs a target")
	case kind == TargetPort && t.Port == 0:
		return t, fmt.Errorf("target %s has no port", t.Host)
	case t.Addr.IsValid() && t.Source.IsValid() && t.Source.Is4() != t.Addr.Is4():
		return t, fmt.Errorf("source %s and target %s are of different address families", t.Source, t.Addr)
	}
	return t, nil
}

// addressKey is the context key under which hostName tells a prober which address of the name to probe.
type addressKey struct{}

// Resolve returns the address to probe.
func (t Target) Resolve(ctx context.Context) (netip.AddrPort, *Failure) {
	addr := t.Addr
	if chosen, ok := ctx.Value(addressKey{}).(netip.Addr); ok {
		addr = chosen
	}
	if !addr.IsValid() {
		var f *Failure
		addr, f = t.Lookup(ctx, t.Host)
		if f != nil {
			return netip.AddrPort{}, f
		}
	}
	return netip.AddrPortFrom(addr, t.Port), nil
}

// Lookup returns the preferred address of name in the source's address family.
func (t Target) Lookup(ctx context.Context, name string) (netip.Addr, *Failure) {
	addrs, f := t.lookupAll(ctx, name)
	if f != nil {
		return netip.Addr{}, f
	}
	return addrs[0], nil
}

// lookupAll returns all addresses of name in the source's address family, the preferred one first.
func (t Target) lookupAll(ctx context.Context, name string) ([]netip.Addr, *Failure) {
	network := "ip"
	if t.Source.IsValid() {
		network = "ip6"
		if t.Source.Is4() {
			network = "ip4"
		}
	}
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, network, name)
	if err != nil {
		return nil, t.lookupFailure(ctx, name, err)
	}
	for i := range addrs {
		addrs[i] = addrs[i].Unmap()
	}
	return addrs, nil
}

func (t Target) lookupFailure(ctx context.Context, name string, err error) *Failure {
	de, isDNS := errors.AsType[*net.DNSError](err)
	if isDNS { // DNSError keeps only the text of the errno
		for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM} {
			if strings.HasSuffix(de.Err, errno.Error()) {
				return errnoFailure(errno)
			}
		}
	}
	switch {
	case errors.Is(context.Cause(ctx), context.Canceled):
		return Failf(CauseInternal, "the probe was stopped")
	case isDNS && de.IsNotFound:
		return Failf(CauseResolve, "name %s has no address", name)
	case isDNS && de.IsTimeout, ctx.Err() != nil:
		return Failf(CauseResolve, "name %s was not resolved within %s", name, t.Within())
	case isDNS:
		return Failf(CauseResolve, "name %s was not resolved: %s", name, de.Err)
	default:
		return Failf(CauseResolve, "name %s was not resolved: %v", name, err)
	}
}

// Within returns the probe's timeout as text for messages.
func (t Target) Within() string {
	if t.Limit > 0 {
		return t.Limit.String()
	}
	return "the timeout"
}

const maxAddresses = 32

// everyAddress probes all addresses of a name concurrently and combines the results.
type everyAddress struct {
	options Options
	target  Target
	min     Quorum
	probers map[netip.Addr]Prober
}

func newEveryAddress(o Options, t Target, least Quorum) (Prober, error) {
	if _, err := o.Prober(t); err != nil { // reports invalid options before the first probe
		return nil, err
	}
	return &everyAddress{options: o, target: t, min: cmp.Or(least, Quorum{Percent: 100}), probers: map[netip.Addr]Prober{}}, nil
}

func (e *everyAddress) Probe(ctx context.Context) Result {
	addrs, f := e.target.lookupAll(ctx, e.target.Host)
	if f != nil {
		return f.Result("")
	}
	if len(addrs) > maxAddresses {
		return Failf(CauseResolve, "name %s has %d addresses, at most %d are probed", e.target.Host, len(addrs), maxAddresses).Result("")
	}
	if err := e.updateProbers(addrs); err != nil {
		return Failf(CauseInternal, "%v", err).Result("")
	}
	return e.join(addrs, e.probeAll(ctx, addrs))
}

func (e *everyAddress) updateProbers(addrs []netip.Addr) error {
	next := make(map[netip.Addr]Prober, len(addrs))
	for _, addr := range addrs {
		p := e.probers[addr]
		if p == nil {
			t := e.target
			t.Addr = addr
			var err error
			if p, err = e.options.Prober(t); err != nil {
				return fmt.Errorf("address %s: %w", addr, err)
			}
		}
		next[addr] = p
	}
	e.probers = next
	return nil
}

func (e *everyAddress) probeAll(ctx context.Context, addrs []netip.Addr) []Result {
	results := make([]Result, len(addrs))
	faults := make([]string, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			defer func() {
				if v := recover(); v != nil {
					faults[i] = fmt.Sprintf("%v\n%s", v, debug.Stack())
				}
			}()
			results[i] = e.probers[addr].Probe(ctx)
		})
	}
	all.Wait()
	if fault := strings.Join(faults, ""); fault != "" {
		panic(fault) // re-raise it in the goroutine that recovers panics
	}
	return results
}

func (e *everyAddress) join(addrs []netip.Addr, results []Result) (out Result) {
	var all sum
	blind := 0
	members := make([]Member, len(addrs))
	for i, res := range results {
		members[i] = Member{ID: addrs[i].String(), State: Up, Why: res.Detail, Degraded: res.Degraded}
		if !res.OK {
			members[i].State = Down
			if out.Cause == CauseNone || res.Blind {
				out.Cause = res.Cause
			}
		}
		if res.Blind {
			blind++
		}
		if out.Expiring == "" && res.Expiring != "" {
			out.Expiring = fmt.Sprintf("at %s, %s", addrs[i], res.Expiring)
		}
		all.add(&members[i], 1)
	}
	need := e.min.Need(len(addrs))
	text := fmt.Sprintf("%d of %d addresses of %s passed, %d required", all.up, len(addrs), e.target.Host, need)
	out.Detail = joined(withReasons(text, members), out.Expiring)
	if len(addrs) == 1 {
		out.Detail = joined(fmt.Sprintf("%s is the only address of %s", addrs[0], e.target.Host), results[0].Detail)
	}
	if all.up < need {
		out.Blind = all.up+blind >= need
		return out
	}
	out.OK = true
	out.Degraded = all.degraded.exists() || all.down > 0
	out.Cause = CauseNone
	return out
}
