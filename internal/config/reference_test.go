package config

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"reflect"
	"testing"
	"unicode/utf8"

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

// TestReference checks that docs/reference.yaml is valid, up to date and has every key.
func TestReference(t *testing.T) {
	text, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := Parse("reference.yaml", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	collect(reflect.ValueOf(cfg).Elem(), found)
	// As it was written, without what rhid fills in from other keys.
	doc, err := strict.Read("reference.yaml", text)
	cfg = new(Config)
	if err = errors.Join(err, doc.Decode(cfg)); err != nil {
		t.Fatal(err)
	}
	want := append([]byte(referenceHead), render(cfg, renderDocs)...)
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
		if f.Doc == "" {
			t.Errorf("%s has no doc tag", f.name)
		}
		if n := utf8.RuneCountInString(f.Doc); n > 100 {
			t.Errorf("%s has a doc tag of %d characters: say it in 100, and the rest in docs/", f.name, n)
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
