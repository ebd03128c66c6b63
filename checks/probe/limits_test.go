package probe

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/host"
)

// A process that is out of descriptors reports blind results, and blames no target.
func TestNoDescriptorsLeft(t *testing.T) {
	to := targetOf(serve(t, "127.0.0.1:0", holds()), probeLimit)
	options := withICMPIfPermitted(t, &tcpOptions{}, &httpOptions{}, &httpsOptions{},
		optionsOf("exec", map[string]any{"Command": []string{"true"}}))
	names := len(options)
	options = append(options, &tcpOptions{})
	for _, typ := range []string{"process", "load", "interface", "unit"} {
		options = append(options, optionsOf(typ, map[string]map[string]any{
			"process": {"Name": "no-such-program"}, "interface": {"Device": "lo"}, "unit": {"Unit": "a.service", "Socket": "/run/x"},
		}[typ]))
	}
	results := make([]checks.Result, len(options))
	probers := make([]checks.Prober, len(options))
	for i, o := range options {
		var err error
		if i == names { // the name lookup fails too
			to.Host = "host.example"
		}
		if probers[i], err = newProber(o, to); err != nil {
			t.Fatal(err)
		}
	}
	var old unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &old); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 0, Max: old.Max}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), probeLimit)
	defer cancel()
	for i, p := range probers {
		results[i] = p.Probe(ctx)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &old); err != nil {
		t.Fatal(err)
	}
	for _, res := range results {
		if !res.Blind {
			t.Errorf("%+v counts as a failure of the target", res)
		}
		checktest.WantOutcome(t, res, "internal: this process has no file descriptor left (EMFILE)")
	}
}

func TestSockaddrZone(t *testing.T) {
	lo, err := net.InterfaceByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	for _, zone := range []string{"lo", "1"} {
		id, err := zoneID(zone)
		if err != nil || (zone == "lo" && id != uint32(lo.Index)) || (zone == "1" && id != 1) {
			t.Errorf("zone %s is interface %d, %v", zone, id, err)
		}
	}
	if _, err := zoneID("no-such-interface"); err == nil {
		t.Error("an interface that does not exist has a number")
	}
}

func TestLimitText(t *testing.T) {
	a := dialer{checks.Target{Limit: 800 * time.Millisecond}}
	if got := a.Within(); got != "800ms" {
		t.Errorf("%q, want 800ms", got)
	}
	a.Limit = 0
	if got := a.Within(); got != "the timeout" {
		t.Errorf("%q, want the timeout", got)
	}
}

// optionsOf creates the options of a type of package host.
func optionsOf(name string, fields map[string]any) checks.Options {
	return checktest.OptionsOf(host.Types(), name, fields)
}
