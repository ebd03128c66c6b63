package daemons

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"rhid/checks"
	"rhid/cluster/memnet"
	"rhid/internal/test/sim"
)

// Whole daemons must end each directive in the state that the bare engines have recorded.
func TestScriptsWithDaemons(t *testing.T) {
	for _, name := range []string{"reload-during-guard", "reload-retires-service", "backup-stagger", "site-preference", "update-grace"} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile("../testdata/" + name + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
			synctest.Test(t, func(t *testing.T) {
				var d *driver
				script := sim.Script{Driver: func(w *sim.World) sim.Driver {
					// The check of service sN is on port 8N.
					unitOf := func(check checks.Spec) string { return "s" + check.Target[strings.LastIndex(check.Target, ":8")+2:] }
					d = newDriver(t, w, driverOptions{seed: 1, gossip: memnet.Path{Delay: 5 * time.Millisecond}, unitOf: unitOf})
					return d
				}}
				defer func() {
					if t.Failed() && script.World != nil {
						script.World.Locked(func() { t.Log("\n" + script.World.Trace()) })
					}
					if d != nil {
						d.close()
					}
				}()
				datadriven.RunTestFromString(t, string(text), script.Run)
				script.World.Locked(func() {
					for _, broken := range script.World.Broken() {
						t.Error(broken)
					}
				})
			})
		})
	}
}
