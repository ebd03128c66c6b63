package rulepage

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the tables of "+pagePath)

const (
	pagePath   = "maintainers/rules.md"
	scriptsDir = "internal/test/sim/testdata"
	marker     = "<!-- The rest is generated from the rules' comments: go test ./internal/test/rulepage -update -->\n"
)

// capability is a section of the page. Each file with rules names one.
type capability struct{ name, heading string }

var capabilities = []capability{
	{"fitness", "Every cluster: fitness, hold-downs and fail-back"},
	{"export", "Every cluster: is this node's route in the routers?"},
	{"probes", "Every cluster: probes, and when a loss counts"},
	{"clients", "Every cluster: what the clients show"},
	{"step-down", "Every cluster: step-downs, rounds and the last resort"},
	{"silent host", "Every cluster: a silent host"},
	{"rejoining", "Every cluster: a node that returns"},
	{"handover", "Every cluster: planned handovers"},
	{"backup routes", "A second site: backup routes"},
	{"turns", "A second site: taking turns"},
	{"BGP hints", "Faster takeovers: hints from BGP"},
	{"listeners", "Unusual faults: listeners and SYN proxies"},
	{"rare backups", "Unusual faults: drained, stopping and cold-start backups"},
	{"lost gossip", "Unusual faults: gossip is lost"},
	{"probe filter", "Unusual faults: a filter against probes"},
	{"partial loss", "Unusual faults: some flows are lost, and others pass"},
	{"restart", "Unusual faults: a restart during an outage"},
	{"stalled router", "Unusual faults: a stalled router"},
	{"OSPF", "Other topologies: OSPF"},
	{"lone node", "Other topologies: a lone node in a site"},
	{"several announcers", "Other topologies: several announcers"},
	{"reporting", "Reporting"},
}

var (
	scriptMention  = regexp.MustCompile(`\bScripts?: `)
	capabilityLine = regexp.MustCompile(`(?m)^Capability: (.+)\.$`)
	questionForm   = regexp.MustCompile(`^(\w+) decides ((?:whether|when|which|what|how|why|where) .+)\.$`)
	sentenceEnd    = regexp.MustCompile(`[.?!] `)
	scriptsForm    = regexp.MustCompile(`^Scripts?: ([a-z0-9, -]+)\.$`)
)

// rule is a row of the page.
type rule struct {
	capability, file, name string
	question               string // the first sentence of the comment, from the word after "decides"
	verdicts, scripts      []string
}

func isRule(f *ast.FuncDecl) bool { return scriptMention.MatchString(f.Doc.Text()) }

// parseComment reads the paragraphs of a rule's comment, in the form that the page describes.
func (r *rule) parseComment(name, comment string) error {
	var paragraphs []string
	for paragraph := range strings.SplitSeq(strings.TrimSpace(comment), "\n\n") {
		paragraphs = append(paragraphs, strings.Join(strings.Fields(paragraph), " "))
	}
	if len(paragraphs) < 4 {
		return fmt.Errorf("its comment has %d paragraphs, want a question, an answer, a fault and the scripts", len(paragraphs))
	}
	question := questionForm.FindStringSubmatch(paragraphs[0])
	if len(question) == 0 || question[1] != name {
		return fmt.Errorf("its first paragraph is not %q", name+" decides whether ….")
	}
	if sentenceEnd.MatchString(question[2]) {
		return errors.New("its first paragraph is not one sentence, or has an abbreviation that looks like the end of one")
	}
	const without = "Without this rule, "
	fault := slices.IndexFunc(paragraphs, func(p string) bool { return strings.HasPrefix(p, without) })
	if fault < 2 {
		return fmt.Errorf("no paragraph after the answer starts with %q", without)
	}
	scripts := scriptsForm.FindStringSubmatch(paragraphs[len(paragraphs)-1])
	if scripts == nil {
		return fmt.Errorf("its last paragraph is not %q", "Scripts: a, b.")
	}
	r.question = question[2] + "."
	r.scripts = strings.Split(scripts[1], ", ")
	return nil
}

func (s *source) rules(t *testing.T) (all []rule) {
	for _, pkg := range s.packages {
		for i, file := range pkg.Syntax {
			path := strings.TrimPrefix(pkg.PkgPath, "rhid/") + "/" + filepath.Base(pkg.CompiledGoFiles[i])
			ruleComments := map[*ast.CommentGroup]bool{}
			for _, decl := range file.Decls {
				f, ok := decl.(*ast.FuncDecl)
				if !ok || !isRule(f) {
					continue
				}
				ruleComments[f.Doc] = true
				r := rule{capability: capabilityOf(t, path, file), file: path, name: pkg.Name + "." + f.Name.Name}
				if err := r.parseComment(f.Name.Name, f.Doc.Text()); err != nil {
					t.Errorf("%s: %s: %v", path, f.Name.Name, err)
				}
				r.verdicts = s.verdictsReadBy(function{f, pkg})
				all = append(all, r)
			}
			for _, comment := range file.Comments {
				if !ruleComments[comment] && scriptMention.MatchString(comment.Text()) {
					t.Errorf("%s: only a function's comment may name a script", pkg.Fset.Position(comment.Pos()))
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b rule) int { return cmp.Compare(a.file, b.file) })
	return all
}

func capabilityOf(t *testing.T, path string, file *ast.File) string {
	for _, comment := range file.Comments {
		match := capabilityLine.FindStringSubmatch(comment.Text())
		if len(match) > 0 && slices.ContainsFunc(capabilities, func(c capability) bool { return c.name == match[1] }) {
			return match[1]
		}
	}
	t.Errorf("%s has a rule, but no line \"Capability: NAME.\" with a known name", path)
	return ""
}

// row links to the rule's file without a line number, so that the page changes only when a rule is renamed, moved or reworded.
func (r *rule) row() string {
	question := strings.ReplaceAll(r.question, "|", `\|`)
	return fmt.Sprintf("| [`%s`](../%s) | %s | %s |\n", r.name, r.file, question, strings.Join(r.verdicts, ", "))
}

func readPage(t *testing.T) (introduction, tables string) {
	text, err := os.ReadFile(filepath.Join(root, pagePath))
	introduction, tables, found := strings.Cut(string(text), marker)
	if err != nil || !found {
		t.Fatalf("%s must have the line %q: %v", pagePath, marker, err)
	}
	return introduction, tables
}

// checkScripts reports the scripts that a rule names, but that do not exist.
func (r *rule) checkScripts(t *testing.T) {
	for _, script := range r.scripts {
		if _, err := os.Stat(filepath.Join(root, scriptsDir, script+".txt")); err != nil {
			t.Errorf("%s: %v", r.name, err)
		}
	}
}

func TestPageHasARowForEachRule(t *testing.T) {
	rules := loadSource(t).rules(t)
	var want strings.Builder
	for _, c := range capabilities {
		own := slices.DeleteFunc(slices.Clone(rules), func(r rule) bool { return r.capability != c.name })
		if len(own) > 0 {
			fmt.Fprintf(&want, "\n## %s\n\n| rule | decides | gossip fields used |\n|---|---|---|\n", c.heading)
		}
		for _, r := range own {
			r.checkScripts(t)
			want.WriteString(r.row())
		}
	}
	introduction, tables := readPage(t)
	if *update {
		if err := os.WriteFile(filepath.Join(root, pagePath), []byte(introduction+marker+want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := gocmp.Diff(want.String(), tables); diff != "" {
		t.Errorf("%s is out of date; run make generate (-want +got):\n%s", pagePath, diff)
	}
}

// The introduction, with its order of one evaluation, names code as `package.name`, in any package of the engine or the election.
func TestIntroductionNamesWhatExists(t *testing.T) {
	var packages []string
	declaredIn := map[string][]string{}
	for _, pkg := range loadSource(t).packages {
		packages = append(packages, pkg.Name)
		for name, object := range pkg.TypesInfo.Defs {
			if object != nil && !slices.Contains(declaredIn[name.Name], pkg.Name) {
				declaredIn[name.Name] = append(declaredIn[name.Name], pkg.Name)
			}
		}
	}
	introduction, _ := readPage(t)
	matches := regexp.MustCompile("`("+strings.Join(packages, "|")+")\\.(\\w+)`").FindAllStringSubmatch(introduction, -1)
	if len(matches) == 0 {
		t.Errorf("%s names no function", pagePath)
	}
	for _, match := range matches {
		if pkg, name := match[1], match[2]; !slices.Contains(declaredIn[name], pkg) {
			t.Errorf("%s names %s.%s, which does not exist; the packages with that name are %v", pagePath, pkg, name, declaredIn[name])
		}
	}
}
