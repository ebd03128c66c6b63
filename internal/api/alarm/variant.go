package alarm

import "cmp"

// Cause says what the evidence shows to be wrong, where one code has several possible faults. Programs may match on it.
type Cause string

// The causes of the alarm forwarding.
const (
	CauseNotice       Cause = "notice"        // forwarding works despite the condition
	CauseOutputChain  Cause = "output-chain"  // the host's firewall drops the packets that this node forwards
	CauseReversePath  Cause = "reverse-path"  // the host's firewall drops the packets that are forwarded to this node
	CauseTunnelSilent Cause = "tunnel-silent" // a live peer does not answer through the tunnel

	CauseBoundListener Cause = "bound-listener" // a listener takes packets from one link only, and so none from the tunnel
)

// The further causes of doctor's finding about connections that a file keeps only by default. No alarm has them.
const (
	CauseNoTunnel          Cause = "no-tunnel"           // the host has refused the tunnel or its rules
	CausePeerWithoutTunnel Cause = "peer-without-tunnel" // a live peer takes no part in forwarding
)

// CauseNarrowLink is the cause of the alarm mtu if the link of one host loses large packets.
const CauseNarrowLink Cause = "narrow-link"

// The causes of an outage. The first five, and CauseFull, have the values of cluster.ClientSymptom.
const (
	CauseHostFirewall   Cause = "host-firewall"   // packets arrive and something listens, but the host drops or rejects them
	CauseNoListener     Cause = "no-listener"     // no socket listens on the port
	CauseNoReturn       Cause = "no-return"       // the host's answers leave, and the clients do not get them
	CauseUnanswered     Cause = "unanswered"      // UDP datagrams reach no socket, or get no answer
	CauseWrongSource    Cause = "wrong-source"    // a UDP server answers from another address than the VIP
	CauseNothingArrives Cause = "nothing-arrives" // neither probes nor clients arrive at the active node
	CausePortsLost      Cause = "ports-lost"      // the route works, and only the service probes of some ports are lost
	CauseChecksFail     Cause = "checks-fail"     // the health checks fail on every node
	CauseEveryFirewall  Cause = "every-firewall"  // the firewalls of the active node and of every standby drop new connections
	CauseFull           Cause = "full"            // the server accepts no more clients, and is seen not to hang
	CauseSiteLost       Cause = "site-lost"       // no node of another site responds
	CauseRouters        Cause = "routers"         // the active node's gateway forwards nothing, or OSPF has no routes for its LAN
	CauseFlapping       Cause = "flapping"        // brief outages keep returning
)

// CauseOnBackups is the cause of degraded if the proxy has no active server left.
const CauseOnBackups Cause = "on-backups"

// CauseOneNode is the cause of server-down if the other nodes of the site reach the server.
const CauseOneNode Cause = "one-node"

// The causes of the cluster's problems. They have the values of cluster.ProblemCause.
const (
	CauseRoundTrip Cause = "round-trip" // udp-lost: the answers arrive, but too late
	CauseOtherMode Cause = "other-mode" // wrong-cluster: only one of two nodes runs in shadow mode
)

// Variant replaces a row's advice, grade and command for the alarms with one cause.
type Variant struct {
	Cause            Cause
	Grade            Grade
	Command          Command
	English, Chinese string // the advice

	EnglishTitle, ChineseTitle string // only if the row's title would point away from the cause
}

// For returns the row as it applies to an alarm with the given cause. Without a variant for that cause, which may
// come from a newer release, the row applies as it is.
func (r Row) For(cause Cause) Row {
	for _, variant := range r.Variants {
		if variant.Cause == cause {
			r.Grade = variant.Grade
			r.Command = variant.Command
			r.English.Title = cmp.Or(variant.EnglishTitle, r.English.Title)
			r.Chinese.Title = cmp.Or(variant.ChineseTitle, r.Chinese.Title)
			r.English.Advice = variant.English
			r.Chinese.Advice = variant.Chinese
		}
	}
	return r
}
