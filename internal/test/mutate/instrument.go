package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// mutant is one change of the source, which is in effect while RHID_MUTANT is its ID.
type mutant struct {
	id       int
	position string
	change   string
	script   string // the script that must catch the mutant; set only for a broken rule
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

func mutatedValue[T any](isBroken bool, wrong, right T) T {
	if isBroken { return wrong }
	return right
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
}

type insertion struct {
	offset int
	text   string
}

// instrument returns the source with a switch for each possible mutant, and mutants with the new ones appended.
func instrument(path, source string, mutants []mutant) (string, []mutant, error) {
	in := instrumenter{files: token.NewFileSet(), source: source, mutants: mutants}
	file, err := parser.ParseFile(in.files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return "", nil, err
	}
	for _, declaration := range file.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok {
			in.walk(function.Body)
		}
	}
	return in.editedSource(), in.mutants, nil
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
	code := in.text(n)
	if strings.Contains(code, "mutated(") { // part of a broken rule
		return "false"
	}
	id := len(in.mutants) + 1
	in.mutants = append(in.mutants, mutant{id: id, position: in.files.Position(at).String(),
		change: fmt.Sprintf("%s: %.110s", change, strings.Join(strings.Fields(code), " "))})
	return fmt.Sprintf("mutated(%d)", id)
}
