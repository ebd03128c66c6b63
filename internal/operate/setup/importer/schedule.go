package importer

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// timing is a check's schedule. A zero duration is not set.
type timing struct {
	interval, fast, timeout time.Duration
	fall, rise              int
}

// detection returns the longest time until a command that fails at once has failed often enough.
func (t timing) detection() time.Duration {
	return t.interval + time.Duration(t.fall-1)*cmp.Or(t.fast, t.interval)
}

// schedule translates the original's timing for a check that can be part of a composition.
//
// The originals pause between runs, so their timeout may be longer than the pause. In rhid it must fit
// into the interval. A shorter timeout could fail a slow but healthy service on every node, and a longer
// interval notices a failure late. Where one check cannot avoid both, the command runs as two: a quick one
// that counts the failures, and a patient one that waits for the whole timeout. Both must fail.
func (c *check) schedule(original timing) {
	t := c.fit(original)
	patient := t
	patient.interval = t.timeout
	patient.fall = max(1, int(t.detection()/max(t.timeout, time.Millisecond)))
	if t.timeout <= t.interval || patient.fall >= t.fall {
		c.scheduleAlone(original)
		return
	}
	// A run that ends at its timeout can miss the next start, so a hang takes up to twice as long to count.
	hang := (2 * max(t.detection(), patient.detection())).Round(time.Second)
	c.at.notef("runs as two checks, with timeouts of %s and %s, and is down when both are; a command that hangs counts as down within %s",
		duration(t.interval), duration(t.timeout), duration(hang))
	t.timeout = t.interval
	c.patient = &patient
	c.fields.setTiming(t)
}

// tolerateMissingProcess makes a process check wait for its failures to add up, if the files ask for more than one.
// rhid would otherwise fail over as soon as the process exits, also in a restart that the original was told to sit out.
// HAProxy is the exception, because its clients have lost their connections by then.
func (c *check) tolerateMissingProcess(statedFall int) {
	if statedFall > 1 && c.fields.get("type") == "process" && !c.watchesHAProxy() {
		c.fields.set("watch_exit", "false")
	}
}

// scheduleAlone translates the original's timing to a single check. If the timeout is longer than the interval,
// the interval is raised to match.
func (c *check) scheduleAlone(original timing) {
	t := c.fit(original)
	if t.timeout > t.interval {
		c.at.notef("runs every %s, not every %s: the interval must be longer than the timeout", duration(t.timeout), duration(t.interval))
		t.interval = t.timeout
	}
	c.fields.setTiming(t)
}

// fit adapts the original's timing to the check. It applies the command's own timeout. If the fast interval is shorter
// than the timeout, it raises the fast interval and lowers the interval, at most until both are equal, so that a
// failure is noticed as soon as before.
func (c *check) fit(t timing) timing {
	if c.timeout > 0 && (t.timeout == 0 || c.timeout < t.timeout) {
		t.timeout = c.timeout
	}
	if c.fields.get("address") == "" && c.fields.get("type") != "exec" { // such a check asks the kernel, and never waits
		t.timeout = 0
	}
	if t.fast > 0 && t.fast < min(t.timeout, t.interval) {
		detection := t.detection()
		even := (detection / time.Duration(t.fall)).Truncate(10 * time.Millisecond)
		if t.timeout < even {
			t.fast = t.timeout
			t.interval = detection - time.Duration(t.fall-1)*t.fast
		} else {
			t.fast = even
			t.interval = even
		}
	}
	if t.fast >= t.interval {
		t.fast = 0
	}
	return t
}

// setTiming writes a schedule. A timeout that equals the interval is shortened, so that a run ends before the next begins.
func (fs *fields) setTiming(t timing) {
	const margin = 10 * time.Millisecond
	fs.set("interval", duration(t.interval))
	if t.fast > 0 {
		fs.set("fast_interval", duration(t.fast))
	}
	if t.timeout == cmp.Or(t.fast, t.interval) {
		t.timeout = max(t.timeout-margin, t.timeout/2)
	}
	if t.timeout > 0 {
		fs.set("timeout", duration(t.timeout))
	}
	fs.set("fall", strconv.Itoa(t.fall))
	fs.set("rise", strconv.Itoa(t.rise))
}

// patientCheck returns the second check of a command that runs as two. For any other check it returns a copy.
func (c *check) patientCheck() *check {
	second := &check{at: c.at, name: c.name + "-patient", fields: slices.Clone(c.fields)}
	if c.patient != nil {
		second.fields.setTiming(*c.patient)
	}
	return second
}
