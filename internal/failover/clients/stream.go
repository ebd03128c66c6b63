package clients

import (
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

// This file records how regularly the clients of a port have succeeded, and notices when failures take the place of those successes.
// Unwanted senders, such as scanners, fail all the time, so only a rise in the failures counts.
//
// Capability: probe filter.

const (
	// steadyReports is how many reports must contain new connections before the port's clients count as a steady stream.
	steadyReports = 8
	// pauseFactor says when a steady stream of new connections has ended: after a pause of this many times the stream's longest gap.
	pauseFactor = 3
	// minFailures is the least number of additional failed handshakes that counts as a rise in the failures. It is 2, because a single failure
	// may be a lost packet.
	minFailures = 2
	// maxWeight is the highest number of handshakes that one report counts for, so that a scanner's burst cannot hide a rise in the failures.
	maxWeight = 4
	// quietPause is how long quiet terminals may take to send again, and so to notice a failover.
	quietPause = 40 * time.Second
	// workingMemory is for how long the reports count a connection as working after its last packet.
	workingMemory = 2 * time.Second
)

// streams records how regularly a port has been working. It follows two streams of successes: new connections that complete, and
// established connections that carry data.
type streams struct {
	total tally
	// These are two earlier copies of total, from which the usual rates of successes and failures are computed. Every timing.ClientSilence
	// (20 s), newer replaces older. So, except early in a watch, older is at least that old.
	older, newer tally

	completions []time.Time // The times of the latest completed handshakes, at most steadyReports of them.

	// At least busyClients connections have been working without a pause between these times.
	busySince, busyUntil time.Time

	newConnections success
	oldConnections success
}

// tally counts a port's handshakes from the start of the watch until a time.
type tally struct {
	at        time.Time
	completed int
	failed    int
}

// success describes the last time that a new connection completed, or that an established connection carried data.
type success struct {
	total, older tally         // streams.total and streams.older at the time of this success
	pause        time.Duration // After this long without a success, the stream has ended. It is zero if the successes are not steady.
	stopped      bool          // The stream has ended, and failures have taken its place.
}

// record adds a report. The argument failed is the number of handshakes that may have failed because of this host.
func (s *streams) record(r clientwatch.PortReport, failed int, now time.Time, lossTime time.Duration) {
	if s.total.at.IsZero() {
		s.older.at = now
		s.newer.at = now
	}
	s.total.at = now
	s.total.completed += min(r.Completed, maxWeight)
	s.total.failed += min(failed, maxWeight)
	if now.Sub(s.newer.at) >= timing.ClientSilence {
		s.older = s.newer
		s.newer = s.total
	}
	if r.Completed > 0 {
		s.completions = append(s.completions[max(0, len(s.completions)+1-steadyReports):], now)
		s.newConnections = success{total: s.total, older: s.older, pause: s.longestUsualPause(lossTime)}
		s.oldConnections = success{}
	}
	s.recordOldConnections(r.Working, now, lossTime)
}

// longestUsualPause returns the time without a new connection after which the stream of new connections counts as ended. It returns zero if
// the connections are too few or too rare to be a steady stream.
func (s *streams) longestUsualPause(lossTime time.Duration) time.Duration {
	var gap time.Duration
	for i := 1; i < len(s.completions); i++ {
		gap = max(gap, s.completions[i].Sub(s.completions[i-1]))
	}
	if len(s.completions) < steadyReports || gap > timing.ClientSilence {
		return 0
	}
	return max(lossTime, pauseFactor*gap)
}

func (s *streams) recordOldConnections(working int, now time.Time, lossTime time.Duration) {
	if working >= busyClients {
		if now.Sub(s.busyUntil) > timing.ClientFailure {
			s.busySince = now
		}
		s.busyUntil = now
	}
	mayBeNew := len(s.completions) > 0 && now.Sub(s.completions[len(s.completions)-1]) < timing.ClientRetry
	if working == 0 || mayBeNew {
		return
	}
	pause := quietPause
	if s.wereBusy(now) {
		pause = lossTime
	}
	s.oldConnections = success{total: s.total, older: s.older, pause: pause}
}

// wereBusy reports whether several connections had carried data without a pause for timing.ClientRetry (5 s), until shortly before the
// given time.
func (s *streams) wereBusy(at time.Time) bool {
	return s.busyUntil.Sub(s.busySince) >= timing.ClientRetry && at.Sub(s.busyUntil) < workingMemory
}

// haveStopped reports whether a port's steady successes, of new or of established connections, have stopped, and failures have taken their
// place. The failures began at firstFailure, and hasConnections says whether a move would reset any connection.
func (s *streams) haveStopped(firstFailure time.Time, hasConnections bool) bool {
	for _, last := range []*success{&s.newConnections, &s.oldConnections} {
		silence := s.total.at.Sub(last.total.at)
		justEnded := last.pause > 0 && silence >= last.pause && silence <= last.pause+timing.ClientSilence
		failedAtOnce := !firstFailure.After(last.total.at.Add(last.pause))
		if justEnded && failedAtOnce && last.haveFailuresRisen(s.total, hasConnections) {
			last.stopped = true
		}
	}
	return s.newConnections.stopped || s.oldConnections.stopped
}

// haveFailuresRisen reports whether handshakes have failed more than twice as often since this success as before it. Early in a watch, the
// usual rate of failures from unwanted senders, such as scanners, is not known yet. The failures must then also number at least half of the
// successes that the stream would have had in that time.
func (last *success) haveFailuresRisen(total tally, hasConnections bool) bool {
	before := max(last.total.at.Sub(last.older.at), timing.ClientFailure)
	// Scanners send in bursts. So if the last success was only moments ago, the failures since then are compared with the usual failures of a
	// longer period.
	compared := max(total.at.Sub(last.total.at), min(before, timing.ClientSilence/2))
	scale := compared.Seconds() / before.Seconds()

	failed := float64(total.failed - last.total.failed)
	usuallyFailed := scale * float64(last.total.failed-last.older.failed)
	usuallyCompleted := float64(last.total.completed-last.older.completed) * total.at.Sub(last.total.at).Seconds() / before.Seconds()
	knowsStrangers := before >= timing.ClientSilence
	convincing := knowsStrangers || !hasConnections || 2*failed >= usuallyCompleted
	return convincing && failed >= 2*usuallyFailed+minFailures
}
