package rollout

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRunningNodeCannotBeBothSkippedAndRemoved(t *testing.T) {
	p := startPair(t)
	file := p.fetch(p.a, 0)
	edit(t, file, "  - {name: b,", "# - {name: b,")
	edit(t, file, "order: [a, b]", "order: [a]")
	wantError(t, p.rollOut(Rollout{File: file, Skip: []string{"b"}}), "removes b, which still runs")
}

func TestNoClusterStartsBesideASkippedOne(t *testing.T) {
	p := startPair(t)
	fresh := &testHost{name: "c", address: strings.TrimSuffix(p.b.address, "2") + "3", dir: p.root + "/c"}
	must(t, os.Mkdir(fresh.dir, 0o700))
	logins, err := net.Listen("unix", filepath.Join(p.root, fresh.address))
	must(t, err)
	defer logins.Close()
	go fresh.serveLogins(t.Context(), logins)
	file := p.fetch(p.a, 0)
	edit(t, file, "dns:\n", "  - {name: c, site: main, address: "+fresh.address+", vars: {dir: "+fresh.dir+"}}\ndns:\n")
	write(t, filepath.Dir(file)+"/gossip.keys", "YW5vdGhlciBrZXkgb2YgdGhpcnR5LXR3byBieXRlcy4=\n")
	prepare := func() (Plan, error) {
		r := Rollout{File: file, Skip: []string{"a", "b"}, SSH: p.ssh()}
		defer r.Close()
		return r.Prepare()
	}

	_, err = prepare()
	wantError(t, err, "leave out --skip a")

	must(t, os.Remove(filepath.Join(p.root, p.a.address))) // no login reaches a any more
	_, err = prepare()
	wantError(t, err, "leave out --skip b")

	// After a disaster, one node must be able to start without the others.
	must(t, os.Remove(filepath.Join(p.root, p.b.address)))
	plan, err := prepare()
	must(t, err)
	if !slices.ContainsFunc(plan.Warnings, func(text string) bool { return strings.HasPrefix(text, "b cannot be asked") }) {
		t.Errorf("the warnings are %q", plan.Warnings)
	}
}

func TestPlanNamesSkippedNodesThatRun(t *testing.T) {
	p := startPair(t)
	r := Rollout{File: p.fetch(p.a, 0), Skip: []string{"b"}, SSH: p.ssh()}
	defer r.Close()
	plan, err := r.Prepare()
	must(t, err)
	if !slices.Equal(plan.StillRunning, []string{"b"}) {
		t.Errorf("the skipped nodes that run are %q", plan.StillRunning)
	}
}
