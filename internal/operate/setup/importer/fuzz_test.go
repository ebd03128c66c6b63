package importer

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"rhid/internal/config/strict"
	"rhid/internal/sys/shellwords"
)

// leavesDirectory matches input that could make the import read files other than the fuzzer's own.
var leavesDirectory = regexp.MustCompile(`(?s)(include|--co|-F).*(/|\.\.|\\)|\$\w+=.*(/|\.\.)`)

// fuzzFormat requires that any input gives an error, or YAML with no keys but the importer's own.
func fuzzFormat(f *testing.F, format string, seeds ...string) {
	for _, seed := range seeds {
		if data, err := os.ReadFile(filepath.Join("testdata", seed)); err == nil {
			seed = string(data)
		}
		f.Add(seed, seed)
	}
	dir := f.TempDir()
	files := []string{filepath.Join(dir, "a.conf"), filepath.Join(dir, "b.conf")}
	f.Fuzz(func(t *testing.T, first, second string) {
		if leavesDirectory.MatchString(first) || leavesDirectory.MatchString(second) {
			return
		}
		writeFile(t, files[0], first)
		writeFile(t, files[1], second)
		out, err := Import(format, files, pair())
		if err != nil {
			return
		}
		doc, err := strict.Read("output", out.Config)
		if err != nil {
			t.Fatalf("%v\n%s", err, out.Config)
		}
		keys := slices.DeleteFunc(doc.Root.Keys(), func(key string) bool { return key == "TODO" || key == "allow" || key == "notify" })
		if !slices.Equal(keys, []string{"cluster", "bgp", "sites", "nodes", "checks", "services"}) || doc.Root.Dups != nil {
			t.Fatalf("keys %v\n%s", keys, out.Config)
		}
	})
}

func FuzzKeepalived(f *testing.F) {
	fuzzFormat(f, Keepalived, "keepalived/lb-2/keepalived.conf", tracked(`script "timeout 1 nc -z ::1 80"`, "@lb-1 nopreempt"),
		"$A=web\nvrrp_sync_group G { group { $A } }\n"+vrrp("track_interface { eth0 weight 5 }"))
}

func FuzzExaBGP(f *testing.F) {
	fuzzFormat(f, ExaBGP, healthcheck("-c 'curl -f http://a' --ip 10.255.0.8/30 --deaggregate-networks --start-ip 1"),
		"template { neighbor t { static { route 10.255.0.1/32 med 1 community [1:1]; } } }\nneighbor ::1 { inherit t; }",
		"group g { neighbor 10.1.0.1 { process p { run x; } } }")
}

func FuzzAnycastHealthchecker(f *testing.F) {
	fuzzFormat(f, Anycast, "anycast/anycast-healthchecker.conf")
}

func FuzzCommandQuoting(f *testing.F) {
	f.Add("a b", `'"$\`)
	f.Fuzz(func(t *testing.T, first, second string) {
		want := []string{"run", string([]rune(first)), string([]rune(second))}
		if got, needsShell := shellwords.Split(shellwords.Join(want)); needsShell || !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, needsShell, want)
		}
	})
}
