//go:build integration

package probe

import (
	"testing"

	"rhid/checks/checktest"
)

// The dns check against dnsmasq.
func TestDNSFailureModes(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		dnsmasq := checktest.StartServer(t, "udp 7301", "dnsmasq", "-k", "--conf-file=/dev/null", "--pid-file=", "--user=root", "--port=7301",
			"--listen-address=127.0.0.1", "--bind-interfaces", "--no-resolv", "--no-hosts", "--local=/bank.example/",
			"--host-record=www.bank.example,10.1.2.3,fd00::3", "--host-record=www.bank.example,10.1.2.4",
			"--mx-host=bank.example,mail.bank.example,10", "--txt-record=bank.example,v=spf1 -all",
			"--server=/slow.example/127.0.0.1#7302")
		checktest.Eventually(t, "dnsmasq listens on TCP, too", func() bool { return checktest.Listening(t, "tcp", "7301") })
		checktest.StartServer(t, "udp 7302", "socat", "-u", "UDP4-RECV:7302", "OPEN:/dev/null") // an upstream that never answers
		www := &dnsOptions{Query: "www.bank.example", Expect: []string{"10.1.2.3", "10.1.2.4"}, Match: "exact"}
		moved := &dnsOptions{Query: "www.bank.example", Expect: []string{"10.1.2.9"}}
		tcp := &dnsOptions{Query: "www.bank.example", Record: "AAAA", Expect: []string{"fd00::3"}, Transport: "tcp"}
		wantStates(t, []state{
			{"healthy", www, 7301, "ok: ...answered 10.1.2.3, 10.1.2.4..."},
			{"healthy, TCP", tcp, 7301, "ok: ...answered fd00::3..."},
			{"healthy, MX", &dnsOptions{Query: "bank.example", Record: "MX", Expect: []string{"10 mail.bank.example"}}, 7301,
				"ok: ...answered 10 mail.bank.example...."},
			{"healthy, TXT", &dnsOptions{Query: "bank.example", Record: "TXT", Expect: []string{"v=spf1 -all"}}, 7301,
				`ok: ...answered "v=spf1 -all"...`},
			{"healthy, NXDOMAIN wanted", &dnsOptions{Query: "no.bank.example", ExpectRcode: "NXDOMAIN"}, 7301,
				"ok: ...answered NXDOMAIN..."},
			{"hung process", www, while{7301, dnsmasq.Hung}, "timeout: ...no answer within 300ms..."},
			{"hung process, TCP", tcp, while{7301, dnsmasq.Hung}, "timeout: connected, but no answer within 300ms"},
			{"slow: waits for another", &dnsOptions{Query: "a.slow.example"}, 7301, "timeout: ...no answer within 300ms..."},
			{"wrong answer", moved, 7301, "answer: ...answered 10.1.2.3, 10.1.2.4, wanted 10.1.2.9..."},
			{"name is gone", &dnsOptions{Query: "old.bank.example"}, 7301, "answer: ...answered NXDOMAIN, wanted NOERROR..."},
			{"does not serve the zone", &dnsOptions{Query: "www.other.example"}, 7301, "answer: ...answered REFUSED, wanted NOERROR..."},
			{"no such record", &dnsOptions{Query: "bank.example", Record: "SRV"}, 7301, "answer: ...no record of type SRV..."},
		})
	})
}
