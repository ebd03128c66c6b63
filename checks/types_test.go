package checks_test

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/haproxy"
	"rhid/checks/host"
	"rhid/checks/probe"
)

func allTypes() []checks.Type { return slices.Concat(probe.Types(), haproxy.Types(), host.Types()) }

// Every option needs the tags that the parser, the schema and the manual use, and must not shadow a key
// that all checks have.
func TestTypesAreDescribed(t *testing.T) {
	common := "type interval fast_interval timeout fall rise address source allow_vip"
	plain := map[reflect.Type]bool{
		reflect.TypeFor[string](): true, reflect.TypeFor[bool](): true, reflect.TypeFor[int](): true,
		reflect.TypeFor[time.Duration](): true, reflect.TypeFor[[]string](): true, reflect.TypeFor[map[string]string](): true,
		reflect.TypeFor[netip.Prefix](): true, reflect.TypeFor[[]netip.Addr](): true, reflect.TypeFor[checks.Percent](): true,
		reflect.TypeFor[*bool](): true, // for a key that must be written one way or the other
	}
	names := map[string]bool{}
	for _, typ := range allTypes() {
		if typ.Doc == "" || names[typ.Name] {
			t.Errorf("type %s has no description or is listed twice", typ.Name)
		}
		names[typ.Name] = true
		rt := reflect.TypeOf(typ.New()).Elem()
		for _, f := range reflect.VisibleFields(rt) {
			if f.Anonymous {
				continue
			}
			key := f.Tag.Get("yaml")
			if key == "" || !plain[f.Type] {
				t.Errorf("%s.%s lacks a yaml tag, or is of type %s", rt.Name(), f.Name, f.Type)
			}
			if strings.Contains(" "+common+" ", " "+key+" ") {
				t.Errorf("%s: key %s means something else in every check", typ.Name, key)
			}
		}
	}
	for _, want := range []string{"tcp", "http", "https", "icmp", "exec", "interface", "route", "load", "bfd"} {
		if !names[want] {
			t.Errorf("type %s is missing", want)
		}
	}
}

func TestNeedsTarget(t *testing.T) {
	others := map[string]checks.TargetKind{ // types whose target is not a host and port
		"icmp": checks.TargetHost, "exec": checks.TargetMaybe, "interface": checks.TargetNone, "route": checks.TargetNone,
		"load": checks.TargetNone, "bfd": checks.TargetNone, "file": checks.TargetNone, "process": checks.TargetNone,
		"unit": checks.TargetNone, "report": checks.TargetNone, "utilisation": checks.TargetNone,
	}
	for _, typ := range allTypes() {
		want, other := others[typ.Name]
		if got := typ.NeedsTarget(typ.New()); (got != want && other) || (!other && got != checks.TargetPort) {
			t.Errorf("%s has a target of kind %d", typ.Name, got)
		}
	}
}

func TestZeroOptionsHaveNoProblems(t *testing.T) {
	required := map[string]map[string]any{ // keys without a default
		"exec": {"Command": []string{"true"}}, "udp": {"Send": "x"}, "dns": {"Query": "a.example"}, "radius": {"Secret": "x", "User": "x"},
		"file": {"Path": "/x"}, "process": {"Name": "x"}, "unit": {"Unit": "x.service"}, "interface": {"Device": "eth0"},
		"route": {"Prefix": netip.MustParsePrefix("10.0.0.0/8")}, "bfd": {"Router": "tor-1"},
		"haproxy": {"Backend": "app"}, "capture": {"Device": "eth0"},
		"haproxy-rate": {"Backend": "app"}, "utilisation": {"Device": "eth0", "Capacity": "1Gbit"},
	}
	for _, typ := range allTypes() {
		if ps := checktest.OptionsOf(allTypes(), typ.Name, required[typ.Name]).Problems(); len(ps) > 0 {
			t.Errorf("%s: %+v", typ.Name, ps)
		}
	}
}

// If a name resolves to a host without a server, every type reports the resolved address.
func TestFailureNamesResolvedAddress(t *testing.T) {
	closed := checktest.ClosedPort(t)
	to := checks.Target{Host: "localhost", Port: closed.Port(), Source: netip.MustParseAddr("127.0.0.1"), Limit: checktest.ProbeLimit}
	for _, typ := range slices.Concat(probe.Types(), haproxy.Types()) {
		if typ.Target != checks.TargetPort || typ.Name == "utilisation" { // A missing agent makes that check blind, not fail.
			continue
		}
		o := checktest.OptionsOf(allTypes(), typ.Name, map[string]map[string]any{
			"udp": {"Send": "x"}, "dns": {"Query": "a.example"}, "radius": {"Secret": "x", "User": "x"}, "haproxy": {"Backend": "a"},
			"haproxy-rate": {"Backend": "a"},
		}[typ.Name])
		p, err := typ.NewProber(o, to, checks.Common{})
		if err != nil {
			t.Fatal(err)
		}
		if res := checktest.ProbeOnce(t, p, to.Limit); !checktest.Matches(res, "refused: ...; localhost is 127.0.0.1") {
			t.Errorf("%s: %+v", typ.Name, res)
		}
	}
}
