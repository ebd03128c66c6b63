package rollout

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"rhid/internal/config"
)

// usualWebPort is the port of the manual's examples. It applies while the configuration has no listener yet.
const usualWebPort = "9152"

// monitorTargets returns the list of nodes for Prometheus. It has their addresses, because a name may lead to a management link, where
// rhid does not listen.
func monitorTargets(cfg *config.Config) string {
	var port string
	if cfg.Web != nil {
		_, port, _ = net.SplitHostPort(cfg.Web.Listen) //nolint:errcheck // the configuration is valid
	}
	port = cmp.Or(port, usualWebPort)
	var list strings.Builder
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		fmt.Fprintf(&list, "- {labels: {instance: %q}, targets: [%q]}\n", n.Name+":"+port, net.JoinHostPort(n.Address.String(), port))
	}
	return list.String()
}

// updateMonitor replaces Prometheus's list of nodes, but only with a whole one that Prometheus can read.
func (p *Push) updateMonitor(ctx context.Context) error {
	list := monitorTargets(p.cfg)
	script := fmt.Sprintf("cat >rhid-nodes.new && test $(wc -c <rhid-nodes.new) = %d && chmod 644 rhid-nodes.new && "+
		"mv rhid-nodes.new rhid-nodes.yml", len(list))
	return p.SSH.runIn(ctx, p.monitor, "/etc/prometheus", script, list)
}
