package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// bareConjunctions returns the places where && is an operand of || without parentheses. source is nil to read the file.
func bareConjunctions(t *testing.T, path string, source any) (places []token.Position) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(node ast.Node) bool {
		if or, ok := node.(*ast.BinaryExpr); ok && or.Op == token.LOR {
			for _, operand := range []ast.Expr{or.X, or.Y} {
				if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
					places = append(places, files.Position(and.Pos()))
				}
			}
		}
		return true
	})
	return places
}

func TestBareConjunctionsAreFound(t *testing.T) {
	for condition, want := range map[string]int{"a || b && c": 1, "a && b || c && d": 2, "a || (b && c)": 0, "(a || b) && c": 0} {
		if got := bareConjunctions(t, "example.go", "package p; var _ = "+condition); len(got) != want {
			t.Errorf("%s: found %d, want %d", condition, len(got), want)
		}
	}
}

func TestAndHasParenthesesInsideOr(t *testing.T) {
	err := filepath.WalkDir("../../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "bin" || entry.Name() == "dist"):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go"):
			for _, place := range bareConjunctions(t, path, nil) {
				t.Errorf("%s: put parentheses around the && inside this ||", place)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
