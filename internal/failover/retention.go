package failover

import "rhid/internal/failover/retention"

// ForwardingSkips returns the exceptions that belong to the last Effects.Chains. Unlike the chains, they are not stored.
func (e *Engine) ForwardingSkips() retention.Skips { return e.forwarding.Skips() }
