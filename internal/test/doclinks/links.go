// Package doclinks finds broken links between Markdown pages. Its tests check the links, the index and the translations of the manual.
package doclinks

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

var (
	// Fences matches the code blocks of a page.
	Fences   = regexp.MustCompile("(?ms)^```.*?\\n```")
	link     = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headings = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	unslug   = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Broken lists the links in the Markdown files whose target is not among files, or lacks the heading.
func Broken(t *testing.T, root string, files []string) []string {
	t.Helper()
	var broken []string
	valid := validTargets(t, root, files)
	for _, name := range files {
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		for _, target := range linkTargets(t, root, name) {
			if !valid[target] {
				broken = append(broken, name+": "+target)
			}
		}
	}
	return broken
}

// linkTargets returns a page's local links, relative to root and with their anchors.
func linkTargets(t *testing.T, root, page string) []string {
	t.Helper()
	var targets []string
	for _, m := range link.FindAllStringSubmatch(Fences.ReplaceAllString(testfile.Read(t, root, page), ""), -1) {
		switch to := m[1]; {
		case strings.HasPrefix(to, "#"):
			targets = append(targets, page+to)
		case !strings.Contains(to, "://"):
			targets = append(targets, filepath.Join(filepath.Dir(page), to))
		}
	}
	return targets
}

// validTargets returns what a link may name: the files, their directories, and the headings of the Markdown files.
func validTargets(t *testing.T, root string, files []string) map[string]bool {
	t.Helper()
	valid := map[string]bool{}
	for _, name := range files {
		for path := name; path != "."; path = filepath.Dir(path) {
			valid[path] = true
		}
		if strings.HasSuffix(name, ".md") {
			for _, anchor := range anchors(testfile.Read(t, root, name)) {
				valid[name+"#"+anchor] = true
			}
		}
	}
	return valid
}

// anchors returns the link anchors of a page's headings.
func anchors(markdown string) []string {
	var all []string
	for _, m := range headings.FindAllStringSubmatch(Fences.ReplaceAllString(markdown, ""), -1) {
		all = append(all, strings.ReplaceAll(unslug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}
