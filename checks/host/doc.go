// Package host has the check types that inspect this host, one file each. It changes nothing on the host.
//
// An exec check runs its command in its own process group, with a minimal environment. It kills the whole
// group with SIGKILL at the timeout, and any remaining members when the command exits. A process that
// leaves the group (setsid) survives until the service manager stops the daemon's control group, but
// blocks nothing. A command that the kernel cannot kill, because it hangs in a dead file system, keeps its
// check failed and is not started again meanwhile.
//
// A unit check queries systemd over the bus or its private socket, with a new connection for each probe.
//
// The interface and route checks query the kernel over rtnetlink, in the network namespace that they run
// in. A load check reports CPU usage from its second probe on.
//
// Backlog is no check type. It guards the checks of a TCP server on this host (watch_backlog).
//
// The tcp-diag and capture checks monitor connections between probes, and across reloads (watchProbe).
// Package tcpwatch does the monitoring, and knows nothing of checks.
package host
