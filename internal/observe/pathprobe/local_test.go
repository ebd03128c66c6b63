package pathprobe

import (
	"net/netip"
	"testing"
)

func TestLocalAddresses(t *testing.T) {
	local, err := openLocalAddresses(0)
	if err != nil {
		t.Fatal(err)
	}
	defer local.close()
	for _, tt := range []struct {
		address string
		want    bool
	}{{"127.0.0.1", true}, {"203.0.113.77", false}, {"2001:db8::77", false}, {"127.0.0.2", true}} {
		if got := local.contains(netip.MustParseAddr(tt.address)); got != tt.want {
			t.Errorf("contains(%s) = %t", tt.address, got)
		}
	}
}
