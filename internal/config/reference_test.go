package config

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config/strict"
)

var update = flag.Bool("update", false, "write docs/reference.yaml anew")

const referenceFile = "../../docs/reference.yaml"

const referenceHead = `# Every key of rhid's configuration, with its default and its meaning. This file is
# valid, but it is a reference and not a starting point: use "rhid init" for that.
# A key is explained at its first occurrence, and a check's keys under its type.
# Later occurrences appear only where the value differs from the default.
#
# The comments and defaults are generated from the code. After changing a key:
#   go test ./internal/config -run TestReference -update
`

// TestReference checks that docs/reference.yaml is valid, draws no warning, is up to date and has every key.
func TestReference(t *testing.T) {
	text, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := Parse("reference.yaml", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if warnings := cfg.Written.Warnings; len(warnings) > 0 {
		t.Errorf("docs/reference.yaml shows what rhid advises against:\n%v", warnings)
	}
	if leaks := cfg.Written.Secrets.Leaks; leaks != nil {
		t.Errorf("rhid config check refuses docs/reference.yaml:\n%v", leaks)
	}
	found := map[string]bool{}
	collect(reflect.ValueOf(cfg).Elem(), found)
	// As it was written, without what rhid fills in from other keys.
	doc, err := strict.Read("reference.yaml", text)
	cfg = new(Config)
	if err = errors.Join(err, doc.Decode(cfg)); err != nil {
		t.Fatal(err)
	}
	want := append([]byte(referenceHead+"\n"), renderReference(cfg, readDescriptions(t))...)
	switch {
	case *update:
		if err := os.WriteFile(referenceFile, want, 0o644); err != nil {
			t.Fatal(err)
		}
	case !bytes.Equal(text, want):
		t.Error("docs/reference.yaml is not up to date: go test ./internal/config -run TestReference -update")
	}
	for _, f := range modelFields() {
		if !found[f.name] {
			t.Errorf("docs/reference.yaml lacks %s", f.name)
		}
	}
}

// modelField is a configuration field with its qualified name, such as BGP.hold.
type modelField struct {
	strict.FieldInfo
	name string
}

// modelFields lists all fields of all structs of the configuration, those of
// the check types too.
func modelFields() []modelField {
	var out []modelField
	seen := map[reflect.Type]bool{}
	var walk func(t reflect.Type)
	walk = func(t reflect.Type) {
		for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
			t = t.Elem()
		}
		if t == reflect.TypeFor[CheckRef]() {
			walk(reflect.TypeFor[Group]())
			t = reflect.TypeFor[Check]()
		}
		if t.Kind() != reflect.Struct || seen[t] {
			return
		}
		seen[t] = true
		for _, f := range strict.Fields(t) {
			if !f.Inline {
				out = append(out, modelField{f, t.Name() + "." + f.Name})
				walk(f.Type)
			}
		}
	}
	walk(reflect.TypeFor[Config]())
	for _, typ := range Types() {
		walk(reflect.TypeOf(typ.New()))
	}
	return out
}

// collect records the fields that are set anywhere in v, or are written even when empty.
func collect(v reflect.Value, found map[string]bool) {
	if ref, ok := v.Interface().(CheckRef); ok {
		collect(reflect.ValueOf(ref.Group), found)
		v = reflect.ValueOf(ref.Inline)
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			collect(v.Elem(), found)
		}
	case reflect.Slice:
		for i := range v.Len() {
			collect(v.Index(i), found)
		}
	case reflect.Map:
		for _, k := range v.MapKeys() {
			collect(v.MapIndex(k), found)
		}
	case reflect.Struct:
		for _, f := range strict.Fields(v.Type()) {
			fv := v.FieldByIndex(f.Index)
			if !omit(fv, f) {
				found[v.Type().Name()+"."+f.Name] = true
			}
			collect(fv, found)
		}
	}
}

// reference documents each key at its first occurrence, and omits its default afterwards.
type reference struct {
	descriptions map[string]string // by qualified name
	explained    map[string]bool   // as type.key
	keys         []*yaml.Node      // in the order of the text, with their comments
}

// topLevelComment matches the line before the comment of a top-level key, and the start of that comment.
var topLevelComment = regexp.MustCompile(`(?m)^([^#\n].*\n)(# )`)

func renderReference(cfg *Config, descriptions map[string]string) []byte {
	r := &reference{explained: map[string]bool{}, descriptions: descriptions}
	root := renderer{omits: r.visit}.fields(reflect.ValueOf(cfg).Elem())
	r.addComments(root)
	// A blank line before each top-level key.
	return topLevelComment.ReplaceAll(dump(root), []byte("$1\n$2"))
}

// visit reports whether a key is omitted, and otherwise records its comment.
func (r *reference) visit(section, value reflect.Value, info strict.FieldInfo) bool {
	if r.omits(section.Type(), value, info) {
		return true
	}
	key := &yaml.Node{Value: info.Name}
	if name := section.Type().String() + "." + info.Name; !r.explained[name] {
		r.explained[name] = true
		key.HeadComment = wrapComment(withoutLinks(r.descriptions[qualifiedName(info)]) + valueNotes(info))
	}
	r.keys = append(r.keys, key)
	return false
}

func (r *reference) omits(t reflect.Type, v reflect.Value, info strict.FieldInfo) bool {
	if omit(v, info) {
		return true
	}
	if info.Required || !r.explained[t.String()+"."+info.Name] {
		return false
	}
	n := scalar(v)
	switch {
	case n == nil && v.Kind() == reflect.Struct:
		return !slices.ContainsFunc(strict.Fields(v.Type()), func(f strict.FieldInfo) bool {
			return !r.omits(v.Type(), v.FieldByIndex(f.Index), f)
		})
	case !info.HasDef:
		return v.IsZero()
	case v.Type() == reflect.TypeFor[time.Duration]():
		return isDefault(v, info)
	default:
		return n != nil && n.Value == info.Default
	}
}

func (r *reference) addComments(n *yaml.Node) {
	for i, child := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		if isKey && len(r.keys) > 0 && r.keys[0].Value == child.Value {
			child.HeadComment = r.keys[0].HeadComment
			r.keys = r.keys[1:]
		}
		r.addComments(child)
		if n.Kind == yaml.SequenceNode && len(child.Content) > 0 { // move the first key's comment above the dash
			child.HeadComment = child.Content[0].HeadComment
			child.Content[0].HeadComment = ""
		}
	}
}

// valueNotes returns the allowed values and the default of a key, to follow its description.
func valueNotes(info strict.FieldInfo) string {
	var notes []string
	if info.Enum != nil {
		notes = append(notes, strings.Join(info.Enum, ", "))
	}
	switch {
	case info.Required:
		notes = append(notes, "required")
	case info.Default != "":
		notes = append(notes, "default "+info.Default)
	}
	if notes == nil {
		return ""
	}
	return " (" + strings.Join(notes, "; ") + ")"
}

// wrapComment breaks a text into lines that leave room for the indentation.
func wrapComment(text string) string {
	const width = 110
	var lines []string
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n")
}
