package daemon

import (
	"fmt"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover"
)

// requireCapability refuses a command that some node would ignore.
func (d *Daemon) requireCapability(i control.Intent) error {
	var capability, needs string
	switch {
	case d.cluster == nil:
		return nil
	case failover.NeedsGroups(i):
		capability, needs = cluster.CapabilityGroups, "groups and site targets need"
	case i.Kind == failover.KindForgetPaths:
		capability, needs = cluster.CapabilityForgetPaths, "forget-paths needs"
	default:
		return nil
	}
	view := d.cluster.View()
	if old := view.NodesLacking(capability); old != nil {
		return fmt.Errorf("%w: %s a newer rhid on %s", control.ErrRefused, needs, strings.Join(old, ", "))
	}
	return nil
}
