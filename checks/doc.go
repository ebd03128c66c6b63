// Package checks runs health checks of servers and links. It runs probers on a fixed schedule, applies
// rise and fall, and combines the results of a server pool into one state. It knows nothing of VIPs or
// routes.
//
// # Guarantees
//
// Checks are isolated from each other. Each probe has its own goroutine and timeout; the scheduler starts
// probes and never waits for one. A probe that outlives its timeout counts as failed at once. Its check
// starts no second probe until the first has ended, and each slot missed meanwhile is another failure. A
// panic in a prober is a failed result.
//
// A check runs at fixed times. Its phase is derived from its ID and its slots are whole intervals apart,
// so the checks of a host stay spread over the interval. Missed slots are skipped. While the state is
// unknown, or recent results contradict it, fast_interval replaces interval.
//
// The checks of one HAProxy are an exception to both. They have the same phase, and those that start together
// share one reading. If it fails or takes half of their timeout, each of them sends its own request.
//
// A state changes only after Rise or Fall consecutive results. Each change is an Event, and a slow reader
// still gets the latest one (Runner.Events). A new check is Unknown until its first change. A reload never
// changes a state by itself, even if the check's settings changed.
//
// A probe may name a process (Result.PID). When that exits, the check is probed at once. If the probe fails, the
// Event says Exited, while the state still follows Fall.
//
// A proxy that leaves its clients waiting is down without waiting for Fall (Result.Stalled). One that takes them
// keeps its state while its statistics are lost (Result.LostView). Target.Clients shows which is the case.
//
// A stall of the process is not a failure of the target: when the scheduler wakes far too late, it
// discards the failures of probes in flight and repeats them at once. It does so at most three times in a
// row for one check, so that an overloaded host still detects failures. A probe that passes after it has been counted as a timeout
// ends the series of failures, if the check is still up.
//
// # Results
//
// Result.Cause is one of a few documented codes, for alarms. Result.Detail is one sentence, without the
// target's name, which the caller prepends. CauseInternal means that the probing host is at fault, not the
// target: it has no file descriptor left, or may not send ICMP. If it lacks the resources to probe at all
// (descriptors, memory, ports), the result is Blind and is not counted: the check keeps its state and
// reports the condition. So is a failure during a reload of the host's firewall (RunnerOptions.FirewallReloading).
//
// # Check types
//
// Package probe has the types that probe over the network, and package host those that inspect this host.
// Each type has its own file, an Options struct that creates a Prober, and an entry in Types.
// Type.NewProber implements what all types share: it validates options and target, probes every address of
// a name, inverts results and looks for the maintenance file.
//
// # Passive checks
//
// A passive type generates no traffic. Its probes count the outcomes of other programs' traffic since the
// previous probe (Result.Counts), and the rate rule evaluates them. haproxy-rate reads counters; tcp-diag
// and capture monitor connections between probes. A report check has no probes: Runner.Feed receives the
// results that applications report to the daemon.
package checks
