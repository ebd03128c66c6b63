package daemon

import (
	"fmt"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover"
)

// requireGroupSupport refuses a command for a group or to a site that some node would ignore.
func (d *Daemon) requireGroupSupport(i control.Intent) error {
	if d.cluster == nil || !failover.NeedsGroups(i) {
		return nil
	}
	view := d.cluster.View()
	if old := view.NodesLacking(cluster.CapabilityGroups); old != nil {
		return fmt.Errorf("%w: groups and site targets need a newer rhid on %s", control.ErrRefused, strings.Join(old, ", "))
	}
	return nil
}
