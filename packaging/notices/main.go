// Command notices prints the licence texts of the Go standard library and of every module and embedded library in a binary.
// It reads the output of "go list -deps -json PACKAGE", and fails if a module has no licence file.
//
//	go list -deps -json ./cmd/rhid | go run ./packaging/notices "$(go env GOROOT)" "$(go env GOVERSION)"
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	standardLibrary = "Go standard library"
	// goLicenceModule has the same licence text as the standard library.
	goLicenceModule = "golang.org/x/sys"

	licenceNames = `(un)?licen[cs]e|copying`
	noticeNames  = licenceNames + `|notice|patents|copyright`

	preamble = `Third-party notices for rhid

The rhid binary contains the components below. The source code of each module
is available under its path and version: go mod download PATH@VERSION
`
)

// listedPackage is the part of go list's output that locates a package's licence.
type listedPackage struct {
	ImportPath, Dir string
	Standard        bool
	Module          *listedModule
	EmbedFiles      []string
}

type listedModule struct {
	Path, Version, Dir string
	Main               bool
	Replace            *listedModule
}

// component is a linked module, or the standard library.
type component struct {
	title string
	root  string
	// dirs holds the linked packages' directories and their parents, relative to root.
	// Code copied from another project keeps its own licence in one of them.
	dirs map[string]bool
}

func main() {
	err := errors.New("usage: go list -deps -json PACKAGE | notices GOROOT GOVERSION")
	if len(os.Args) == 3 {
		err = run(os.Stdin, os.Stdout, os.Args[1], os.Args[2])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "notices:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

// run writes the notices of the listed packages to out. It writes nothing unless every component has a licence.
func run(list io.Reader, out io.Writer, goRoot, goVersion string) error {
	components, err := readComponents(list, goRoot, goVersion)
	if err != nil {
		return err
	}
	// Linux distributions move the licence out of GOROOT.
	std := components[standardLibrary]
	other := components[goLicenceModule]
	if std != nil && other != nil && std.checkLicence() != nil {
		std.root = other.root
		std.dirs = map[string]bool{".": true}
	}
	text := bytes.NewBufferString(preamble)
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(components)) {
		problems = append(problems, components[name].write(text))
	}
	if err := errors.Join(problems...); err != nil {
		return err
	}
	_, err = text.WriteTo(out)
	return err
}

// readComponents groups the listed packages by module path, without the main module.
func readComponents(list io.Reader, goRoot, goVersion string) (map[string]*component, error) {
	components := map[string]*component{}
	decoder := json.NewDecoder(list)
	for {
		var p listedPackage
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("reading the package list: %w", err)
		}
		name := standardLibrary
		title := standardLibrary + " " + goVersion
		root := goRoot
		if !p.Standard {
			m := p.Module
			if m == nil {
				return nil, fmt.Errorf("package %s is in no module", p.ImportPath)
			}
			if m.Main {
				addEmbedded(components, &p)
				continue
			}
			name = m.Path
			title = m.title()
			root = m.Dir
		}
		dir, err := filepath.Rel(root, p.Dir)
		if err != nil || !filepath.IsLocal(dir) {
			return nil, fmt.Errorf("package %s is outside the directory of %s", p.ImportPath, title)
		}
		if components[name] == nil {
			components[name] = &component{title: title, root: root, dirs: map[string]bool{".": true}}
		}
		for ; dir != "."; dir = filepath.Dir(dir) {
			components[name].dirs[dir] = true
		}
	}
	if len(components) == 0 {
		return nil, errors.New("the package list names no dependency")
	}
	return components, nil
}

// addEmbedded adds each embedded directory that has a file LICENSE, such as that of a JavaScript library. Its name is its title.
func addEmbedded(components map[string]*component, p *listedPackage) {
	for _, file := range p.EmbedFiles {
		if dir := filepath.Dir(file); dir != "." && filepath.Base(file) == "LICENSE" {
			title := filepath.Base(dir)
			components[title] = &component{title: title, root: filepath.Join(p.Dir, dir), dirs: map[string]bool{".": true}}
		}
	}
}

func (m *listedModule) title() string {
	title := strings.TrimSpace(m.Path + " " + m.Version)
	if m.Replace != nil {
		title += ", replaced by " + m.Replace.title()
	}
	return title
}

// checkLicence requires a licence at the root: one in a subdirectory covers only that directory.
func (c *component) checkLicence() error {
	files, err := c.find(".", licenceNames)
	if err == nil && len(files) == 0 {
		return fmt.Errorf("%s has no licence file in %s", c.title, c.root)
	}
	return err
}

func (c *component) write(out *bytes.Buffer) error {
	if err := c.checkLicence(); err != nil {
		return err
	}
	rule := strings.Repeat("=", 80)
	fmt.Fprintf(out, "\n%s\n%s\n%s\n", rule, c.title, rule)
	for _, dir := range slices.Sorted(maps.Keys(c.dirs)) {
		files, err := c.find(dir, noticeNames)
		if err != nil {
			return err
		}
		for _, file := range files {
			text, err := os.ReadFile(filepath.Join(c.root, file))
			if err != nil {
				return fmt.Errorf("reading a notice of %s: %w", c.title, err)
			}
			fmt.Fprintf(out, "\n--- %s ---\n\n%s\n", file, bytes.TrimRight(text, "\r\n"))
		}
	}
	return nil
}

// find lists the non-empty text files of dir that have one of the names, as in LICENSE, License.md or LICENSE-MIT.
func (c *component) find(dir, names string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(c.root, dir))
	if err != nil {
		return nil, fmt.Errorf("looking for the notices of %s: %w", c.title, err)
	}
	pattern := regexp.MustCompile(`^(?i:` + names + `)([-_.][A-Z0-9][A-Za-z0-9-]*(\.\d+)*)?(?i:\.(txt|md|rst))?$`)
	var files []string
	for _, entry := range entries {
		if !pattern.MatchString(entry.Name()) {
			continue
		}
		file := filepath.Join(dir, entry.Name())
		info, err := os.Stat(filepath.Join(c.root, file))
		if err != nil {
			return nil, fmt.Errorf("looking for the notices of %s: %w", c.title, err)
		}
		if info.Mode().IsRegular() && info.Size() > 0 {
			files = append(files, file)
		}
	}
	return files, nil
}
