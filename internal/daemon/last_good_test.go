package daemon

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/config"
	"rhid/internal/sys/state"
)

func TestCrashTakesBackARecentLastGoodCopy(t *testing.T) {
	type save struct{ digest, unconfirmed string }
	for _, tt := range []struct {
		name  string
		saves []save
		after time.Duration
		want  string
	}{
		{"soon after a reload", []save{{"old", ""}, {"new", ""}}, time.Second, "old"},
		{"soon after a repeated save", []save{{"old", ""}, {"new", ""}, {"new", ""}}, time.Second, "old"},
		{"soon after a confirmation", []save{{"old", "new"}, {"new", ""}}, time.Second, "old"},
		{"long after a reload", []save{{"old", ""}, {"new", ""}}, probation + time.Second, "new"},
		{"without an earlier copy", []save{{"new", ""}}, time.Second, "new"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				store := openLastGood(&Options{LastGoodDir: dir, Log: slog.New(slog.DiscardHandler)}, state.NewDir(t.TempDir()))
				for _, s := range tt.saves {
					cfg := new(config.Config)
					cfg.Written.Digest = s.digest
					store.save(cfg, s.unconfirmed)
					store.flush()
				}
				<-time.After(tt.after)
				l := &loop{d: &Daemon{reloader: &reloader{lastGood: store}}}
				err := Contain(func() error {
					l.runTurn(func() { panic("a bug") })
					return nil
				})
				if PanicStack(err) == "" {
					t.Error("the panic was swallowed")
				}
				if got, err := ReadLastGood(dir); err != nil || got.Digest != tt.want || got.Unconfirmed != "" {
					t.Errorf("the copy is %q, with %q unconfirmed (%v); want %q", got.Digest, got.Unconfirmed, err, tt.want)
				}
			})
		})
	}
}

// Release 0.10.0 left a key out of its copy if the key was off, even if the file stated that.
func TestLastGoodCopyOfTheReleaseKeepsItsMeaning(t *testing.T) {
	saved := LastGood{Node: "a1", Text: `nodes: [{name: a1, address: 10.0.1.2}]
services: [{name: web, vips: [10.255.0.1/32], via: [kernel], all_down: withdraw, check: {type: haproxy, socket: /run/h, backend: web}}]
`}
	cfg, err := saved.Load()
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"watch_exit", "watch_servers", "watch_maxconn", "confirm_removals", "standby_probes", "track_gateways"} {
		if !strings.Contains(config.Text(cfg), key+": false") {
			t.Errorf("%s is on", key)
		}
	}
}
