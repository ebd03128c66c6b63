package model

import (
	"fmt"
	"strings"
	"testing"

	"rhid/internal/config"
)

func TestBandwidthKeepsItsRatioWithin32Bits(t *testing.T) {
	for configured, want := range map[[2]uint32][2]uint32{
		{34359, 1000}:   {34359, 1000},
		{40000, 10000}:  {20000, 5000},
		{25000, 100000}: {8333, 33333},
		{4000000, 1}:    {34188, 1},
		{40000, 0}:      {20000, 0},
	} {
		text := strings.NewReplacer("link_bandwidth: 10000", fmt.Sprint("link_bandwidth: ", configured[0]),
			"lb-1: 25000", fmt.Sprint("lb-2: ", configured[1])).Replace(attributesConfig)
		cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		for i, node := range []string{"lb-1", "lb-2"} {
			m, err := New(cfg, node, Extra{})
			if err != nil {
				t.Fatal(err)
			}
			if got := m.Services[1].Wanted(RouteAction{})[0].Attrs.Bandwidth; got != want[i] {
				t.Errorf("of %v, %s announces %d, want %d", configured, node, got, want[i])
			}
		}
	}
}
