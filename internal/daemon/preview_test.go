package daemon

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"rhid/internal/config"
)

// observation is a daemon's externally visible state: sessions, checks and the routes at its router.
type observation struct {
	sessions, checks, vips map[string]string // by name; the value has everything that a reload may change
}

func (r *rig) observe() observation {
	r.t.Helper()
	s := observation{map[string]string{}, map[string]string{}, map[string]string{}}
	status := r.status()
	for _, n := range status.Neighbours {
		s.sessions[fmt.Sprintf("BGP session with %s (%s)", n.Name, n.Address)] = n.Since.String()
	}
	all, err := r.client.Checks(r.t.Context(), "", "")
	if err != nil {
		r.t.Fatal(err)
	}
	for _, c := range all {
		s.checks["check "+c.ID] = c.Interval.String()
	}
	for _, p := range r.router.Paths() {
		s.vips["VIP "+p.Prefix.String()] = p.Attributes()
	}
	return s
}

// since lists the differences from before, in the format of a reload preview.
func (s observation) since(before observation) []string {
	var out []string
	for i, now := range []map[string]string{s.sessions, s.checks, s.vips} {
		old := []map[string]string{before.sessions, before.checks, before.vips}[i]
		for k, v := range now {
			if was, there := old[k]; !there {
				out = append(out, k+" is new")
			} else if was != v {
				out = append(out, k+" changes")
			}
		}
		for k := range old {
			if _, there := now[k]; !there {
				out = append(out, k+" ends")
			}
		}
	}
	slices.Sort(out)
	return out
}

// A reload makes exactly the changes that `config diff` predicts.
func TestReloadMatchesPreview(t *testing.T) {
	r := newRig(t)
	a := listen(t, "").Addr().String()
	b := listen(t, "").Addr().String()
	c := listen(t, "").Addr().String()
	r.write(svc("a", vipA, a), svc("b", vipB, b))
	r.start()
	r.routes(vipA, vipB)
	const third = "10.255.0.30/32"
	for _, tt := range []struct{ name, old, now string }{
		{"another VIP", vipB, third},
		{"one more server", `"` + a + `"`, `"` + a + `", "` + c + `"`},
		{"a slower check", "interval: 200ms", "interval: 300ms"},
		{"another metric", "{name: a,", "{name: a, metric: {base: 70},"},
		{"another hold time", "hold: 3s", "hold: 6s"},
		{"a service less", svc("b", third, b), ""},
	} {
		text, err := os.ReadFile(r.file())
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), tt.old) {
			t.Fatalf("%s: %q is not in the configuration", tt.name, tt.old)
		}
		text = []byte(strings.Replace(string(text), tt.old, tt.now, 1))
		cfg, err := config.Parse("new.yaml", text, nil)
		if err != nil {
			t.Fatal(err)
		}
		before := r.observe()
		preview, err := r.client.Preview(t.Context(), config.Text(cfg))
		if err != nil || len(preview.Changes) == 0 {
			t.Fatalf("%s: foreseen %q, %v", tt.name, preview.Changes, err)
		}
		if err := os.WriteFile(r.file(), text, 0o600); err != nil {
			t.Fatal(err)
		}
		if own, err := r.client.Preview(t.Context(), ""); err != nil || !slices.Equal(own.Changes, preview.Changes) {
			t.Errorf("%s: the daemon's own file gives %q, %v", tt.name, own.Changes, err)
		}
		if err := reloadVia(t.Context(), r.client); err != nil {
			t.Fatal(err)
		}
		var want []string
		for _, line := range preview.Changes { // a router does not know the service
			if strings.Contains(line, " -> ") { // a setting, not its effect
				continue
			}
			line = strings.ReplaceAll(strings.ReplaceAll(line, " of a ", " "), " of b ", " ")
			want = append(want, line)
		}
		slices.Sort(want)
		r.eventually(tt.name+" does what was foreseen", func() error { return same(r.observe().since(before), want) })
		t.Logf("%s: %s", tt.name, strings.Join(preview.Changes, "; "))
	}
}
