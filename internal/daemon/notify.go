package daemon

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
	"rhid/internal/audit/notify"
	"rhid/internal/config/model"
)

// notifier sends state changes to systemd (sd_notify(3)). Without systemd it does nothing.
type notifier struct {
	log      *slog.Logger
	off      bool // in simulations, where the daemon is not the systemd service
	watchdog bool
	progress uint64
}

func newNotifier(log *slog.Logger, own bool) *notifier {
	d, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("the watchdog setting of systemd is not usable", "error", err)
	}
	return &notifier{log: log, off: !own, watchdog: err == nil && d > 0}
}

func (n *notifier) send(state string) {
	if n.off {
		return
	}
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("systemd was not notified", "state", state, "error", err)
	}
}

func (n *notifier) ready()    { n.send(daemon.SdNotifyReady) }
func (n *notifier) stopping() { n.send(daemon.SdNotifyStopping) }

// reloading carries the monotonic time that an operator's own unit with Type=notify-reload needs.
func (n *notifier) reloading() {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		n.log.Warn("reading the monotonic clock", "error", err)
		return
	}
	n.send(fmt.Sprintf("%s\nMONOTONIC_USEC=%d", daemon.SdNotifyReloading, time.Duration(ts.Nano()).Microseconds()))
}

// alive feeds the watchdog only while the health checks make progress too: a running loop with hung checks is not
// healthy.
func (n *notifier) alive(progress uint64) {
	if n.watchdog && progress != n.progress {
		n.progress = progress
		n.send(daemon.SdNotifyWatchdog)
	}
}

type notices struct {
	model    chan *model.Model // the latest applied model
	exchange alarmExchange

	mu  sync.Mutex
	all []*notify.Notifier
}

func (n *notices) alarms() []control.Alarm {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []control.Alarm
	for _, one := range n.all {
		out = append(out, one.Alarms()...)
	}
	return out
}

func (n *notices) adopt(m *model.Model) {
	select {
	case <-n.model:
	default:
	}
	n.model <- m
}

// pulse reports whether the daemon is alive. alive must not be called concurrently.
type pulse struct {
	moved func() bool // reports progress since its previous call; see Daemon.alive
	last  time.Time   // the last progress; zero before the first
	over  atomic.Bool
}

// stallAfter is the pause after which peers may have taken over.
const stallAfter = 2 * time.Second

// end marks a clean exit of the event loop. The teardown that follows is bounded in time, and counts as alive.
func (p *pulse) end() { p.over.Store(true) }

// alive reports whether there was progress within stallAfter. It is false before the first progress, when nothing has
// been decided yet.
func (p *pulse) alive() bool {
	if p.over.Load() {
		return true
	}
	now := time.Now()
	if p.moved() {
		p.last = now
	}
	return !p.last.IsZero() && now.Sub(p.last) < stallAfter
}
