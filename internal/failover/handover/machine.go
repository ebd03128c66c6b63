package handover

import (
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/rank"
	"rhid/services"
)

// State is the stage of a node's route.
type State uint8

// The states.
const (
	Standby           State = iota // no route
	Active                         // elected, with the rank that the election gives
	AwaitingSuccessor              // worst rank, until the elected nodes have exported their routes
	AwaitingProof                  // worst rank, until path probes show that nothing uses the route
	Guarded                        // withdrawn without proof, and ready to announce again
	Blocked                        // worst rank, because clients were found to need the route
	Backup                         // worst rank, for clients that cannot reach the elected node
	BackupGuarded                  // a backup, withdrawn without proof and ready to announce again
	ColdStartBackup                // worst rank, to test why a VIP has never answered: a route filter, or a filter against probes
)

func (s State) String() string {
	return [...]string{
		"standby", "active", "awaiting-successor", "awaiting-proof", "guarded", "blocked", "backup", "backup-guarded", "cold-start-backup",
	}[s]
}

// Verdict returns what the node does with its route in a state.
func (s State) Verdict() services.Verdict {
	switch {
	case s == Active:
		return services.Announce
	case s == Standby, s.IsGuarded():
		return services.Withdraw
	default:
		return services.Hold
	}
}

// Published returns the name of a state in gossip and JSON.
func (s State) Published() cluster.Handover {
	return [...]cluster.Handover{
		Standby: cluster.HandoverNone, Active: cluster.HandoverNone,
		AwaitingSuccessor: cluster.HandoverAwaitingSuccessor, AwaitingProof: cluster.HandoverAwaitingProof,
		Guarded: cluster.HandoverGuarded, Blocked: cluster.HandoverBlocked,
		Backup: cluster.HandoverBackup, BackupGuarded: cluster.HandoverGuarded, ColdStartBackup: cluster.HandoverColdStartBackup,
	}[s]
}

// IsGuarded reports whether the route is withdrawn, and may have to return.
func (s State) IsGuarded() bool { return s == Guarded || s == BackupGuarded }

// IsBackup reports whether the route began as a backup, not as the active one.
func (s State) IsBackup() bool { return s == Backup || s == BackupGuarded || s == ColdStartBackup }

// Machine is the handover's state machine for one service: the current state, and what the node remembers in that state. The zero value is
// Standby. Entering Standby or Active forgets everything.
type Machine struct {
	State     State
	Since     time.Time // when the state began; zero in Standby and Active
	DemotedAt time.Time // since when the route has the worst rank
	cause     string    // why the node is in this state, as text for an operator

	// What the node has observed, and when.
	provenAt          time.Time    // since when path probes show that no traffic uses the route
	successors        Fingerprint  // the successors at the last evaluation
	successorsSince   time.Time    // since when the field successors has been unchanged
	backupNeededSince time.Time    // since when this standby has had a reason to announce a backup route
	routeLostAt       time.Time    // when this node began a backup route, unless the VIP's probes had never been answered
	backupVIP         netip.Prefix // the VIP whose loss started the backup route

	// What the node has concluded.
	neededWith Fingerprint // the successors' routes at the time when clients were last found to need this node's route
	// When clients were last found to need the route, or the successors' routes last changed. An operator's command starts another guarded
	// withdrawal only if the command is later than this.
	testedAt     time.Time
	againstStale bool // the backup route must beat a stale route

	// What a guarded withdrawal watches.
	guardedVIPs []netip.Prefix
	dependents  []string // the peers whose path probes reached this node before the withdrawal

	peerWasGuarded   bool      // A peer has been in a guarded withdrawal during this handover.
	peerGuardEndedAt time.Time // when the last of those ended; zero while one goes on
}

// GuardedVIPs counts the VIPs that a guarded withdrawal watches.
func (m *Machine) GuardedVIPs() int { return len(m.guardedVIPs) }

// Action is what the node does with its route, and why.
type Action struct {
	Verdict  services.Verdict
	Rank     rank.Reason
	Reason   services.Reason
	Degraded bool // the route is announced although the service is down
	Draining bool // the route is marked with GRACEFUL_SHUTDOWN
	Outranks int  // how many routes of the worst rank a backup route must beat
}
