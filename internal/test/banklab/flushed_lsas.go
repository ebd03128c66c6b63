package banklab

import (
	"fmt"
	"time"
)

// This file is about a fault of FRR that no node can see. Each FRR keeps a flushed LSA for up to a minute, by a timer of its own.
// A host that has forgotten the LSA starts its sequence numbers again, and a router that still has it rejects the new one.

// RejectedLSAWait is the manual's longest wait for a route that a router has rejected: two retransmissions of up to 10 s.
const RejectedLSAWait = 20 * time.Second

// FlushTimer is the default duration of FRR's timer for flushed LSAs.
const FlushTimer = time.Minute

// ForgetFlushedLSAs has FRR's timer for flushed LSAs expire now on these machines.
func (n *Network) ForgetFlushedLSAs(machines ...string) {
	n.tb.Helper()
	n.RestartFlushTimer(0, machines...)
	n.RestartFlushTimer(FlushTimer, machines...)
}

// RestartFlushTimer restarts FRR's timer for flushed LSAs on these machines. The timer keeps the new duration.
func (n *Network) RestartFlushTimer(duration time.Duration, machines ...string) {
	n.tb.Helper()
	for _, name := range machines {
		n.Node(name).Must("vtysh", "-c", "configure", "-c", "router ospf", "-c", fmt.Sprintf("ospf maxage-delay %d", duration/time.Second))
	}
}
