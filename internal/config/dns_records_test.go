package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/dns/records"
)

// parseRecords puts the entries into line 17.
func parseRecords(entries string) (*Config, error) {
	return parseDNSExample("bj", "cluster: {insecure", "      records: ["+entries+"]\ncluster: {insecure", "ebank2", `"*.app"`)
}

func TestStaticRecords(t *testing.T) {
	cfg, err := parseRecords(`{name: ebank, ttl: 1h, caa: [0 issue ca.example], txt: [007]}, {name: _acme-challenge.app, cname: ebank}`)
	if err != nil {
		t.Fatal(err)
	}
	const zone = "gslb.bank.example"
	if diff := cmp.Diff([]records.Record{
		{Zone: zone, Name: "ebank", TTL: 3600, Type: "TXT", Value: "007"},
		{Zone: zone, Name: "ebank", TTL: 3600, Type: "CAA", Value: "0 issue ca.example"},
		{Zone: zone, Name: "_acme-challenge.app", TTL: 300, Type: "CNAME", Value: "ebank"},
	}, cfg.DNS.Records()); diff != "" {
		t.Error(diff)
	}
}

func TestStaticRecordErrors(t *testing.T) {
	for entries, message := range map[string]string{
		`{name: x}`: "needs txt, cname",
		`{name: x, txt: [a]}, {name: X, txt: [b]}`:            "put all its records there",
		`{name: x, txt: [a, a]}`:                              "listed twice",
		`{name: x, txt: [a], cname: ebank}`:                   "an alias cannot have other records",
		`{name: ebank, cname: a.example.}`:                    "an alias cannot have other records",
		`{name: "@", cname: a.example.}`:                      "an alias cannot have other records",
		`{name: x, cname: x}`:                                 "alias of itself",
		`{name: x, cname: acme.bank.example}`:                 "written with a final dot",
		`{name: x, cname: 网银.example.}`:                       "Punycode",
		`{name: x, mx: [mail.example.]}`:                      "a preference and a host",
		`{name: _health, txt: [ok]}`:                          "answers this name itself",
		`{name: "a.*", txt: [a]}`:                             "whole first label",
		`{name: "*x", txt: [a]}`:                              "whole first label",
		`{name: x.example., txt: [a]}`:                        "outside the zone",
		`{name: x, txt: [` + strings.Repeat("a", 1501) + `]}`: "the limit is 1500",
	} {
		_, err := parseRecords(entries)
		var errs Errors
		single := errors.As(err, &errs) && len(errs) == 1
		if !single || !strings.HasPrefix(err.Error(), "rhid.yaml:17:") || !strings.Contains(err.Error(), message) {
			t.Errorf("%.60s: got %v, want one error in line 17 with %q", entries, err, message)
		}
	}
}

func TestAnswerLimitCountsEachFamily(t *testing.T) {
	for count, accepted := range map[int]bool{62: true, 63: false} { // the example has two A answers
		more := ""
		for i := range count {
			const answer = "\n            - {address: '%s%d', site: beijing}"
			more += fmt.Sprintf(answer+answer, "192.0.2.", i+1, "2001:db8::", i+1)
		}
		if _, err := parseDNSExample("bj", "weight: 30}", "weight: 30}"+more); (err == nil) != accepted {
			t.Errorf("%d A and %d AAAA answers: %v", count+2, count, err)
		}
	}
}
