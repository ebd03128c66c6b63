package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// mutant is one change of the source, which is in effect while RHID_MUTANT is its ID.
type mutant struct {
	id       int
	position string
	change   string
}

// mutations has the mutants of some files, and the rules that contain them.
type mutations struct {
	mutants []mutant
	rules   []rule
}

// maxMutants is the size of the table in which a test run counts the mutants that it reaches.
const maxMutants = 1 << 14

// switchSource is added to each mutated package.
const switchSource = `package %s

import ("os"; "strconv"; "syscall")

var activeMutant, _ = strconv.Atoi(os.Getenv("RHID_MUTANT"))

var mutantHits = func() []byte {
	file, err := os.OpenFile(os.Getenv("RHID_MUTANT_HITS"), os.O_RDWR, 0)
	if err != nil { return nil }
	hits, _ := syscall.Mmap(int(file.Fd()), 0, %d, syscall.PROT_WRITE, syscall.MAP_SHARED)
	return hits
}()

func mutated(id int) bool {
	if mutantHits != nil { mutantHits[id] = 1 }
	return id == activeMutant
}

func withoutLimit(id int, hasBegun, whileWaiting, result bool) bool {
	if hasBegun && result != whileWaiting && mutated(id) { return whileWaiting }
	return result
}
`

// instrumenter inserts the switches of all mutants into one file.
type instrumenter struct {
	files   *token.FileSet
	source  string
	mutants []mutant
	edits   []insertion

	conditions []ast.Node // the plain conditions of the current function, if it is a rule
}

type insertion struct {
	offset int
	text   string
}

// instrument returns the source with a switch for each possible mutant, and adds the file's mutants and rules.
func (all *mutations) instrument(path, source string) (string, error) {
	in := instrumenter{files: token.NewFileSet(), source: source, mutants: all.mutants}
	file, err := parser.ParseFile(in.files, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	for _, declaration := range file.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		first := len(in.mutants)
		scripts := scriptsOf(function)
		in.conditions = nil
		if scripts != nil {
			in.conditions = plainConditions(function)
		}
		in.walk(function.Body)
		if scripts != nil {
			own := slices.Clone(in.mutants[first:])
			all.rules = append(all.rules, rule{file: path, function: function.Name.Name, scripts: scripts, mutants: own})
		}
	}
	all.mutants = in.mutants
	return in.editedSource(), nil
}

// plainConditions returns the calls and fields that are a whole condition of an if, or the whole result of a function that returns a bool.
// They have no operator to change, and a short rule may consist of nothing else.
func plainConditions(function *ast.FuncDecl) (found []ast.Node) {
	add := func(expr ast.Expr) {
		switch expr.(type) {
		case *ast.CallExpr, *ast.SelectorExpr:
			found = append(found, expr)
		}
	}
	results := function.Type.Results
	returnsBool := results.NumFields() == 1 && types.ExprString(results.List[0].Type) == "bool"
	ast.Inspect(function.Body, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncLit:
			return false
		case *ast.IfStmt:
			add(n.Cond)
		case *ast.ReturnStmt:
			if returnsBool && len(n.Results) == 1 {
				add(n.Results[0])
			}
		}
		return true
	})
	return found
}

// editedSource returns the source with all insertions.
func (in *instrumenter) editedSource() string {
	slices.SortStableFunc(in.edits, func(a, b insertion) int { return cmp.Compare(a.offset, b.offset) })
	var out strings.Builder
	done := 0
	for _, edit := range in.edits {
		out.WriteString(in.source[done:edit.offset] + edit.text)
		done = edit.offset
	}
	return out.String() + in.source[done:]
}

// walk visits nodes in source order. It inserts text both before and after it visits a node's children, so that the
// insertions nest.
func (in *instrumenter) walk(node ast.Node) {
	if slices.Contains(in.conditions, node) {
		in.negate(node, node.Pos(), "negate")
		return
	}
	switch n := node.(type) {
	case *ast.GenDecl:
		if n.Tok == token.CONST {
			return
		}
	case *ast.BinaryExpr:
		if n.Op == token.LAND || n.Op == token.LOR { // De Morgan: negating the operands and the result swaps the operator
			flip := in.add(n, n.OpPos, "swap "+n.Op.String())
			in.wrap(n, "("+flip+" != (", "))", func() {
				in.wrap(n.X, "("+flip+" != (", "))", func() { in.walk(n.X) })
				in.wrap(n.Y, "("+flip+" != (", "))", func() { in.walk(n.Y) })
			})
			return
		}
		if n.Op.Precedence() == token.EQL.Precedence() {
			in.negate(n, n.OpPos, "negate "+n.Op.String())
			return
		}
	case *ast.UnaryExpr:
		if n.Op == token.NOT {
			in.negate(n, n.Pos(), "remove !")
			return
		}
	case *ast.Ident:
		if n.Name == "true" || n.Name == "false" {
			in.negate(n, n.Pos(), "flip")
		}
	case *ast.BranchStmt:
		if n.Tok == token.CONTINUE {
			in.wrap(n, "if "+in.add(n, n.Pos(), "break for")+" { break }; ", "", func() {})
		}
	case *ast.ExprStmt:
		in.wrap(n, "func() { if !"+in.add(n, n.Pos(), "omit")+" { ", " } }()", func() { in.children(n) })
		return
	}
	in.children(node)
}

func (in *instrumenter) children(parent ast.Node) {
	ast.Inspect(parent, func(child ast.Node) bool {
		if child != nil && child != parent {
			in.walk(child)
		}
		return child == parent
	})
}

func (in *instrumenter) negate(n ast.Node, at token.Pos, change string) {
	in.wrap(n, "("+in.add(n, at, change)+" != (", "))", func() { in.children(n) })
}

func (in *instrumenter) wrap(n ast.Node, before, after string, inside func()) {
	in.edits = append(in.edits, insertion{offset: in.files.Position(n.Pos()).Offset, text: before})
	inside()
	in.edits = append(in.edits, insertion{offset: in.files.Position(n.End()).Offset, text: after})
}

func (in *instrumenter) text(n ast.Node) string {
	return in.source[in.files.Position(n.Pos()).Offset:in.files.Position(n.End()).Offset]
}

// add registers a mutant, and returns the expression that is true while it is in effect.
func (in *instrumenter) add(n ast.Node, at token.Pos, change string) string {
	id := len(in.mutants) + 1
	in.mutants = append(in.mutants, mutant{id: id, position: in.files.Position(at).String(),
		change: fmt.Sprintf("%s: %.110s", change, strings.Join(strings.Fields(in.text(n)), " "))})
	return fmt.Sprintf("mutated(%d)", id)
}
