package haproxy

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

const serversState = `1
# be_id be_name srv_id srv_name srv_addr srv_port
2 atm 1 v4 10.9.1.1 9000
2 atm 2 v6 fd00::1 9000
2 atm 3 same-port 10.9.1.2 0
2 atm 4 slot - 9000
`

func TestHAProxyAddresses(t *testing.T) {
	want := map[[2]string]string{{"atm", "v4"}: "10.9.1.1:9000", {"atm", "v6"}: "[fd00::1]:9000", {"atm", "same-port"}: "10.9.1.2"}
	if diff := cmp.Diff(want, parseAddresses([]byte(serversState))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func FuzzHAProxyAddresses(f *testing.F) {
	f.Add([]byte(serversState))
	f.Fuzz(func(t *testing.T, answer []byte) {
		for server, address := range parseAddresses(answer) {
			if address == "" {
				t.Errorf("%q has an empty address", server)
			}
		}
	})
}

const namesState = `1
# be_name srv_name srv_admin_state srv_check_status srv_fqdn srvrecord
atm lost 32 6 one.example -
atm retired 33 6 two.example -
atm slot 32 1 - _atm._tcp.example
`

func TestHAProxyNames(t *testing.T) {
	want := map[string]serverDetails{
		"lost":    {name: "one.example", wasChecked: true},
		"retired": {name: "two.example", wasChecked: true, isRetired: true},
		"slot":    {name: "_atm._tcp.example"},
	}
	if diff := cmp.Diff(want, parseServerDetails([]byte(namesState)), cmp.AllowUnexported(serverDetails{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func FuzzHAProxyNames(f *testing.F) {
	f.Add([]byte(namesState))
	f.Fuzz(func(t *testing.T, answer []byte) {
		if details, found := parseServerDetails(answer)[""]; found {
			t.Errorf("a server without a name: %+v", details)
		}
	})
}
