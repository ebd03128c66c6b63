package rulepage

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

const root = "../../.."

// gossipedVerdicts are the fields of package cluster that carry a node's verdict, as opposed to its observations and routes.
var gossipedVerdicts = map[string][]string{
	"Path":         {"Suspect", "Confirmed", "SoleObserver", "Unreachable", "Filtered"},
	"ServiceState": {"Serving", "Unprobed", "Refused", "Misses", "Clients", "Attempt"},
}

// source is the engine and the election, with types.
type source struct {
	packages  []*packages.Package
	functions map[types.Object]function
	verdicts  map[types.Object]string // the fields of gossipedVerdicts, and the method that reads Attempt
}

type function struct {
	*ast.FuncDecl

	pkg *packages.Package
}

var loadPackages = sync.OnceValues(func() ([]*packages.Package, error) {
	return packages.Load(&packages.Config{Mode: packages.LoadSyntax, Dir: root}, "./internal/failover/...", "./services", "./cluster")
})

func loadSource(t *testing.T) *source {
	t.Helper()
	loaded, err := loadPackages()
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading the engine: %v", err)
	}
	s := &source{functions: map[types.Object]function{}, verdicts: map[types.Object]string{}}
	for _, pkg := range loaded {
		if pkg.Name == "cluster" {
			s.findVerdicts(t, pkg.Types)
			continue
		}
		s.packages = append(s.packages, pkg)
		for _, file := range pkg.Syntax {
			for _, decl := range file.Decls {
				if decl, ok := decl.(*ast.FuncDecl); ok {
					s.functions[pkg.TypesInfo.Defs[decl.Name]] = function{decl, pkg}
				}
			}
		}
	}
	return s
}

func (s *source) findVerdicts(t *testing.T, cluster *types.Package) {
	member := func(typeName, name string) types.Object {
		object, _, _ := types.LookupFieldOrMethod(cluster.Scope().Lookup(typeName).Type(), true, cluster, name)
		if object == nil {
			t.Fatalf("cluster.%s has no %s", typeName, name)
		}
		return object
	}
	for typeName, fields := range gossipedVerdicts {
		for _, field := range fields {
			s.verdicts[member(typeName, field)] = field
		}
	}
	s.verdicts[member("ServiceState", "LastAttempt")] = "Attempt"
}

// verdictsReadBy lists the gossiped verdicts that a rule reads, itself or through functions that are no rules, in any package.
func (s *source) verdictsReadBy(rule function) []string {
	read := map[string]bool{}
	visited := map[*ast.FuncDecl]bool{}
	var visit func(function)
	visit = func(f function) {
		if visited[f.FuncDecl] {
			return
		}
		visited[f.FuncDecl] = true
		written := assignedNames(f.Body)
		ast.Inspect(f.Body, func(node ast.Node) bool {
			name, ok := node.(*ast.Ident)
			if !ok || written[name] {
				return true
			}
			object := f.pkg.TypesInfo.Uses[name]
			if method, ok := object.(*types.Func); ok {
				object = method.Origin() // A method of a generic type is declared once for all instances.
			}
			if verdict, found := s.verdicts[object]; found {
				read[verdict] = true
			}
			if callee, found := s.functions[object]; found && !isRule(callee.FuncDecl) {
				visit(callee)
			}
			return true
		})
	}
	visit(rule)
	return slices.Sorted(maps.Keys(read))
}

// assignedNames returns the field names that get a value, in an assignment or a composite literal.
func assignedNames(within ast.Node) map[*ast.Ident]bool {
	names := map[*ast.Ident]bool{}
	ast.Inspect(within, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.AssignStmt:
			for _, target := range node.Lhs {
				if field, ok := target.(*ast.SelectorExpr); ok {
					names[field.Sel] = true
				}
			}
		case *ast.KeyValueExpr:
			if key, ok := node.Key.(*ast.Ident); ok {
				names[key] = true
			}
		}
		return true
	})
	return names
}

func TestEachGossipedFlagIsSetInOnePlace(t *testing.T) {
	s := loadSource(t)
	places := map[types.Object][]string{}
	for _, f := range s.functions {
		for name := range assignedNames(f.FuncDecl) {
			field := f.pkg.TypesInfo.Uses[name]
			places[field] = append(places[field], f.pkg.Fset.Position(name.Pos()).String())
		}
	}
	for field, name := range s.verdicts {
		if types.Identical(field.Type(), types.Typ[types.Bool]) && len(places[field]) != 1 {
			t.Errorf("%s is set in %d places, want one: %v", name, len(places[field]), places[field])
		}
	}
}
