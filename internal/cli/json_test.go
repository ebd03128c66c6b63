package cli

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/cli/clientprobe"
	"rhid/internal/config"
	"rhid/services"
)

var update = flag.Bool("update", false, "write testdata/json.md anew")

const jsonPage = "testdata/json.md"

// meaningsFile has a line "Type.field meaning" for each JSON field.
const meaningsFile = "testdata/json-fields.txt"

const jsonHead = `# The fields of -o json

What commands print with ` + "`-o json`" + `, and what the control socket answers.
Times are RFC 3339, and omitted if they are not set. A number has its unit in its name.
A later release may add fields, but does not remove, rename or retype these.

<!-- Generated: go test ./internal/cli -run TestJSON -update -->
`

// printed are the commands with what they print.
func printed() []struct {
	command string
	value   any
} {
	return []struct {
		command string
		value   any
	}{
		{"rhid status", control.Status{}},
		{"rhid status servers", control.Servers{}},
		{"rhid explain SERVICE", control.Explanation{}},
		{"rhid explain name:NAME", control.NameExplanation{}},
		{"rhid events", control.Event{}},
		{"rhid checks", []control.CheckState{}},
		{"rhid checks test", []control.CheckTest{}},
		{"rhid checks types", []config.TypeDoc{}},
		{"rhid probe VIP:PORT", clientprobe.ProbeEvent{}},
		{"rhid plan", []services.Outlook{}},
		{"rhid drill", control.DrillReport{}},
		{"rhid config diff", []services.Outlook{}},
		{"rhid config check", checkReport{}},
		{"rhid audit availability", AvailabilityReport{}},
		{"rhid doctor", control.Diagnosis{}},
		{"rhid cleanup", cleanupReport{}},
		{"rhid drain, undrain, switch, failback, reload, rollout", CommandReport{}},
		{"POST /v1/intents", control.Intent{}},
		{"POST /v1/reports", control.Report{}},
	}
}

var snakeCase = regexp.MustCompile(`^[a-z0-9]+(_[a-z0-9]+)*$`)

// jsonFields writes one table for each type, and complains of what is not in one style.
type jsonFields struct {
	t     *testing.T
	names map[string]reflect.Type
	seen  map[reflect.Type]bool
	out   bytes.Buffer

	meanings map[string]string // by Type.field
}

// name is the heading of a type.
func (j *jsonFields) name(t reflect.Type) string {
	name := t.Name()
	if other, taken := j.names[name]; taken && other != t {
		name = strings.ToUpper(path.Base(t.PkgPath())[:1]) + path.Base(t.PkgPath())[1:] + name
	}
	j.names[name] = t
	return name
}

// form is a type in words. A type with fields is listed further down.
func (j *jsonFields) form(t reflect.Type, next *[]reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case t == reflect.TypeFor[json.RawMessage]():
		return "anything"
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), t.Kind() == reflect.String:
		return "text"
	case t.Implements(reflect.TypeFor[json.Marshaler]()) && t.Kind() == reflect.Slice:
		return "list of text"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return j.form(t.Elem(), next)
	case reflect.Slice:
		return "list of " + j.form(t.Elem(), next)
	case reflect.Map:
		return "by name: " + j.form(t.Elem(), next)
	case reflect.Bool:
		return "true or false"
	case reflect.Struct:
		*next = append(*next, t)
		return fmt.Sprintf("[%s](#%s)", j.name(t), strings.ToLower(j.name(t)))
	default:
		return "number"
	}
}

func (j *jsonFields) fields(heading string, t reflect.Type, next *[]reflect.Type) {
	for f := range t.Fields() {
		tag, tagged := f.Tag.Lookup("json")
		name, options, _ := strings.Cut(tag, ",")
		switch {
		case f.Anonymous && !tagged:
			j.fields(heading, f.Type, next)
			continue
		case !f.IsExported() || tag == "-":
			continue
		case !snakeCase.MatchString(name):
			j.t.Errorf("%s.%s is called %q in JSON, which is not snake_case", t, f.Name, name)
		case f.Type == reflect.TypeFor[time.Duration]():
			j.t.Errorf("%s.%s is a number of nanoseconds in JSON: use checks.Millis and a name with its unit", t, f.Name)
		case f.Type == reflect.TypeFor[time.Time]() && !strings.Contains(options, "omitzero"):
			j.t.Errorf("%s.%s is there in JSON also when it is zero: use omitzero", t, f.Name)
		}
		// An embedded type that has its own table is described only once.
		meaning := cmp.Or(j.meanings[heading+"."+name], j.meanings[j.name(t)+"."+name])
		if meaning == "" {
			j.t.Errorf("%s.%s is not described: add it to %s", heading, name, meaningsFile)
		}
		fmt.Fprintf(&j.out, "| `%s` | %s | %s |\n", name, j.form(f.Type, next), meaning)
	}
}

// TestJSONIsInOneStyle walks all that is printed as JSON, and compares its fields with
// those that the manual promises.
func TestJSONIsInOneStyle(t *testing.T) {
	j := &jsonFields{t: t, seen: map[reflect.Type]bool{}, names: map[string]reflect.Type{}, meanings: readMeanings(t)}
	j.out.WriteString(jsonHead + "\n| command or request | form |\n|---|---|\n")
	var next []reflect.Type
	for _, p := range printed() {
		fmt.Fprintf(&j.out, "| `%s` | %s |\n", p.command, j.form(reflect.TypeOf(p.value), &next))
	}
	for len(next) > 0 {
		typ := next[0]
		next = next[1:]
		if j.seen[typ] {
			continue
		}
		j.seen[typ] = true
		fmt.Fprintf(&j.out, "\n## %s\n\n| field | form | meaning |\n|---|---|---|\n", j.name(typ))
		var inner []reflect.Type
		j.fields(j.name(typ), typ, &inner)
		next = slices.Concat(inner, next)
	}
	if *update {
		if err := os.WriteFile(jsonPage, j.out.Bytes(), 0o644); err != nil { //nolint:gosec // the manual is for everybody
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(jsonPage)
	if err != nil {
		t.Fatal(err)
	}
	now := lines(j.out.String())
	for line := range lines(string(page)) {
		if !now[line] {
			t.Errorf("testdata/json.md promises what is no longer so: %s", line)
		}
	}
}

// lines are those of a page, each with its heading.
func lines(page string) map[string]bool {
	out := map[string]bool{}
	heading := ""
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "## ") {
			heading = strings.TrimSpace(line) + ": "
		}
		out[heading+strings.TrimSpace(line)] = true
	}
	return out
}

func readMeanings(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(meaningsFile)
	if err != nil {
		t.Fatal(err)
	}
	meanings := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if field, meaning, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			meanings[field] = meaning
		}
	}
	return meanings
}
