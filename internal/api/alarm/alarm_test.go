package alarm

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/google/go-cmp/cmp"
)

func parse(t *testing.T, path string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// fieldsOf returns the values that a composite literal states, by the name of their field.
func fieldsOf(literal *ast.CompositeLit) map[string]ast.Expr {
	fields := map[string]ast.Expr{}
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			fields[nameOf(pair.Key)] = pair.Value
		}
	}
	return fields
}

// nameOf returns the last identifier of a name such as control.Alarm or []Row, and "" for any other expression.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.ArrayType:
		return nameOf(e.Elt)
	default:
		return ""
	}
}

// stringOf returns the value of a string literal, and "" for any other expression.
func stringOf(e ast.Expr) string {
	if literal, ok := e.(*ast.BasicLit); ok {
		if text, err := strconv.Unquote(literal.Value); err == nil {
			return text
		}
	}
	return ""
}

// literalsOf returns the composite literals of a type, including the elements of its slices.
func literalsOf(file *ast.File, typeName string) (found []*ast.CompositeLit) {
	for node := range ast.Preorder(file) {
		literal, ok := node.(*ast.CompositeLit)
		if !ok || nameOf(literal.Type) != typeName {
			continue
		}
		if _, isSlice := literal.Type.(*ast.ArrayType); !isSlice {
			found = append(found, literal)
			continue
		}
		for _, element := range literal.Elts {
			if inner, ok := element.(*ast.CompositeLit); ok {
				found = append(found, inner)
			}
		}
	}
	return found
}

// The source is read because a value cannot show whether false or nil was meant or forgotten.
func TestEveryRowStatesEveryPart(t *testing.T) {
	paths, err := filepath.Glob("rows_*.go")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, path := range paths {
		for _, row := range literalsOf(parse(t, path), "Row") {
			count++
			stated := fieldsOf(row)
			for _, field := range reflect.VisibleFields(reflect.TypeFor[Row]()) {
				isOptional := field.Name == "Links" || field.Name == "Variants"
				if stated[field.Name] == nil && !isOptional {
					t.Errorf("%s: the row %s does not state %s", path, stringOf(stated["Code"]), field.Name)
				}
			}
		}
	}
	if count != len(Rows()) || count != len(rowsByCode) {
		t.Errorf("rows_*.go have %d rows, and the catalogue has %d with %d different codes", count, len(Rows()), len(rowsByCode))
	}
}

func TestRowsAndVariantsAreValid(t *testing.T) {
	for _, row := range append(Rows(), Lookup("from-a-newer-release")) {
		checkRow(t, &row)
		for _, variant := range row.Variants {
			if variant.Cause == "" {
				t.Errorf("%s: a variant has no cause", row.Code)
			}
			checkRow(t, new(row.For(variant.Cause)))
		}
	}
}

func checkRow(t *testing.T, row *Row) {
	t.Helper()
	isChinese := func(text string) bool {
		return strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.Han, r) })
	}
	command := row.Expand(Arguments{})
	allText := row.English.Meaning + row.English.Advice + row.Chinese.Meaning + row.Chinese.Advice
	for requirement, isMet := range map[string]bool{
		"a severity":                            row.Severity.Rank() >= 0,
		"a scope":                               row.Scope == ClusterWide || row.Scope == OneNode,
		"a grade":                               slices.Contains([]Grade{GradeProblem, GradeWarning, GradeOwnCheck}, row.Grade),
		"a command with known placeholders":     command != "" && !regexp.MustCompile(`\{[a-z-]+\}`).MatchString(command),
		"both titles":                           row.English.Title != "" && row.Chinese.Title != "",
		"full English sentences":                strings.HasSuffix(row.English.Meaning, ".") && strings.HasSuffix(row.English.Advice, "."),
		"Chinese texts":                         isChinese(row.Chinese.Meaning) && isChinese(row.Chinese.Advice),
		"texts without links or line breaks":    !strings.ContainsAny(allText, "[]|<>*\n"),
		"a red headline only if it is critical": !row.Headline.AffectsClients() || row.Severity == Critical,
	} {
		if !isMet {
			t.Errorf("the row %s needs %s", row.Code, requirement)
		}
	}
}

func TestOnlyKnownAndEquallySeriousAlarmsAreCauses(t *testing.T) {
	for _, row := range Rows() {
		for _, rule := range row.Follows {
			for _, code := range rule.Codes {
				cause, known := rowsByCode[code]
				if !known {
					t.Errorf("%s follows %s, which has no row", row.Code, code)
				} else if row.Severity == Critical && cause.Severity != Critical {
					t.Errorf("the critical alarm %s would be hidden under %s", row.Code, code)
				}
			}
		}
	}
}

// A misspelt kind would match nothing, and no other test might notice.
func TestDiagnosisRulesNameKnownKinds(t *testing.T) {
	page, err := os.ReadFile("../../../docs/how-to/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range allConsequences() {
		kinds := slices.Clone(entry.effects)
		for _, rule := range entry.rules {
			kinds = append(kinds, rule.Codes...)
		}
		for _, kind := range kinds {
			code, _, _ := strings.Cut(kind, "/")
			if _, isAlarm := rowsByCode[code]; !isAlarm && code != "*" && code != ShutOut && !strings.Contains(string(page), "`"+code+"`") {
				t.Errorf("%s is neither an alarm nor on doctor's page", kind)
			}
		}
	}
}

// raisedCodes returns the alarm codes in a file: constants such as AlarmIsolated and those of the type ProblemCode,
// and string literals where an alarm is made.
func raisedCodes(file *ast.File) (codes []string) {
	for _, literal := range literalsOf(file, "Alarm") {
		codes = append(codes, stringOf(fieldsOf(literal)["Code"]))
	}
	codePosition := map[string]int{"Alarm": 0, "alarmAt": 2, "Raise": 0}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.ValueSpec:
			isCode := strings.HasPrefix(node.Names[0].Name, "Alarm") || nameOf(node.Type) == "ProblemCode"
			if isCode && len(node.Values) > 0 {
				codes = append(codes, stringOf(node.Values[0]))
			}
		case *ast.CallExpr:
			if i, raises := codePosition[nameOf(node.Fun)]; raises && i < len(node.Args) {
				codes = append(codes, stringOf(node.Args[i]))
			}
		}
	}
	return slices.DeleteFunc(codes, func(code string) bool { return code == "" })
}

func TestEveryRaisedCodeHasARowAndEveryRowIsRaised(t *testing.T) {
	raised := map[string]bool{}
	for _, dir := range []string{"../../../cluster", "../.."} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if path == "../../test" {
				return fs.SkipDir
			}
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				for _, code := range raisedCodes(parse(t, path)) {
					raised[code] = true
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(raised)), slices.Sorted(maps.Keys(rowsByCode))); diff != "" {
		t.Errorf("each alarm code needs a row in rows_*.go (-raised +rows):\n%s", diff)
	}
}

func TestUnknownCodeIsAWarning(t *testing.T) {
	row := Lookup("from-a-newer-release")
	if row.Severity != Warning || row.Grade != GradeWarning || row.English.Title != "from-a-newer-release" {
		t.Errorf("got %+v", row)
	}
}

func TestCauseSelectsAdviceAndCommand(t *testing.T) {
	for _, tt := range []struct {
		code            string
		cause           Cause
		grade           Grade
		advice, command string
	}{
		{"udp-lost", "", GradeProblem, "Open the gossip port", "udp dport 7000 accept"},
		{"udp-lost", "from-a-newer-release", GradeProblem, "Open the gossip port", "udp dport 7000 accept"},
		{"udp-lost", CauseRoundTrip, GradeProblem, `Set "cluster.detection"`, "grep -n detection"},
		{"forwarding", "", GradeProblem, `"rhid doctor"`, "grep -A3 -F '`forwarding`'"},
		{"forwarding", CauseNotice, GradeWarning, "still works", "grep -A3 -F '`forwarding`'"},
		{"forwarding", CauseOutputChain, GradeProblem, "output chain", `oifname { "tunnel", "lo" }`},
		{"forwarding", CauseReversePath, GradeProblem, "reverse-path filter", "IPv6_rpfilter=no"},
		{"forwarding", CauseTunnelSilent, GradeProblem, "tunnel's UDP port", "udp dport 7002 accept"},
		{"no-holder", "", GradeProblem, "each node's fault", "rhid explain '{code}'"},
	} {
		row := Lookup(tt.code).For(tt.cause)
		advice := Plain(row.English.Advice)
		command := row.Expand(Arguments{Service: "'{code}'", TunnelDevice: "tunnel", GossipPort: 7000, ProbePort: 7001, TunnelPort: 7002})
		if row.Grade != tt.grade || !strings.Contains(advice, tt.advice) || !strings.Contains(command, tt.command) {
			t.Errorf("%+v: got %s, %q and %q", tt, row.Grade, advice, command)
		}
	}
}
