package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
)

// wait is an expression that tests whether a time is over. Its mutant never finds the time over.
type wait struct {
	id       int
	file     string
	line     int
	function string
	code     string
	source   string // The text of the file.
}

func (w wait) String() string { return fmt.Sprintf("%s:%d %s: %s", w.file, w.line, w.function, w.code) }

// instrumentWaits returns the source with a switch at each wait, and waits with the new ones appended.
//
// The switch changes only the result. The original expression still runs and schedules its evaluation, so a test in
// which a wait never reaches its limit runs exactly as it does without the mutant. Such a test does not count as reaching it.
func instrumentWaits(path, source string, waits []wait) (string, []wait, error) {
	in := instrumenter{files: token.NewFileSet(), source: source}
	file, err := parser.ParseFile(in.files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return "", nil, err
	}
	for _, declaration := range file.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		for node := range ast.Preorder(function) {
			start, whileWaiting := parseWait(node)
			if start == nil {
				continue
			}
			w := wait{
				id: len(waits) + 1, file: path, line: in.files.Position(node.Pos()).Line, function: function.Name.Name,
				code: strings.Join(strings.Fields(in.text(node)), " "), source: source,
			}
			waits = append(waits, w)
			in.wrap(node, fmt.Sprintf("withoutLimit(%d, !(%s).IsZero(), %t, ", w.id, in.text(start), whileWaiting), ")", func() {})
		}
	}
	return in.editedSource(), waits, nil
}

// parseWait recognises Within(t, d), Elapsed(t, d), now.Before(t), and a comparison of now.Sub(t) with a limit.
// It returns t, and the value that the expression has until the time is over. For any other node, t is nil.
func parseWait(node ast.Node) (t ast.Expr, whileWaiting bool) {
	if comparison, ok := node.(*ast.BinaryExpr); ok {
		isLess := comparison.Op == token.LSS || comparison.Op == token.LEQ
		isGreater := comparison.Op == token.GTR || comparison.Op == token.GEQ
		if receiver, method, args := parseCall(comparison.X); isNow(receiver) && method == "Sub" && (isLess || isGreater) {
			return args[0], isLess
		}
	}
	switch receiver, method, args := parseCall(node); {
	case method == "Within" && len(args) == 2, method == "Before" && isNow(receiver):
		return args[0], true
	case method == "Elapsed" && len(args) == 2:
		return args[0], false
	}
	return nil, false
}

// parseCall returns the parts of a method call, or zero values for any other node.
func parseCall(node ast.Node) (receiver ast.Expr, method string, args []ast.Expr) {
	if call, ok := node.(*ast.CallExpr); ok {
		if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
			return selector.X, selector.Sel.Name, call.Args
		}
	}
	return nil, "", nil
}

// isNow reports whether an expression is the variable now, or a field Now.
func isNow(expr ast.Expr) bool {
	switch e := expr.(type) {
	case *ast.Ident:
		return e.Name == "now"
	case *ast.SelectorExpr:
		return e.Sel.Name == "Now"
	}
	return false
}
