package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Lines of go list's output. ROOT stands for the test's directory.
const (
	std     = `{"ImportPath": "fmt", "Standard": true, "Dir": "ROOT/go/src/fmt"}`
	own     = `{"ImportPath": "rhid", "Dir": "ROOT/rhid", "Module": {"Path": "rhid", "Main": true, "Dir": "ROOT/rhid"}}`
	a       = `{"ImportPath": "a", "Dir": "ROOT/a", "Module": {"Path": "a", "Version": "v1.0.0", "Dir": "ROOT/a"}}`
	aNested = `{"ImportPath": "a/x/y", "Dir": "ROOT/a/x/y", "Module": {"Path": "a", "Version": "v1.0.0", "Dir": "ROOT/a"}}`
	b       = `{"Dir": "ROOT/b", "Module": {"Path": "b", "Version": "v0.2.0", "Dir": "ROOT/b"}}`
	forked  = `{"Dir": "ROOT/b", "Module": {"Path": "a", "Version": "v1.0.0", "Dir": "ROOT/b", "Replace": {"Path": "b", "Version": "v0.2.0"}}}`
	sys     = `{"Dir": "ROOT/sys", "Module": {"Path": "golang.org/x/sys", "Version": "v0.1.0", "Dir": "ROOT/sys"}}`
)

// generate runs the command on a tree whose files contain their own path. A trailing "!" makes an empty file.
func generate(t *testing.T, list, files string) (string, error) {
	t.Helper()
	root := t.TempDir()
	for name := range strings.FieldsSeq(files) {
		name, empty := strings.CutSuffix(name, "!")
		text := "text of " + name + "\n"
		if empty {
			text = ""
		}
		if err := os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	err := run(strings.NewReader(strings.ReplaceAll(list, "ROOT", root)), &out, filepath.Join(root, "go"), "go1.26.0")
	if strings.Contains(out.String(), root) {
		t.Errorf("the notices depend on the build directory:\n%s", &out)
	}
	return out.String(), err
}

func TestNotices(t *testing.T) {
	for _, tc := range []struct {
		name, list, files string
		want              []string // titles and file contents
	}{
		{
			"sorted, once each, without the main module", b + a + own + std + a,
			"a/LICENSE b/COPYING rhid/LICENSE go/LICENSE go/PATENTS go/src/fmt/print.go",
			[]string{
				"Go standard library go1.26.0", "text of go/LICENSE", "text of go/PATENTS",
				"a v1.0.0", "text of a/LICENSE", "b v0.2.0", "text of b/COPYING",
			},
		},
		{
			"an embedded library", `{"Dir": "ROOT/rhid", "Module": {"Main": true}, "EmbedFiles": ["page.js", "static/lib-1.0/LICENSE"]}`,
			"rhid/page.js rhid/static/lib-1.0/LICENSE", []string{"lib-1.0", "text of rhid/static/lib-1.0/LICENSE"},
		},
		{
			"notices but no source files", a,
			"a/LICENSE-APACHE-2.0.txt a/Licence.md a/NOTICE.txt a/license.go a/notice_response.go a/README.md",
			[]string{"a v1.0.0", "text of a/LICENSE-APACHE-2.0.txt", "text of a/Licence.md", "text of a/NOTICE.txt"},
		},
		{
			"nested licences of linked packages only", aNested, "a/LICENSE a/x/LICENSE a/x/y/y.go a/unused/LICENSE",
			[]string{"a v1.0.0", "text of a/LICENSE", "text of a/x/LICENSE"},
		},
		{"replaced module", forked, "b/LICENSE", []string{"a v1.0.0, replaced by b v0.2.0", "text of b/LICENSE"}},
		{
			"GOROOT of a distribution", std + sys, "go/src/fmt/print.go sys/LICENSE",
			[]string{"Go standard library go1.26.0", "text of sys/LICENSE", "golang.org/x/sys v0.1.0", "text of sys/LICENSE"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, err := generate(t, tc.list, tc.files)
			if err != nil {
				t.Fatal(err)
			}
			layout := regexp.MustCompile(`^(=*|--- .* ---)$`)
			got := slices.DeleteFunc(strings.Split(strings.TrimPrefix(out, preamble), "\n"), layout.MatchString)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestIncompleteNoticesAreRefused(t *testing.T) {
	for _, tc := range []struct{ name, list, files, want string }{
		{"every module without a licence is named", a + b, "a/a.go b/b.go", `a v1.0.0 has no licence file.*\nb v0.2.0 has no licence file`},
		{"only a notice", a, "a/NOTICE a/license.go", "a v1.0.0 has no licence file"},
		{"empty licence", a, "a/LICENSE!", "a v1.0.0 has no licence file"},
		{"directory named like a licence", a, "a/license/license.go", "a v1.0.0 has no licence file"},
		{"only a nested licence", aNested, "a/x/y/LICENSE", "a v1.0.0 has no licence file"},
		{"standard library", std + a, "go/src/fmt/print.go a/LICENSE", "Go standard library go1.26.0 has no licence file"},
		{"module not downloaded", `{"ImportPath": "a", "Dir": "ROOT/a", "Module": {"Path": "a"}}`, "", "outside the directory of a"},
		{"no module", `{"ImportPath": "a"}`, "", "package a is in no module"},
		{"empty list", "", "", "names no dependency"},
		{"truncated list", a + b[:20], "a/LICENSE", "reading the package list"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			out, err := generate(t, tc.list, tc.files)
			if err == nil || !regexp.MustCompile(tc.want).MatchString(err.Error()) || out != "" {
				t.Errorf("got error %v and output %q, want %q and no output", err, out, tc.want)
			}
		})
	}
}
