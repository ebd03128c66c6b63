//go:build integration

package daemon

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/failover/override"
)

// storageFleet is a fleet with the healthy services s0 to s3.
type storageFleet struct{ *fleet }

const storageServices = 4

func newStorageFleet(t *testing.T, names ...string) storageFleet {
	t.Helper()
	server := listen(t, "").Addr().String()
	var list []string
	for n := range storageServices {
		list = append(list, svc(fmt.Sprint("s", n), fmt.Sprintf("10.255.0.%d/32", 10+n), server))
	}
	return storageFleet{newFleet(t, strings.Join(list, "\n  "), names...)}
}

func (f storageFleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f storageFleet) restart(names ...string) {
	f.t.Helper()
	for _, name := range f.names {
		if p := f.nodes[name].process; p != nil {
			p.kill()
		}
	}
	f.start(names...)
}

// overrides returns a node's overrides and the number of its disk alarms.
func (f storageFleet) overrides(node string) (overrides []control.Intent, diskAlarms int) {
	f.t.Helper()
	s, err := f.nodes[node].client.Status(f.t.Context())
	f.must(err)
	if s.Cluster != nil {
		overrides = s.Cluster.Intents
	}
	return overrides, len(slices.DeleteFunc(s.Alarms, func(a control.Alarm) bool { return a.Code != "disk" || a.Node != "" }))
}

func (f storageFleet) expectState(node string, diskAlarms int, subjects ...string) {
	f.t.Helper()
	f.eventually("the state of "+node, func() error {
		overrides, alarms := f.overrides(node)
		if alarms != diskAlarms {
			return fmt.Errorf("%d disk alarms, want %d", alarms, diskAlarms)
		}
		var got []string
		for _, i := range overrides {
			got = append(got, i.Subject)
		}
		slices.Sort(got)
		return same(got, subjects)
	})
}

func TestDrainsSurviveGrowingAndShrinking(t *testing.T) {
	f := newStorageFleet(t, "a1", "a2")
	shrink := func() { f.edit("  - {name: a2", "  # {name: a2"); f.restart("a1") }
	grow := func() { f.edit("  # {name: a2", "  - {name: a2"); f.restart("a1", "a2") }
	shrink()
	f.wantOutput("a1", "drain service:s0 --yes", 0, "in force")
	f.wantOutput("a1", "drain service:s1 --yes --for 1h", 0, "in force")
	grow()
	f.expectState("a2", 0, "service:s0", "service:s1")
	f.wantOutput("a1", "undrain service:s0", 0, "cleared")
	f.wantOutput("a1", "drain service:s2 --yes", 0, "in force")
	f.wantOutput("a1", "drain node:a2", 0, "in force")
	f.restart("a1", "a2")
	f.expectState("a2", 0, "node:a2", "service:s1", "service:s2")

	shrink()
	f.expectState("a1", 0, "service:s1", "service:s2")
	f.routes("10.255.0.10/32", "10.255.0.13/32")
	if overrides, _ := f.overrides("a1"); overrides[0].Until.IsZero() {
		t.Errorf("the drain lost its expiry: %+v", overrides[0])
	}
	f.wantOutput("a1", "undrain service:s2", 0, "cleared")
	f.wantOutput("a1", "drain service:s3 --yes", 0, "in force")
	f.restart("a1")
	f.expectState("a1", 0, "service:s1", "service:s3")
	grow()
	f.expectState("a2", 0, "node:a2", "service:s1", "service:s3")
}

// Release 33e8ab0 writes no mode file, and leaves the file of the other mode behind.
func TestUpgradeIgnoresObsoleteDrains(t *testing.T) {
	f := newStorageFleet(t, "a1", "a2")
	upgrade := func(drains string) {
		f.nodes["a1"].signal(syscall.SIGTERM)
		f.nodes["a1"].ended()
		f.must(os.Remove(filepath.Join(f.dir, "a1", modeFile)))
		put(t, filepath.Join(f.dir, "a1", drainsFile), drains)
		f.start("a1")
	}
	f.start(f.names...)
	f.wantOutput("a1", "drain service:s0 --yes", 0, "in force")
	upgrade(`[{"kind":"drain","subject":"service:s1","set":"2020-01-01T00:00:00Z"}]`)
	f.expectState("a1", 0, "service:s0")
	f.edit("  - {name: a2", "  # {name: a2")
	upgrade("[]")
	f.expectState("a1", 0)
}

func TestOverridesEndWithTheirSubjects(t *testing.T) {
	f := newStorageFleet(t, "a1", "a2", "b1")
	f.start(f.names...)
	drains := []string{"node:b1", "site:b", "service:s0", "service:s1@b1"}
	for _, subject := range drains {
		f.wantOutput("a1", "drain --yes "+subject, 0, "in force")
	}
	f.wantOutput("a1", "switch s0 --to b1", 0, "in force")
	f.edit("  - {name: b1", "  # {name: b1")
	f.edit("  - {name: s0", "  # {name: s0")
	f.restart("a1", "a2")
	f.expectState("a1", 0)
	f.expectState("a2", 0)
	f.wantOutput("a1", "undrain node:b1", 1, `"b1"`)
}

func TestDamagedDrainsAreRecoveredWithAnAlarm(t *testing.T) {
	f := newStorageFleet(t, "a1")
	f.start("a1")
	f.wantOutput("a1", "drain service:s0 --yes", 0, "in force")
	file := filepath.Join(f.dir, "a1", drainsFile)
	f.must(os.Truncate(file, 0))
	f.restart("a1")
	f.expectState("a1", 1, "service:s0")
	f.must(os.Remove(file + ".unreadable"))
	f.expectState("a1", 0, "service:s0")
}

func TestDrainIsStoredAfterAFullDisk(t *testing.T) {
	for _, names := range [][]string{{"a1"}, {"a1", "a2"}} {
		t.Run(fmt.Sprint(len(names), " nodes"), func(t *testing.T) {
			f := newStorageFleet(t, names...)
			dir := filepath.Join(f.dir, "a1")
			f.must(os.Mkdir(dir, 0o700))
			f.must(syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=256k"))
			t.Cleanup(func() { f.must(syscall.Unmount(dir, syscall.MNT_DETACH)) })
			filler := filepath.Join(dir, "filler")
			if err := os.WriteFile(filler, make([]byte, 1<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("filling the disk: %v", err)
			}
			f.start(names...)
			f.wantOutput("a1", "drain service:s0 --yes", 0, "in force")
			f.expectState("a1", 1, "service:s0")
			f.must(os.Remove(filler))
			f.expectState("a1", 0, "service:s0")
			f.restart("a1")
			f.expectState("a1", 0, "service:s0")
		})
	}
}

// drainWriter sets and clears the drain of one subject. Each drain has a unique reason;
// the empty reason stands for no drain.
type drainWriter struct {
	subject  string
	sent     int
	possible []string // the last acknowledged command, and the unanswered ones after it
}

// run sends commands until one fails.
func (w *drainWriter) run(t *testing.T, client *controlhttp.Client, acknowledged chan<- struct{}) {
	for {
		w.sent++
		command := control.Intent{Kind: override.Drain, Subject: w.subject, Clear: w.sent%5 == 0}
		if !command.Clear {
			command.Why = fmt.Sprint(w.sent)
		}
		w.possible = append(w.possible, command.Why)
		if client.Intend(t.Context(), command) != nil {
			return
		}
		w.possible = []string{command.Why}
		acknowledged <- struct{}{}
	}
}

func (w *drainWriter) verify(overrides []control.Intent) error {
	got := ""
	if i := slices.IndexFunc(overrides, func(i control.Intent) bool { return i.Subject == w.subject }); i >= 0 {
		got = overrides[i].Why
	}
	if !slices.Contains(w.possible, got) {
		return fmt.Errorf("%s has the drain %q, want one of %q", w.subject, got, w.possible)
	}
	return nil
}

// killDuringCommands kills every node while the writers run, and counts their acknowledgements.
func (f storageFleet) killDuringCommands(random *rand.Rand, writers []*drainWriter) (count int) {
	acknowledged := make(chan struct{})
	var running sync.WaitGroup
	for _, w := range writers {
		client := f.nodes[f.names[random.IntN(len(f.names))]].client
		running.Go(func() { w.run(f.t, client, acknowledged) })
	}
	go func() { running.Wait(); close(acknowledged) }()
	killAt := 1 + random.IntN(40)
	for range acknowledged {
		if count++; count == killAt {
			for _, node := range f.nodes {
				node.kill()
			}
		}
	}
	if count < killAt {
		f.t.Fatal("commands failed before the kill")
	}
	return count
}

func TestAcknowledgedCommandsSurviveKill(t *testing.T) {
	rounds := 10
	if os.Getenv("RHID_FULL") != "" {
		rounds = 100
	}
	for _, names := range [][]string{{"a1"}, {"a1", "a2", "b1"}} {
		t.Run(fmt.Sprint(len(names), " nodes"), func(t *testing.T) {
			f := newStorageFleet(t, names...)
			var writers []*drainWriter
			for n := range storageServices {
				writers = append(writers, &drainWriter{subject: fmt.Sprint("service:s", n), possible: []string{""}})
			}
			f.start(names...)
			total := 0
			random := rand.New(rand.NewPCG(1, 2))
			for round := range rounds {
				total += f.killDuringCommands(random, writers)
				f.start(names...)
				for _, name := range names {
					f.eventually(fmt.Sprintf("round %d, node %s", round, name), func() (err error) {
						overrides, alarms := f.overrides(name)
						if alarms > 0 {
							t.Fatalf("round %d: disk alarm on %s", round, name)
						}
						for _, w := range writers {
							err = errors.Join(err, w.verify(overrides))
						}
						return err
					})
				}
			}
			t.Logf("%d rounds, %d acknowledged commands", rounds, total)
		})
	}
}

// A node that was down has an old Lamport clock until it has heard from its peers.
func TestCommandAtARestartedNodeReplacesOlderOnes(t *testing.T) {
	f := newStorageFleet(t, "a1", "a2")
	f.start("a1")
	f.wantOutput("a1", "drain service:s0 --yes", 0, "in force")
	f.wantOutput("a1", "undrain service:s0", 0, "cleared")
	f.wantOutput("a1", "drain service:s1 --yes", 0, "in force")
	f.nodes["a1"].signal(syscall.SIGSTOP)
	f.edit("settle_timeout: 2s", "settle_timeout: 30s")
	f.start("a2")
	answered := make(chan error, 1)
	go func() {
		answered <- f.nodes["a2"].client.Intend(t.Context(), control.Intent{Kind: "drain", Subject: "service:s0"})
	}()
	f.expectState("a2", 0, "service:s0")
	f.nodes["a1"].signal(syscall.SIGCONT)
	f.must(<-answered)
	f.expectState("a1", 0, "service:s0", "service:s1")
}
