// Command vex compares the findings of govulncheck with rhid's OpenVEX document, for `make vuln`.
//
// It reads the output of "govulncheck -format json" from standard input, and fails for each finding that no
// statement covers. That includes findings in code that rhid does not call, because a scanner that
// has only the binary or the SBOM reports those too.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

func main() {
	path := flag.String("statements", "packaging/vex/rhid.openvex.json", "the OpenVEX document")
	flag.Parse()
	if err := check(*path, os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "vex:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

// check prints one line for each finding of the scan, and returns an error unless the document at path covers them all.
func check(path string, scan io.Reader, out io.Writer) error {
	statements, err := readStatements(path)
	if err != nil {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	findings, err := readFindings(scan)
	if err != nil {
		return fmt.Errorf("reading the output of govulncheck: %w", err)
	}
	var uncovered []string
	for _, f := range findings {
		covering := slices.IndexFunc(statements, func(s statement) bool { return s.covers(f) })
		if covering >= 0 {
			fmt.Fprintf(out, "%s in %s: not affected (%s)\n", f.ID, f.Trace[0].Module, statements[covering].Justification)
			continue
		}
		fmt.Fprintln(out, f.describe())
		uncovered = append(uncovered, f.ID)
	}
	if len(uncovered) > 0 {
		return fmt.Errorf("no statement covers %s: upgrade the module, or explain in %s why rhid is not affected",
			strings.Join(uncovered, ", "), path)
	}
	fmt.Fprintln(out, "No known vulnerability affects rhid.")
	return nil
}

// statement is the part of an OpenVEX statement that decides whether it covers a finding.
type statement struct {
	Vulnerability struct{ Name string }
	Products      []struct{ Subcomponents []component }
	Status        string
	Justification string
	Impact        string `json:"impact_statement"`
}

// component names a Go module by its package URL.
type component struct {
	ID string `json:"@id"`
}

func readStatements(path string) ([]statement, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var document struct{ Statements []statement }
	if err := json.Unmarshal(content, &document); err != nil {
		return nil, err
	}
	return document.Statements, nil
}

// covers reports whether the statement says, with a reason, that this vulnerability of this module does not affect rhid.
func (s statement) covers(f finding) bool {
	hasReason := s.Justification != "" && s.Impact != ""
	if s.Vulnerability.Name != f.ID || s.Status != "not_affected" || !hasReason {
		return false
	}
	for _, product := range s.Products {
		if slices.Contains(product.Subcomponents, component{ID: "pkg:golang/" + f.Trace[0].Module}) {
			return true
		}
	}
	return false
}

// finding is a vulnerability in one module. The first frame of its trace is the vulnerable code.
type finding struct {
	ID           string `json:"osv"`
	FixedVersion string `json:"fixed_version"`
	Trace        []struct{ Module, Version, Package, Function string }
}

// readFindings returns one finding for each vulnerability and module, sorted. govulncheck reports a
// vulnerability for the module, then for imported packages, and then for called functions, so the last report says most.
func readFindings(scan io.Reader) ([]finding, error) {
	latest := map[string]finding{}
	scanned := false
	for decoder := json.NewDecoder(scan); ; {
		var message struct {
			SBOM    *struct{}
			Finding *finding
		}
		err := decoder.Decode(&message)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if message.SBOM != nil {
			scanned = true
		}
		if f := message.Finding; f != nil {
			if len(f.Trace) == 0 {
				return nil, fmt.Errorf("the finding %s names no module", f.ID)
			}
			latest[f.ID+" "+f.Trace[0].Module] = *f
		}
	}
	if !scanned {
		return nil, errors.New("it lists no scanned modules; see the error of govulncheck above")
	}
	var findings []finding
	for _, key := range slices.Sorted(maps.Keys(latest)) {
		findings = append(findings, latest[key])
	}
	return findings, nil
}

// describe says how rhid uses the vulnerable code, and which version has the fix.
func (f finding) describe() string {
	code := f.Trace[0]
	use := "rhid links the module"
	switch {
	case code.Function != "":
		use = "rhid calls " + code.Function + " in " + code.Package
	case code.Package != "":
		use = "rhid imports " + code.Package
	}
	fix := "there is no fix"
	if f.FixedVersion != "" {
		fix = "fixed in " + f.FixedVersion
	}
	return fmt.Sprintf("%s in %s %s: %s; %s; see https://pkg.go.dev/vuln/%s", f.ID, code.Module, code.Version, use, fix, f.ID)
}
