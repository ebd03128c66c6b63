package probe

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
	if diff := cmp.Diff(want, parseHAProxyAddresses([]byte(serversState))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func FuzzHAProxyAddresses(f *testing.F) {
	f.Add([]byte(serversState))
	f.Fuzz(func(t *testing.T, answer []byte) {
		for server, address := range parseHAProxyAddresses(answer) {
			if address == "" {
				t.Errorf("%q has an empty address", server)
			}
		}
	})
}
