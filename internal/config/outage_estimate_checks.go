package config

import (
	"fmt"
	"time"

	"rhid/checks"
	"rhid/services"
)

// This file estimates how long health checks, and the proxy behind them, take to notice a failure.

// How long HAProxy takes at most to mark a server down. Its statistics do not show its timers, so the estimates assume them.
const (
	// With the timers that rhid init writes: inter 1s, fastinter 140ms, fall 4 and timeout connect 600ms. The fault
	// begins just after a check has passed.
	tunedRefusalTime = 1450 * time.Millisecond
	tunedSilenceTime = 3850 * time.Millisecond
	// With HAProxy's defaults: inter 2s and fall 3.
	defaultRefusalTime = 6 * time.Second
	defaultSilenceTime = 12 * time.Second
)

// ServerSpread is how long an active node with watch_servers waits, after its servers have failed, for the other nodes to notice.
const ServerSpread = 650 * time.Millisecond

// failureTime returns how long an active check takes at most to go down, if its probes time out, and the rule that decides.
func failureTime(check *Check) (longest time.Duration, rule string) {
	t := &check.Timing
	failures := t.Fall
	if check.Window != nil {
		failures = check.Window.Fail
	}
	longest = t.Interval + time.Duration(failures-1)*t.FastInterval + t.Jitter + t.Timeout
	return longest, fmt.Sprintf("%d failures %s apart", failures, t.FastInterval)
}

// failedCheckOutage estimates the outage after a failed health check. It assumes that the slowest active check is
// the one to notice.
func (c *Config) failedCheckOutage(s *Service) services.Outage {
	slowest := time.Duration(0)
	by := "its passive checks, once they have seen enough traffic"
	for _, leaf := range c.Leaves(s) {
		took, rule := failureTime(leaf.Check)
		if kind, _ := TypeOf(leaf.Check.Type); !kind.Passive && took > slowest {
			slowest = took
			by = fmt.Sprintf("check %s, %s", leaf.Name, rule)
		}
	}
	if slowest == 0 {
		return newOutage(0, by, "add an active check: this estimate leaves out the wait for traffic")
	}
	if s.DNSOnly() {
		by += dnsCacheNote
	}
	return newOutage(slowest, by, "lower the check's interval, fast_interval, timeout or fall")
}

// MissesHang reports whether no health check of a service can notice that its proxy hangs. The weighted checks count too.
func (c *Config) MissesHang(s *Service) bool {
	misses := true
	consider := func(ref *CheckRef) {
		if check := c.CheckOfRef(ref); check != nil {
			kind, _ := TypeOf(check.Type)
			misses = misses && kind.MissesHang
		}
	}
	s.Check.each(consider)
	if s.Preference != nil {
		for name := range s.Preference.Penalties {
			ref := c.RefTo(name)
			ref.each(consider)
		}
	}
	return misses
}

// failedServersOutages estimates the outages when the last server behind HAProxy refuses connections, or goes silent.
// They are zero for a service without a haproxy check. Backup servers end the outage sooner, but rhid's file does not show them.
func (c *Config) failedServersOutages(s *Service) (refusing, silent services.Outage) {
	for _, leaf := range c.Leaves(s) {
		options, asksHAProxy := leaf.Check.Options.(interface{ WatchesServers() bool })
		if !asksHAProxy {
			continue
		}
		refusalTime := defaultRefusalTime
		silenceTime := defaultSilenceTime
		checkTime, _ := failureTime(leaf.Check)
		by := "HAProxy and then by the health check; rhid cannot read HAProxy's timers, and assumes the defaults"
		advice := "use watch_servers, with the timers that rhid init writes for HAProxy"
		if options.WatchesServers() {
			refusalTime = tunedRefusalTime
			silenceTime = tunedSilenceTime
			if leaf.Check.Window == nil {
				checkTime = checks.ConfirmedInterval
			}
			checkTime += ServerSpread
			by = "HAProxy; rhid cannot read its timers, and assumes those that rhid init writes"
			advice = ""
		}
		if s.DNSOnly() {
			by += dnsCacheNote
		}
		if outage := newOutage(silenceTime+checkTime, by, advice); outage.TotalMS > silent.TotalMS {
			silent = outage
			refusing = newOutage(refusalTime+checkTime, by, "")
			silent.Assumed = true
			refusing.Assumed = true
		}
	}
	return refusing, silent
}
