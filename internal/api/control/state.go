package control

// ServiceState is what the clients of a service experience.
type ServiceState string

// The states of a service.
const (
	StateUp         ServiceState = "up"
	StateDegraded   ServiceState = "degraded" // served, but without a standby or not everywhere
	StateDown       ServiceState = "down"
	StateUnverified ServiceState = "unverified" // nothing shows whether it is served
)

// Weakness is what a service lacks although no client is known to fail now.
type Weakness string

// The weaknesses of a service.
const (
	WeaknessNoSession       Weakness = "no-session"       // the routers forward by a route whose session has ended
	WeaknessKeepsFailing    Weakness = "keeps-failing"    // brief outages keep returning
	WeaknessAddressLeftOut  Weakness = "address-left-out" // DNS leaves out an unreachable address
	WeaknessFewActive       Weakness = "few-active"       // fewer nodes are active than should be
	WeaknessNoStandby       Weakness = "no-standby"
	WeaknessStandbysBlocked Weakness = "standbys-blocked"
	WeaknessBackupRoute     Weakness = "backup-route"
	WeaknessNoActiveServers Weakness = "no-active-servers" // every node has only backup servers left
)

// Role is a node's part in a service.
type Role string

// The roles of a node.
const (
	RoleActive      Role = "active"
	RoleStandby     Role = "standby"
	RoleHandingOver Role = "handing over"
	RoleHeldDown    Role = "held down" // the node can serve, but is elected only if no standby can
	RoleDrained     Role = "drained"   // the node is drained, stopped or under maintenance
	RoleFailed      Role = "failed"
)
