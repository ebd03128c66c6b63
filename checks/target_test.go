package checks

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// resolvingOptions create a prober that resolves the target and reports its address.
type resolvingOptions struct{ fixed }

func (resolvingOptions) Prober(t Target) (Prober, error) {
	if t.Port == 1 {
		return nil, errors.New("not this port")
	}
	return ProbeFunc(func(ctx context.Context) Result {
		at, f := t.Resolve(ctx)
		if f != nil {
			return f.Result("")
		}
		return Result{OK: at.Port() == 80, Detail: at.String()}
	}), nil
}

// An invalid target is reported before the first probe.
func TestTargets(t *testing.T) {
	v4, v6 := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("::1")
	all := Common{ResolveAll: true}
	tests := []struct {
		kind   TargetKind
		to     Target
		common Common
		want   string // the error, or the probe's Detail
	}{
		{TargetPort, Target{}, Common{}, "tcp check: the check needs a target"},
		{TargetPort, Target{Host: "web"}, Common{}, "tcp check: target web has no port"},
		{TargetHost, Target{Host: "10.0.0.1", Source: v6}, Common{},
			"tcp check: source ::1 and target 10.0.0.1 are of different address families"},
		{TargetPort, Target{Host: "localhost", Port: 1}, all, "tcp check: not this port"},
		{TargetPort, Target{Host: "10.0.0.1", Port: 80}, Common{}, "10.0.0.1:80"},
		{TargetPort, Target{Host: "10.0.0.1", Port: 80}, all, "10.0.0.1:80"},
		{TargetPort, Target{Host: "::ffff:10.0.0.1", Port: 80, Source: v4}, Common{}, "10.0.0.1:80"},
		{TargetPort, Target{Host: "localhost", Port: 80, Source: v4}, Common{}, "127.0.0.1:80"},
		{TargetPort, Target{Host: "localhost", Port: 81, Source: v4}, Common{}, "127.0.0.1:81; localhost is 127.0.0.1"},
		{TargetPort, Target{Host: "localhost", Port: 80, Source: v4}, all, "127.0.0.1 is the only address of localhost; 127.0.0.1:80"},
		{TargetPort, Target{Host: "localhost", Port: 80, Addr: v6}, all, "[::1]:80"},
	}
	for _, tt := range tests {
		p, err := Type{Name: "tcp", Target: tt.kind}.NewProber(resolvingOptions{}, tt.to, tt.common)
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			got = p.Probe(t.Context()).Detail
		}
		if got != tt.want {
			t.Errorf("%+v: %s, want %s", tt.to, got, tt.want)
		}
	}
}

// A lookup that fails for lack of local resources is not blamed on the target.
func TestLookupFailure(t *testing.T) {
	stopped, stop := context.WithCancel(t.Context())
	stop()
	late, end := context.WithDeadline(t.Context(), time.Unix(1, 0))
	defer end()
	tests := []struct {
		ctx  context.Context
		err  error
		want string
	}{
		{t.Context(), &net.DNSError{Err: "no such host", IsNotFound: true}, "resolve: name web has no address"},
		{t.Context(), &net.DNSError{Err: "i/o timeout", IsTimeout: true}, "resolve: name web was not resolved within 1s"},
		{late, errors.New("odd"), "resolve: name web was not resolved within 1s"},
		{t.Context(), &net.DNSError{Err: "server misbehaving"}, "resolve: name web was not resolved: server misbehaving"},
		{t.Context(), errors.New("odd"), "resolve: name web was not resolved: odd"},
		{t.Context(), &net.DNSError{Err: "dial udp: too many open files"}, "internal: this process has no file descriptor left (EMFILE)"},
		{stopped, errors.New("odd"), "internal: the probe was stopped"},
	}
	for _, tt := range tests {
		f := Target{Limit: time.Second}.lookupFailure(tt.ctx, "web", tt.err)
		if got := string(f.Cause) + ": " + f.Detail; got != tt.want {
			t.Errorf("%v: %s, want %s", tt.err, got, tt.want)
		}
	}
	if text := (Target{}).Within(); !strings.Contains(text, "timeout") {
		t.Error(text)
	}
}
