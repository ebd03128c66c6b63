package host

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/checks"
)

// procFiles writes a fake /proc into dir.
func procFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func calmHost() map[string]string {
	return map[string]string{
		"stat":           "cpu  1000 0 500 8000 500 0 0 0 0 0\ncpu0 1 2 3\n",
		"meminfo":        "MemTotal:       1000 kB\nMemFree:         100 kB\nMemAvailable:    600 kB\n",
		"sys/fs/file-nr": "1000\t0\t100000\n",
	}
}

// withFiles returns the files of calmHost, with some replaced.
func withFiles(files map[string]string) map[string]string {
	out := calmHost()
	maps.Copy(out, files)
	return out
}

func TestLoad(t *testing.T) {
	// One second of two processors, 100 units each: 190 used.
	busy := "cpu  1150 0 520 8005 505 10 5 5 0 0\n"
	table := map[string]string{"sys/net/netfilter/nf_conntrack_count": "81\n", "sys/net/netfilter/nf_conntrack_max": "100\n"}
	tests := []struct {
		name   string
		opts   loadOptions
		second map[string]string
		want   outcome
	}{
		{"calm", loadOptions{}, map[string]string{"stat": "cpu  1010 0 500 8180 510 0 0 0 0 0\n"},
			outcome{true, checks.CauseNone, "cpu 5 %, memory 40 %, files 1 %"}},
		{"cpu", loadOptions{}, map[string]string{"stat": busy},
			outcome{false, checks.CauseAnswer, "cpu 95 % used, at most 90 % allowed, memory 40 %, files 1 %"}},
		{"cpu is not looked at", loadOptions{CPU: 100}, map[string]string{"stat": busy},
			outcome{true, checks.CauseNone, "memory 40 %, files 1 %"}},
		{"clock of the processors went back", loadOptions{}, map[string]string{"stat": "cpu  1 0 0 1 0 0 0 0 0 0\n"},
			outcome{true, checks.CauseNone, "memory 40 %, files 1 %"}},
		{"memory", loadOptions{}, map[string]string{"meminfo": "MemTotal: 1000 kB\nMemAvailable: 50 kB\n"},
			outcome{false, checks.CauseAnswer, "memory 95 % used, at most 90 % allowed, files 1 %"}},
		{"files", loadOptions{Files: 50}, map[string]string{"sys/fs/file-nr": "51000 0 100000\n"},
			outcome{false, checks.CauseAnswer, "files 51 % used, at most 50 % allowed, memory 40 %"}},
		{"conntrack", loadOptions{}, table,
			outcome{false, checks.CauseAnswer, "conntrack 81 % used, at most 80 % allowed, memory 40 %, files 1 %"}},
		{"two at once", loadOptions{Memory: 30, Files: 100}, table,
			outcome{false, checks.CauseAnswer, "memory 40 % used, at most 30 % allowed, conntrack 81 % used, at most 80 % allowed"}},
		{"not Linux as we know it", loadOptions{}, map[string]string{"meminfo": "MemTotal: x kB\n"},
			outcome{false, checks.CauseInternal, "the load of this host cannot be read: /proc/meminfo MemTotal: has 0 numbers instead of 1"}},
		{"no numbers", loadOptions{}, map[string]string{"sys/fs/file-nr": "1 2\n"},
			outcome{false, checks.CauseInternal, "the load of this host cannot be read: /proc/sys/fs/file-nr has 2 numbers instead of 3"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			p := &loadProbe{loadOptions: tt.opts, proc: dir}
			procFiles(t, dir, calmHost())
			if res := checks.ProbeFunc(p.Probe).Probe(t.Context()); res.Cause == checks.CauseInternal {
				t.Errorf("a calm host: %+v", res)
			}
			procFiles(t, dir, withFiles(tt.second))
			wantOutcome(t, checks.ProbeFunc(p.Probe).Probe(t.Context()), tt.want)
		})
	}
}

// The real /proc of this host can be read.
func TestLoadOfThisHost(t *testing.T) {
	p, err := newProber(&loadOptions{CPU: 100, Memory: 99, Files: 99, Conntrack: 99}, checks.Target{Limit: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.Cause == checks.CauseInternal || res.Detail == "" {
		t.Errorf("%+v", res)
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("cpu  1 2 3 4 5 6 7 8 9 10\n"))
	f.Add([]byte("cpu  18446744073709551615 1 1 1 1 1 1 1\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		procFiles(t, dir, map[string]string{"stat": string(b)})
		p := &loadProbe{proc: dir}
		if _, all, err := p.cpu(); err == nil && all > 0 {
			t.Error("known from the first probe on")
		}
	})
}
