package journal

import "rhid/internal/api/control"

// Explain puts a period's cause into words. The first sign of an outage follows where it adds something, such as the port or a health
// check's answer. The first sign of a lost node, site or router would only mislead: it names whichever node was missed first.
func (p Period) Explain() string {
	blame := p.Blame.Describe()
	switch cause := p.Blame.Cause; {
	case blame == "":
		return p.Cause
	case p.Cause == "", cause == control.OutageOfNode, cause == control.OutageOfSite, cause == control.OutageOfRouters:
		return blame
	}
	return blame + ": " + p.Cause
}
