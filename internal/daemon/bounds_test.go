package daemon

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
)

// `config check` must enforce the gossip limit on services. Otherwise peers would reject the node's state only at run time.
func TestConfigCheckEnforcesGossipServiceLimit(t *testing.T) {
	text := func(n int) string {
		var out strings.Builder
		out.WriteString("cluster: {insecure: true}\nbgp: {asn: 65010}\n" +
			"sites: [{name: x, routers: [{address: 10.0.0.9, asn: 65000, families: [ipv4]}]}]\n" +
			"nodes: [{name: a, site: x, address: 10.0.0.1}, {name: b, site: x, address: 10.0.0.2}]\n" +
			"checks: {c: {type: tcp, address: \"10.0.0.3:80\"}}\nservices:\n")
		for i := range n {
			fmt.Fprintf(&out, "  - {name: s%d, vips: [10.%d.%d.%d/32], check: c}\n", i, 100+i>>16, i>>8&255, i&255)
		}
		return out.String()
	}
	if _, err := config.Parse("rhid.yaml", []byte(text(cluster.MaxServices)), nil); err != nil {
		t.Errorf("%d services: %v", cluster.MaxServices, err)
	}
	var errs config.Errors
	_, err := config.Parse("rhid.yaml", []byte(text(cluster.MaxServices+1)), nil)
	if !errors.As(err, &errs) || !strings.Contains(errs.Error(), "the gossip limit is 4096") {
		t.Errorf("%d services: %v", cluster.MaxServices+1, err)
	}
}
