package downtime

import (
	"rhid/internal/api/control"
	"rhid/internal/failover/view"
)

// This file finds the cause of an outage.
//
// Capability: reporting.

// diagnosis collects the evidence for the cause of one outage. The zero value has none.
type diagnosis struct {
	blame control.Blame
}

// observe takes the present evidence. The accountant calls it at each evaluation from the first sign of an outage until it records that.
func (d *diagnosis) observe(v *view.Service, in *Facts) {
	if in.ProxyExited {
		d.blame = control.Blame{Cause: control.OutageOfProxy, Node: v.Node.Self()}
	}
}

// result returns the best explanation so far.
func (d *diagnosis) result() control.Blame { return d.blame }
