package daemon

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"
)

// systemd sends state changes to systemd (sd_notify(3)). Without systemd it does nothing.
type systemd struct {
	log      *slog.Logger
	off      bool // in simulations, where the daemon is not the systemd service
	watchdog bool
	progress uint64
}

func newSystemd(log *slog.Logger, own bool) *systemd {
	d, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("the watchdog setting of systemd is not usable", "error", err)
	}
	return &systemd{log: log, off: !own, watchdog: err == nil && d > 0}
}

func (n *systemd) send(state string) {
	if n.off {
		return
	}
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("systemd was not notified", "state", state, "error", err)
	}
}

func (n *systemd) ready()    { n.send(daemon.SdNotifyReady) }
func (n *systemd) stopping() { n.send(daemon.SdNotifyStopping) }

// reloading reports the start of a reload. The message carries the monotonic time, which a unit with
// Type=notify-reload needs.
func (n *systemd) reloading() {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		n.log.Warn("reading the monotonic clock", "error", err)
		return
	}
	n.send(fmt.Sprintf("%s\nMONOTONIC_USEC=%d", daemon.SdNotifyReloading, time.Duration(ts.Nano()).Microseconds()))
}

// alive feeds the watchdog only while the health checks make progress too: a running loop with hung checks is not
// healthy.
func (n *systemd) alive(progress uint64) {
	if n.watchdog && progress != n.progress {
		n.progress = progress
		n.send(daemon.SdNotifyWatchdog)
	}
}
