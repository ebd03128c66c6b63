package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCheck(t *testing.T) {
	const (
		document = `{"statements": [{"vulnerability": {"name": "GO-1"}, "status": "not_affected",
			"products": [{"subcomponents": [{"@id": "pkg:golang/a"}]}],
			"justification": "vulnerable_code_not_present", "impact_statement": "It is not linked."}]}`
		start  = `{"config": {}} {"SBOM": {}}`
		known  = `{"finding": {"osv": "GO-1", "trace": [{"module": "a", "version": "v1"}]}}`
		called = `{"finding": {"osv": "GO-2", "trace": [{"module": "a", "version": "v1"}]}}
			{"finding": {"osv": "GO-2", "fixed_version": "v2", "trace": [{"module": "a", "version": "v1", "package": "a/p", "function": "F"}]}}`
	)
	for _, c := range []struct {
		name, document, scan, want string
		passes                     bool
	}{
		{"no finding", document, start, "No known vulnerability", true},
		{"a covered finding", document, start + known, "GO-1 in a: not affected (vulnerable_code_not_present)", true},
		{"a called function", document, start + known + called, "GO-2 in a v1: rhid calls F in a/p; fixed in v2", false},
		{"code that is not called", document, start + strings.ReplaceAll(known, "GO-1", "GO-3"), "rhid links the module; there is no fix", false},
		{"another module", document, start + strings.ReplaceAll(known, `"a"`, `"b"`), "no statement covers GO-1", false},
		{"another status", strings.ReplaceAll(document, "not_affected", "affected"), start + known, "no statement covers GO-1", false},
		{"no reason", strings.ReplaceAll(document, "It is not linked.", ""), start + known, "no statement covers GO-1", false},
		{"a scan that failed", document, `{"config": {}}`, "no scanned modules", false},
		{"a scan that was cut off", document, start + known[:20], "unexpected EOF", false},
		{"a finding without a module", document, start + `{"finding": {"osv": "GO-1"}}`, "names no module", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "vex.json")
			if err := os.WriteFile(path, []byte(c.document), 0o600); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			err := check(path, strings.NewReader(c.scan), &out)
			if err != nil {
				out.WriteString(err.Error())
			}
			if (err == nil) != c.passes || !strings.Contains(out.String(), c.want) {
				t.Errorf("got %q; want %q, and a pass: %t", &out, c.want, c.passes)
			}
		})
	}
}

// Each statement says which packages of a module rhid links. If that changes, the statement needs a new review.
func TestStatementsAreTrue(t *testing.T) {
	want := map[string][]string{
		"GO-2026-4736": {"github.com/osrg/gobgp/v3/pkg/packet/bgp", "github.com/osrg/gobgp/v3/pkg/packet/bmp"},
		"GO-2026-5932": {"golang.org/x/crypto/md4"},
	}
	statements, err := readStatements("rhid.openvex.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		list := exec.Command("go", "list", "-deps", "rhid/cmd/rhid")
		list.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0")
		list.Stderr = t.Output()
		linked, err := list.Output()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string][]string{}
		for _, s := range statements {
			module := strings.TrimPrefix(s.Products[0].Subcomponents[0].ID, "pkg:golang/")
			var packages []string
			for name := range strings.FieldsSeq(string(linked)) {
				if strings.HasPrefix(name+"/", module+"/") {
					packages = append(packages, name)
				}
			}
			got[s.Vulnerability.Name] = packages
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("review rhid.openvex.json, because the packages on %s differ (-reviewed +linked):\n%s", arch, diff)
		}
	}
}
