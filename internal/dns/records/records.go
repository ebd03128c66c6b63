// Package records parses the static records of a zone, which are the same for all clients.
package records

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/miekg/dns"

	"rhid/internal/dns/policy"
)

// maxCharacterString is the longest string of a TXT record (RFC 1035, 3.3).
const maxCharacterString = 255

var caaValue = regexp.MustCompile(`^(\d+)\s+([A-Za-z0-9]{1,15})\s+(?:"([^"]*)"|([^"\s]+))$`)

// Record is one static record.
type Record struct {
	Zone  string `json:"zone"`
	Name  string `json:"name"` // see policy.FQDN
	TTL   uint32 `json:"ttl"`  // seconds
	Type  string `json:"type"` // TXT, CNAME, CAA, MX or SRV
	Value string `json:"value"`
}

// Target returns the domain name that a CNAME, MX or SRV record points to, as it is written, or "".
func (r Record) Target() string {
	fields := strings.Fields(r.Value)
	if r.Type == "TXT" || r.Type == "CAA" || len(fields) == 0 {
		return ""
	}
	return fields[len(fields)-1]
}

// Parse returns the resource record. A TXT value is plain text of any length; the others are written as in a zone file.
func (r Record) Parse() (dns.RR, error) {
	header := dns.RR_Header{Name: policy.FQDN(r.Name, r.Zone), Rrtype: dns.StringToType[r.Type], Class: dns.ClassINET, Ttl: r.TTL}
	switch header.Rrtype {
	case dns.TypeTXT:
		return &dns.TXT{Hdr: header, Txt: splitText(r.Value)}, nil
	case dns.TypeCAA:
		return parseCAA(header, r.Value)
	case dns.TypeCNAME:
		_, target, err := r.numbersAndTarget(0, `one name, such as "acme.bank.example."`)
		return &dns.CNAME{Hdr: header, Target: target}, err
	case dns.TypeMX:
		n, target, err := r.numbersAndTarget(1, `a preference and a host, such as "10 mail.bank.example."`)
		return &dns.MX{Hdr: header, Preference: n[0], Mx: target}, err
	case dns.TypeSRV:
		n, target, err := r.numbersAndTarget(3, `a priority, a weight, a port and a host, such as "0 5 443 ebank"`)
		return &dns.SRV{Hdr: header, Priority: n[0], Weight: n[1], Port: n[2], Target: target}, err
	default:
		return nil, fmt.Errorf("records of type %q are not supported", r.Type)
	}
}

func (r Record) numbersAndTarget(count int, form string) (numbers [3]uint16, target string, err error) {
	fields := strings.Fields(r.Value)
	if len(fields) != count+1 {
		return numbers, "", fmt.Errorf("%q must be %s", r.Value, form)
	}
	for i, field := range fields[:count] {
		n, err := strconv.ParseUint(field, 10, 16)
		if err != nil {
			return numbers, "", fmt.Errorf("%q is not a number from 0 to 65535; write %s", field, form)
		}
		numbers[i] = uint16(n)
	}
	target = policy.FQDN(r.Target(), r.Zone)
	if _, valid := dns.IsDomainName(target); !valid || strings.Contains(target, `\`) {
		return numbers, "", fmt.Errorf("%q is not a domain name", r.Target())
	}
	return numbers, target, nil
}

func parseCAA(header dns.RR_Header, value string) (dns.RR, error) {
	match := caaValue.FindStringSubmatch(strings.TrimSpace(value))
	if match == nil {
		return nil, fmt.Errorf(`%q must be flags, a tag and a value, such as 0 issue "ca.example"`, value)
	}
	flags, err := strconv.ParseUint(match[1], 10, 8)
	if err != nil {
		return nil, errors.New("the flags must be 0 to 255; usually they are 0")
	}
	return &dns.CAA{Hdr: header, Flag: uint8(flags), Tag: strings.ToLower(match[2]), Value: escape(match[3] + match[4])}, nil
}

func splitText(text string) (parts []string) {
	for part := range slices.Chunk([]byte(text), maxCharacterString) {
		parts = append(parts, escape(string(part)))
	}
	if parts == nil {
		return []string{""}
	}
	return parts
}

// escape keeps the library from reading a backslash as the start of an escape sequence.
func escape(text string) string { return strings.ReplaceAll(text, `\`, `\\`) }
