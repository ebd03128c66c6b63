package override

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// threeSites runs on a1. Its group pay can be hosted in sites a and b only.
func threeSites(t *testing.T) *model.Model {
	t.Helper()
	return modelOf(t, `
cluster: {insecure: true}
sites: [{name: a}, {name: b}, {name: c}]
nodes:
  - {name: a1, site: a, address: 10.1.0.1}
  - {name: b1, site: b, address: 10.2.0.1}
  - {name: b2, site: b, address: 10.2.0.2}
  - {name: c1, site: c, address: 10.3.0.1}
services:
  - {name: atm, vips: [10.255.0.10/32], order: [a1, b1, c1], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: pos, vips: [10.255.0.11/32], order: [a1, b1], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: web, vips: [10.255.0.12/32], order: [a1, b2], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: ntp, vips: [10.255.0.13/32], order: [a1, b1], scope: site, via: [kernel], check: {type: tcp, address: "self:80"}}
groups: [{name: pay, services: [atm, pos], colocate: site}]
`)
}

func modelOf(t *testing.T, text string) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a1", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// refusal returns the reason of a refusal, or "" for no error.
func refusal(t *testing.T, err error) string {
	t.Helper()
	if err == nil {
		return ""
	}
	if !errors.Is(err, control.ErrRefused) {
		t.Errorf("%v is not a refusal", err)
	}
	return strings.TrimPrefix(err.Error(), control.ErrRefused.Error()+": ")
}

func TestResolveValidatesSubjectAndTarget(t *testing.T) {
	m := threeSites(t)
	for _, tt := range []struct{ kind, subject, target, refused string }{
		{Drain, "site:a", "", ""},
		{Drain, "group:pay@b1", "", ""},
		{Drain, "group:gone", "", `there is no group "gone"`},
		{Drain, "cluster", "", `drain of "cluster" is not known`},
		{Failback, "service:atm@a1", "", `failback of "service:atm@a1" is not known`},
		{Freeze, "cluster", "", ""},
		{Pin, "service:web", "b2", ""},
		{Pin, "service:web", "site:b", ""},
		{Pin, "service:web", "b1", `the order of web is a1, b2; it does not name "b1"`},
		{Shift, "service:web", "b1", `the order of web is a1, b2; it does not name "b1"`},
		{Pin, "service:web", "site:c", `the order of web is a1, b2; it has no node in site "c"`},
		{Pin, "service:web", "site:z", `there is no node in a site "z"`},
		{Pin, "service:ntp", "b1", ""},
		{Pin, "service:ntp", "site:b", "ntp has scope: site, so it is active in every site; drain it on the nodes that it should leave"},
		{Pin, "group:pay", "site:b", ""},
		{Pin, "service:atm", "c1", "atm is colocated with group pay, which only these sites can host: a, b"},
		{Pin, "site:a", "site:b", ""},
		{Pin, "site:a", "site:a", "site:a can only be switched to another site, as site:NAME"},
		{Pin, "site:a", "b1", "site:a can only be switched to another site, as site:NAME"},
	} {
		got, err := Resolve(m, control.Intent{Kind: tt.kind, Subject: tt.subject, Arg: tt.target}, nil)
		if reason := refusal(t, err); reason != tt.refused || (err == nil && !cmp.Equal(got, []string{tt.subject})) {
			t.Errorf("%+v: got %q, refusal %q", tt, got, reason)
		}
	}
}

func TestOverrideOfARemovedSubjectCanBeCleared(t *testing.T) {
	m := threeSites(t)
	stored := []cluster.Intent{{Kind: Drain, Subject: "node:gone"}, {Kind: Pin, Subject: "service:old"}}
	for subject, want := range map[string]string{"node:gone": "", "service:old": `there is no service "old"`} {
		_, err := Resolve(m, control.Intent{Kind: Drain, Subject: subject, Clear: true}, stored)
		if got := refusal(t, err); got != want {
			t.Errorf("%s: refusal %q, want %q", subject, got, want)
		}
	}
}

func TestExpandGivesTheInputsOfTheElection(t *testing.T) {
	type inputs = []services.Intent
	m := threeSites(t)
	for _, tt := range []struct {
		kind, subject, target string
		want                  inputs
	}{
		{Drain, "node:b1", "", inputs{{Kind: services.Drain, Node: "b1", Clock: 7}}},
		{Drain, "site:b", "", inputs{{Kind: services.Drain, Site: "b", Clock: 7}}},
		{Pin, "site:a", "site:b", inputs{{Kind: services.Pin, From: "a", Site: "b", Clock: 7}}},
		{Pin, "service:web", "site:b", inputs{{Kind: services.Pin, Service: "web", Site: "b", Clock: 7}}},
		{Shift, "service:web", "b2", inputs{{Kind: services.Shift, Service: "web", Node: "b2", Clock: 7}}},
		{Failback, "group:pay", "", inputs{
			{Kind: services.Failback, Service: "atm", Clock: 7}, {Kind: services.Failback, Service: "pos", Clock: 7},
		}},
		{Freeze, "cluster", "", inputs{{Kind: services.Freeze, Clock: 7}}},
		{ForgetPaths, "cluster", "", nil},
	} {
		got := Expand(m, cluster.Intent{Kind: tt.kind, Subject: tt.subject, Arg: tt.target, Clock: 7})
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s of %s (-want +got):\n%s", tt.kind, tt.subject, diff)
		}
	}
}
