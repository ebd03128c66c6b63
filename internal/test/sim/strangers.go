package sim

import (
	"time"

	"rhid/internal/observe/clientwatch"
)

// Stranger is a kind of sender outside the allow list that stops the service probes. It is no client, so the oracle
// ignores what becomes of it. Strangers are at the WAN router, and try each TCP port of every VIP.
type Stranger string

// The strangers.
const (
	Monitor  Stranger = "monitor"  // connects every 10 s, and repeats an unanswered SYN after 1, 3 and 7 s
	Scanners Stranger = "scanners" // send a SYN every 0.7 s, and a burst of 50 every 45 s
)

// SetStranger starts or stops a kind of stranger. That is no fault.
func (w *World) SetStranger(kind Stranger, on bool) {
	w.Locked(func() {
		if w.strangers == nil {
			w.strangers = map[Stranger]time.Time{}
		}
		delete(w.strangers, kind)
		if on {
			w.strangers[kind] = w.Now()
		}
	})
}

// sends returns how many SYNs a stranger sends to a port in the sample at an age, and whether they are retransmissions.
func (s Stranger) sends(age time.Duration) (count int, repeated bool) {
	age = age.Truncate(sampleInterval)
	phase := age % (10 * time.Second)
	switch {
	case s == Monitor && phase == 0:
		return 1, false
	case s == Monitor && (phase == time.Second || phase == 3*time.Second || phase == 7*time.Second):
		return 1, true
	case s == Scanners && age%(45*time.Second) == 0:
		return 50, false
	case s == Scanners && age%(700*time.Millisecond) == 0:
		return 1, false
	default:
		return 0, false
	}
}

// captureStrangers notes the strangers' SYNs at the host that they get to.
func (v *VIP) captureStrangers(now time.Time) {
	for _, kind := range []Stranger{Monitor, Scanners} {
		since, on := v.w.strangers[kind]
		if !on {
			continue
		}
		count, repeated := kind.sends(now.Sub(since))
		if count == 0 {
			continue
		}
		last := v.w.paths[len(v.w.paths)-1]
		h := v.arrival(last.branch, last.flow)
		if h == nil || !v.captures[h.index].on || h.BlackHoles.has(RouterDropsServiceProbes) {
			continue
		}
		for _, port := range v.w.clientPorts() {
			if !v.w.isUDP(port) && h.BlackHoles.arrives(port) {
				v.captureStrangerAt(h, attempt{knownAt: now, port: port, repeated: repeated}, count)
			}
		}
	}
}

func (v *VIP) captureStrangerAt(h *Host, a attempt, count int) {
	holes := v.blackHolesAt(h)
	switch {
	case !holes.admit(a.port, false) || holes.has(HostDropsServiceProbes):
		a.knownAt = a.knownAt.Add(handshakeTimeout)
	case a.repeated: // The first SYN was answered.
		return
	default:
		a.completed = holes.listens(a.port)
		a.refused = !a.completed
	}
	seen := &v.captures[h.index]
	seen.note(a.port, clientwatch.Clients)
	for range count {
		seen.attempts = append(seen.attempts, a)
	}
}
