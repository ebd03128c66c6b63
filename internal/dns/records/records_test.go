package records

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
)

var examples = []struct{ kind, value, want string }{
	{"TXT", `v=spf1 -all; "a\b"`, `"v=spf1 -all; \"a\\b\""`},
	{"TXT", "", `""`},
	{"TXT", strings.Repeat("x", 254) + `\yz`, `"` + strings.Repeat("x", 254) + `\\" "yz"`},
	{"CNAME", "WWW", "www.g.test."},
	{"CNAME", "acme.other.test.", "acme.other.test."},
	{"CNAME", "a b", "must be one name"},
	{"CNAME", "a..b", "is not a domain name"},
	{"MX", "10 mail.other.test.", "10 mail.other.test."},
	{"MX", "0 .", "0 ."},
	{"MX", "mail", "must be a preference and a host"},
	{"MX", "65536 mail", "is not a number from 0 to 65535"},
	{"SRV", " 0 5\t443 @ ", "0 5 443 g.test."},
	{"SRV", "5 443 www", "must be a priority, a weight"},
	{"CAA", `0 issue "ca.test; validationmethods=dns-01"`, `0 issue "ca.test; validationmethods=dns-01"`},
	{"CAA", "128 ISSUEWILD ;", `128 issuewild ";"`},
	{"CAA", "ca.test", "must be flags, a tag and a value"},
	{"CAA", "256 issue ca.test", "must be 0 to 255"},
	{"NS", "ns", "not supported"},
}

// throughWire returns the record's data as a resolver would show it.
func throughWire(t *testing.T, record dns.RR) string {
	packet, err := (&dns.Msg{Answer: []dns.RR{record}}).Pack()
	var reply dns.Msg
	if err == nil {
		err = reply.Unpack(packet)
	}
	if err != nil {
		t.Fatalf("%v: %v", record, err)
	}
	return strings.TrimPrefix(reply.Answer[0].String(), reply.Answer[0].Header().String())
}

func TestParse(t *testing.T) {
	for _, e := range examples {
		record, err := Record{Zone: "g.test", Name: "x", Type: e.kind, Value: e.value}.Parse()
		if err != nil {
			if !strings.Contains(err.Error(), e.want) {
				t.Errorf("%s %s: %v, want %s", e.kind, e.value, err, e.want)
			}
		} else if got := throughWire(t, record); got != e.want {
			t.Errorf("%s %s: %s, want %s", e.kind, e.value, got, e.want)
		}
	}
}

func FuzzAcceptedRecordsCanBeSent(f *testing.F) {
	for _, e := range examples {
		f.Add(e.kind, e.value)
	}
	f.Fuzz(func(t *testing.T, kind, value string) {
		if record, err := (Record{Zone: "g.test", Name: "x", Type: kind, Value: value}).Parse(); err == nil && len(value) <= 500 {
			throughWire(t, record)
		}
	})
}
