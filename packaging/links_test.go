package packaging

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var (
	fences   = regexp.MustCompile("(?ms)^```.*?\\n```")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headings = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	unslug   = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// brokenLinks lists the links of all Markdown files below a directory that lead to no
// file in it, or to no heading.
func brokenLinks(t *testing.T, root string, files []string) []string {
	t.Helper()
	var broken []string
	for _, name := range files {
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(fences.ReplaceAllString(text(t, root, name), ""), -1) {
			to, anchor, _ := strings.Cut(m[1], "#")
			if strings.Contains(to, "://") {
				continue
			}
			target := name
			if to != "" {
				target = filepath.Join(filepath.Dir(name), to)
			}
			there := slices.ContainsFunc(files, func(f string) bool { return f == target || strings.HasPrefix(f, target+"/") })
			if !there || anchor != "" && !slices.Contains(anchors(text(t, root, target)), anchor) {
				broken = append(broken, name+": "+m[1])
			}
		}
	}
	return broken
}

func text(t *testing.T, root, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// anchors are the headings of a file as links name them.
func anchors(markdown string) []string {
	var all []string
	for _, m := range headings.FindAllStringSubmatch(fences.ReplaceAllString(markdown, ""), -1) {
		all = append(all, strings.ReplaceAll(unslug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

// filesBelow lists the files of some directories or files, relative to root.
func filesBelow(t *testing.T, root string, names ...string) []string {
	t.Helper()
	var all []string
	for _, name := range names {
		err := filepath.WalkDir(filepath.Join(root, name), func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				path, err = filepath.Rel(root, path)
				all = append(all, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// TestLinksOfTheManualLeadSomewhere, in the tree and among what packages ship of it.
func TestLinksOfTheManualLeadSomewhere(t *testing.T) {
	files := filesBelow(t, "..", "README.md", "README.zh.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE",
		"docs", "lab", "packaging/monitoring")
	if diff := cmp.Diff([]string(nil), brokenLinks(t, "..", files)); diff != "" {
		t.Error(diff)
	}
}

// TestStartPagesAgree: both languages have the same commands, files and output.
func TestStartPagesAgree(t *testing.T) {
	english, chinese := fences.FindAllString(text(t, "..", "docs/getting-started/start.md"), -1), fences.FindAllString(text(t, "..", "docs/getting-started/start.zh.md"), -1)
	if diff := cmp.Diff(english, chinese); diff != "" || len(english) < 9 {
		t.Errorf("(-start.md +start.zh.md):\n%s", diff)
	}
}
