package imports

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"
	"golang.org/x/tools/go/packages"
)

const moduleRoot = "../../.."

// exemptions lists, by rule, the packages whose own imports do not count.
var exemptions = map[string][]string{
	// A snapshot points to the node's configuration, and the API's server takes a size limit from its decoder.
	"web": {"rhid/internal/monitoring/report", "rhid/internal/api/controlhttp"},
	// The engine uses only value types of these. The model also holds the backends' settings,
	// and the API's types embed the BGP speaker's status.
	"failover": {"rhid/cluster", "rhid/internal/api/control", "rhid/internal/config/model"},
	// hostnet is the reader of the firewall. nft asks only whether the rule set has changed.
	"one-firewall-reader": {"rhid/internal/sys/hostnet", "rhid/internal/sys/nft"},
}

// rule is a rule of depguard.
type rule struct {
	Files, Allow []string
	Deny         []struct{ Pkg, Desc string }
}

// graph has the packages of rhid that each one imports, outside tests.
type graph map[string][]string

func TestIndirectImports(t *testing.T) {
	imports := loadGraph(t)
	rules := loadRules(t)
	for name, r := range rules {
		if r.matchesNothing(imports) {
			t.Errorf("rule %s applies to no package: %v", name, r.Files)
		}
		for _, violation := range r.violations(imports, exemptions[name]) {
			t.Errorf("rule %s: %s", name, violation)
		}
	}
	for name, exempt := range exemptions {
		for i, pkg := range exempt {
			if rules[name].violations(imports, slices.Delete(slices.Clone(exempt), i, i+1)) == nil {
				t.Errorf("rule %s no longer needs the exemption of %s", name, pkg)
			}
		}
	}
}

func TestViolationNamesThePath(t *testing.T) {
	imports := graph{"rhid/a": {"rhid/b"}, "rhid/b": {"rhid/c/d"}, "rhid/c/d": nil}
	r := rule{Files: []string{"${config-path}/a/**"}, Deny: []struct{ Pkg, Desc string }{{"rhid/c", "why"}}}
	if diff := cmp.Diff([]string{"rhid/a -> rhid/b -> rhid/c/d: why"}, r.violations(imports, nil)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func (r rule) violations(imports graph, exempt []string) (found []string) {
	for _, start := range slices.Sorted(maps.Keys(imports)) {
		if !r.appliesTo(start) {
			continue
		}
		seen := map[string]bool{}
		for paths := [][]string{{start}}; len(paths) > 0; paths = paths[1:] {
			for _, next := range imports[paths[0][len(paths[0])-1]] {
				path := append(slices.Clone(paths[0]), next)
				switch why := r.denies(next); {
				case seen[next]:
				case why != "":
					found = append(found, strings.Join(path, " -> ")+": "+why)
				case !slices.Contains(exempt, next):
					paths = append(paths, path)
				}
				seen[next] = true
			}
		}
	}
	return found
}

// appliesTo understands the patterns that the rules use: a tree, or the files of one directory.
func (r rule) appliesTo(pkg string) bool {
	included := false
	restricted := false
	for _, pattern := range r.Files {
		pattern, excludes := strings.CutPrefix(pattern, "!")
		pattern = strings.Replace(pattern, "${config-path}", "rhid", 1)
		tree, isTree := strings.CutSuffix(pattern, "**")
		matches := pattern == "$all" || pattern == pkg+"/*.go" || (isTree && strings.HasPrefix(pkg+"/", tree))
		if excludes && matches {
			return false
		}
		included = included || matches
		restricted = restricted || !excludes
	}
	return included || !restricted
}

func (r rule) matchesNothing(imports graph) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(imports)), r.appliesTo)
}

// denies returns the reason, or "". As in depguard, a name is a prefix unless it ends with $.
func (r rule) denies(pkg string) string {
	matches := func(prefix string) bool { return strings.HasPrefix(pkg+"$", prefix) }
	for _, denied := range r.Deny {
		if matches(denied.Pkg) && !slices.ContainsFunc(r.Allow, matches) {
			return denied.Desc
		}
	}
	return ""
}

func loadRules(t *testing.T) map[string]rule {
	text, err := os.ReadFile(moduleRoot + "/.golangci.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var config struct {
		Linters struct {
			Settings struct {
				Depguard struct{ Rules map[string]rule }
			}
		}
	}
	if err := yaml.Unmarshal(text, &config); err != nil || len(config.Linters.Settings.Depguard.Rules) == 0 {
		t.Fatalf("found no import rules: %v", err)
	}
	return config.Linters.Settings.Depguard.Rules
}

func loadGraph(t *testing.T) graph {
	what := &packages.Config{Mode: packages.NeedName | packages.NeedImports | packages.NeedFiles, Dir: moduleRoot}
	loaded, err := packages.Load(what, "./...")
	if err != nil {
		t.Fatal(err)
	}
	imports := graph{}
	for _, pkg := range loaded {
		for _, file := range pkg.GoFiles { // the test cache must notice a changed import
			if _, err := os.Stat(file); err != nil {
				t.Fatal(err)
			}
		}
		imports[pkg.PkgPath] = slices.DeleteFunc(slices.Sorted(maps.Keys(pkg.Imports)), func(path string) bool {
			return !strings.HasPrefix(path, "rhid/")
		})
	}
	return imports
}
