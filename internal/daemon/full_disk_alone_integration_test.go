//go:build integration

package daemon

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// The journal's disk is full, 10,000 events arrive per second, a webhook hangs and syslog is unreachable. A withdrawal
// takes no longer than usual, and the lost records are counted once there is space again. RHID_RUNS withdrawals are
// timed with and without the load.
func TestFullDisk(t *testing.T) {
	srv := listen(t, "")
	addr := srv.Addr().String()
	f := newFleet(t, sharing(addr), "a1", "a2", "b1")
	f.edit("check: echo,", "check: echo, all_down: withdraw,") // The test measures how long a withdrawal takes.
	dir := filepath.Join(f.dir, "a1")
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		f.nodes["a1"].kill()
		if err := unix.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	hangs, err := net.Listen("tcp", "127.101.0.4:0") // connections succeed, but get no response
	if err != nil {
		t.Fatal(err)
	}
	defer hangs.Close()
	f.append("a1", fmt.Sprintf(`notify:
  - {name: hangs, severity: info, events: [service, route, link], webhook: {url: "http://%s"}}
  - {name: gone, severity: info, events: [service, route, link], syslog: {server: "tcp://127.101.0.5:1"}}
`, hangs.Addr()))
	f.start(f.names...)
	f.holders("a1")
	f.alarmed("a1", control.AlarmNotify)
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "10"))
	if err != nil {
		t.Fatal(err)
	}
	flooded := f.config("a1") + ".flood"
	took := map[bool][]time.Duration{}
	for i := range 2 * runs {
		flood := i%2 == 1
		if flood {
			put(t, flooded, "")
			f.alarmed("a1", control.AlarmJournal)
		}
		srv.Close() //nolint:errcheck,gosec // a test server
		f.holders()
		gone := time.Now()
		took[flood] = append(took[flood], gone.Sub(f.failed("a1")))
		if err := os.Remove(flooded); err != nil && flood {
			t.Fatal(err)
		}
		srv = listen(t, addr)
		f.holders("a1")
	}
	for _, d := range took {
		slices.Sort(d)
	}
	quiet := took[false][runs/2]
	full := took[true][runs/2]
	t.Logf("from a failed check to a router without the route, %d times each: quiet p50 %v, max %v; "+
		"disk full and 10,000 events a second p50 %v, max %v; ratio %.2f",
		runs, quiet, took[false][runs-1], full, took[true][runs-1], float64(full)/float64(quiet))
	if full > 2*quiet+5*time.Millisecond {
		t.Error("a withdraw waits for the journal")
	}

	if err := unix.Mount("none", dir, "tmpfs", unix.MS_REMOUNT, "size=200m"); err != nil {
		t.Fatal(err)
	}
	f.intend("a1", control.Intent{Kind: "freeze", Subject: "cluster", Why: "the end"})
	f.eventually("there is room again, and all is written or counted", func() error { return complete(filepath.Join(dir, "journal")) })
}

// alarmed waits for an alarm.
func (f *fleet) alarmed(node, code string) {
	f.t.Helper()
	f.eventually(node+" has the alarm "+code, func() error {
		st, err := f.nodes[node].client.Status(f.t.Context())
		if err == nil && !slices.ContainsFunc(st.Alarms, func(a control.Alarm) bool { return a.Code == code }) {
			err = fmt.Errorf("there are %+v", st.Alarms)
		}
		return err
	})
}

// failed returns when the node's only check went down. It reads the check's state, because a node withdraws its route
// before it records the event.
func (f *fleet) failed(node string) time.Time {
	f.t.Helper()
	states, err := f.nodes[node].client.Checks(f.t.Context(), "", "")
	if err != nil {
		f.t.Fatal(err)
	}
	if len(states) != 1 || states[0].State != checks.Down {
		f.t.Fatalf("%s has withdrawn, but its checks are %+v", node, states)
	}
	return states[0].Since
}

// complete verifies that a journal is intact, has the final event, and has each flood event either stored or counted as lost.
func complete(dir string) error {
	if c, err := journal.Verify(dir); err != nil || len(c.Problems) > 0 {
		return fmt.Errorf("%+v, %w", c, err)
	}
	all, err := readJournal(dir, func(r *journal.Record) bool { return r.Node == "a1" })
	if err != nil {
		return err
	}
	last := 0
	there := 0
	lost := 0
	over := false
	for _, r := range all {
		n, _ := strconv.Atoi(strings.TrimSuffix(r.Detail, " records")) //nolint:errcheck // 0 then
		switch {
		case r.Kind == "journal" && r.What == "lost":
			lost += n
		case r.Subject == "flood":
			there++
			last = max(last, n)
		case r.Kind == "intent":
			over = true
		}
	}
	if !over || there+lost < last {
		return fmt.Errorf("%d events of %d are there and %d are counted as lost; over: %v", there, last, lost, over)
	}
	return nil
}
