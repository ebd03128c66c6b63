package cluster

// Says is the former name of [NodeView.Service].
//
// Deprecated: use Service.
func (n *NodeView) Says(service string) ServiceState { return n.Service(service) }

// Out is the former name of [ServiceState.IsExported].
//
// Deprecated: use IsExported.
func (s ServiceState) Out() bool { return s.IsExported() }
