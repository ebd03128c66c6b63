package compat

import (
	"errors"
	"go/ast"
	"go/constant"
	"go/types"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

// These tests read the source for what a short run does not show: rare alarms, optional
// fields and gossip. They match by content, so a declaration may be renamed or moved.

var (
	alarmConstant = regexp.MustCompile(`^(Alarm|Problem)[A-Z]`)
	// Not an interface of rhid: the output of routers, the data of the page's own script, and the tools for tests and releases.
	foreignJSON = regexp.MustCompile(`/(packaging|readback|test|web)\b`)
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

// TestAlarmCodes wants a use of each code that the release both raises and documents.
func TestAlarmCodes(t *testing.T) {
	t.Parallel()
	used := facts{}
	manual := readManual(t, "reference/alarms.md")
	for _, pkg := range sourcePackages(t) {
		for _, object := range pkg.TypesInfo.Uses {
			c, ok := object.(*types.Const)
			if !ok || c.Val().Kind() != constant.String {
				continue
			}
			code := constant.StringVal(c.Val())
			if !recording() || (alarmConstant.MatchString(c.Name()) && strings.Contains(manual, code)) {
				used[code] = true
			}
		}
	}
	withLatestRelease(t, "alarm-codes.txt", used.verify)
}

// TestMetricDeclarations covers the types and labels of metrics that a scrape on loopback lacks,
// such as those of BFD and path probes. It reads calls of the form gauge(name, help, labels...).
func TestMetricDeclarations(t *testing.T) {
	t.Parallel()
	f := facts{}
	for _, pkg := range sourcePackages(t) {
		for expression := range pkg.TypesInfo.Types {
			if call, ok := expression.(*ast.CallExpr); ok {
				addMetric(f, pkg.TypesInfo, call)
			}
		}
	}
	withLatestRelease(t, "metric-declarations.txt", f.verify)
}

func addMetric(f facts, info *types.Info, call *ast.CallExpr) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || len(call.Args) < 2 || !slices.Contains([]string{"gauge", "counter", "histogram"}, method.Sel.Name) {
		return
	}
	text := func(argument ast.Expr) string {
		if value := info.Types[argument].Value; value != nil && value.Kind() == constant.String {
			return constant.StringVal(value)
		}
		return "?"
	}
	f.addf("rhid_%s %s", text(call.Args[0]), method.Sel.Name)
	for _, label := range call.Args[2:] {
		f.addf("rhid_%s has label %s", text(call.Args[0]), text(label))
	}
}

// TestJSONStructs wants, for each released struct with JSON tags, one with all its fields.
func TestJSONStructs(t *testing.T) {
	t.Parallel()
	current := jsonStructs(t)
	withLatestRelease(t, "json-structs.txt", func(t *testing.T, file string) {
		if recording() {
			lines := facts{}
			for name, fields := range current {
				lines.addf("%s %s", name, strings.Join(fields.sorted(), " "))
			}
			lines.save(t, file)
		}
		for _, line := range readLines(t, file) {
			words := strings.Fields(line)
			name := words[0]
			want := words[1:]
			lost := want
			for _, fields := range successors(name, current) {
				if missing := fields.missing(want); len(missing) < len(lost) {
					lost = missing
				}
			}
			if len(lost) > 0 {
				t.Errorf("%s lost the JSON fields %v", name, lost)
			}
		}
	})
}

// successors returns the structs that a released one may have become. It prefers those with the
// same package and type name, then the same type name, so that after a move an unrelated struct
// with more fields cannot hide a loss. A renamed struct may be any.
func successors(released string, current map[string]facts) (found []facts) {
	for _, suffix := range []string{released, "/" + path.Base(released), path.Ext(released), ""} {
		for name, fields := range current {
			if strings.HasSuffix(strings.ToLower(name), strings.ToLower(suffix)) { // a move may export it
				found = append(found, fields)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

func jsonStructs(t *testing.T) map[string]facts {
	structs := map[string]facts{}
	for _, pkg := range sourcePackages(t) {
		if recording() && foreignJSON.MatchString(pkg.PkgPath) {
			continue
		}
		for _, name := range pkg.Types.Scope().Names() {
			if declared, ok := pkg.Types.Scope().Lookup(name).(*types.TypeName); ok {
				fields := facts{}
				addTaggedFields(fields, declared.Type())
				if len(fields) > 0 {
					structs[pkg.PkgPath+"."+name] = fields
				}
			}
		}
	}
	return structs
}

func addTaggedFields(f facts, typ types.Type) {
	s, ok := typ.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for i := range s.NumFields() {
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		switch field := s.Field(i); {
		case name == "" && field.Embedded():
			addTaggedFields(f, field.Type())
		case name != "" && name != "-":
			f.addf("%s:%s", name, jsonType(field.Type()))
		}
	}
}

func jsonType(typ types.Type) string {
	if types.NewMethodSet(typ).Lookup(nil, "MarshalText") != nil {
		return "string"
	}
	switch typ := typ.Underlying().(type) {
	case *types.Pointer:
		return jsonType(typ.Elem())
	case *types.Slice:
		return "[]" + jsonType(typ.Elem())
	case *types.Map:
		return "{}" + jsonType(typ.Elem())
	case *types.Basic:
		if typ.Info()&types.IsNumeric != 0 && typ.Kind() != types.Byte {
			return "number"
		}
		return types.Typ[typ.Kind()].Name()
	default:
		return "object"
	}
}
