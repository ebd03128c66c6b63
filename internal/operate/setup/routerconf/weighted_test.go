package routerconf

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/config"
)

func TestWeightedMultipathOnRequestOrForARamp(t *testing.T) {
	cfg := anycastConfig(t, "asn: 65001, address: 10.1.0.1, families: [ipv4]")
	for vendor, line := range map[string]string{
		FRR: "\n  maximum-paths 2\n", Cisco: "\n  bgp dmzlink-bw\n", Huawei: "\n  load-balancing ucmp\n",
		H3C: "by link bandwidth", BIRD: "by link bandwidth", NXOS: "by link bandwidth", Junos: "by link bandwidth", EOS: "\n ucmp mode 1\n",
	} {
		for _, tt := range []struct {
			flag bool
			ramp time.Duration
			want bool
		}{{false, 0, false}, {true, 0, true}, {false, time.Minute, true}} {
			cfg.Services[0].Failback.Ramp = tt.ramp
			text, err := Write(cfg, Options{For: vendor, Via: config.ViaBGP, RouterWide: true, Weighted: tt.flag})
			if err != nil || strings.Contains(text, line) != tt.want {
				t.Errorf("%s %+v: %v\n%s", vendor, tt, err, text)
			}
		}
	}
}
