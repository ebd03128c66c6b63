package compat

import (
	"errors"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

var loadPackages = sync.OnceValues(func() ([]*packages.Package, error) {
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.LoadSyntax, Dir: sourceDir(),
		BuildFlags: []string{"-trimpath", "-buildvcs=false"}, Env: append(os.Environ(), "CGO_ENABLED=0"),
	}, "./...")
	for _, pkg := range loaded {
		for _, problem := range pkg.Errors {
			err = errors.Join(err, problem)
		}
	}
	return loaded, err
})

func sourcePackages(t *testing.T) []*packages.Package {
	t.Helper()
	loaded, err := loadPackages()
	check(t, err)
	return loaded
}

func TestGoAPI(t *testing.T) {
	t.Parallel()
	current := &apidiff.Module{Path: "rhid"}
	for _, pkg := range sourcePackages(t) {
		if pkg.Name != "main" && len(pkg.GoFiles) > 0 && !strings.Contains(pkg.PkgPath, "/internal/") {
			current.Packages = append(current.Packages, pkg.Types)
		}
	}
	forEachRelease(t, "go-api", func(t *testing.T, dir string) {
		if recording() {
			writeAPI(t, dir, current)
		}
		for _, change := range incompatibleChanges(readAPI(t, dir), current) {
			t.Errorf("incompatible change: %s", change.Message)
		}
	})
}

func incompatibleChanges(older, newer *apidiff.Module) []apidiff.Change {
	return slices.DeleteFunc(apidiff.ModuleChanges(older, newer).Changes, func(change apidiff.Change) bool { return change.Compatible })
}

func writeAPI(t *testing.T, dir string, module *apidiff.Module) {
	for _, pkg := range module.Packages {
		var data strings.Builder
		// The empty file set leaves source paths out.
		check(t, gcexportdata.Write(&data, token.NewFileSet(), pkg))
		writeFile(t, dir+"/"+strings.ReplaceAll(pkg.Path(), "/", ".")+".export", data.String())
	}
}

func readAPI(t *testing.T, dir string) *apidiff.Module {
	module := &apidiff.Module{Path: "rhid"}
	imports := map[string]*types.Package{}
	for _, file := range glob(t, dir+"/*.export") {
		path := strings.ReplaceAll(strings.TrimSuffix(filepath.Base(file), ".export"), ".", "/")
		pkg, err := gcexportdata.Read(strings.NewReader(readFile(t, file)), token.NewFileSet(), imports, path)
		check(t, err)
		module.Packages = append(module.Packages, pkg)
	}
	return module
}
