package secret

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"

	"rhid/internal/sys/textfile"
)

// reference matches ${file:/PATH}, which stands for the first line of that file.
var reference = regexp.MustCompile(`\$\{file:(/[^{}\s]*)\}`)

// References returns the paths of the files that a text refers to.
func References(text string) []string { return matches([]*regexp.Regexp{reference}, text) }

// IsPlaceholder reports whether a text stands for a value that is not known yet, so that its form cannot be validated.
func IsPlaceholder(text string) bool { return text == Mask || reference.MatchString(text) }

// WithPlaceholders returns the text with a word in place of each reference, so that the rest can be validated.
func WithPlaceholders(text string) string { return reference.ReplaceAllLiteralString(text, "x") }

// FirstLine returns the secret in a file, for a running health check or notification. Errors never contain the secret.
func FirstLine(path string) (string, error) {
	text, err := textfile.ReadSecretInUse(path)
	if err != nil {
		return "", err
	}
	line, _ := textfile.FirstLine(text)
	if line == "" {
		return "", fmt.Errorf("the first line of %s is empty", path)
	}
	return line, nil
}

// Resolve returns a copy of a section of the configuration, in which the references to files are replaced by their secrets.
// section points to a struct. If it has no reference, it is returned itself.
func Resolve[T any](section T) (T, error) {
	hasReference := false
	walk(reflect.ValueOf(section), Value{}, func(v Value) {
		hasReference = hasReference || (v.Kind.IsInline() && reference.MatchString(v.Text))
	})
	if !hasReference {
		return section, nil
	}
	original := reflect.ValueOf(section).Elem()
	copied := reflect.New(original.Type())
	copied.Elem().Set(original)
	var r resolver
	for _, field := range reflect.VisibleFields(original.Type()) {
		if Kind(field.Tag.Get("secret")).IsInline() {
			r.field(copied.Elem().FieldByIndex(field.Index))
		}
	}
	resolved, _ := reflect.TypeAssert[T](copied)
	return resolved, r.err
}

type resolver struct{ err error }

// field resolves one key. It replaces a list or a mapping, because the original shares it.
func (r *resolver) field(v reflect.Value) {
	switch value := v.Interface().(type) {
	case string:
		v.SetString(r.text(value))
	case []string:
		var items []string
		for _, item := range value {
			items = append(items, r.text(item))
		}
		v.Set(reflect.ValueOf(items))
	case map[string]string:
		entries := map[string]string{}
		for key, entry := range value {
			entries[key] = r.text(entry)
		}
		v.Set(reflect.ValueOf(entries))
	}
}

func (r *resolver) text(text string) string {
	return reference.ReplaceAllStringFunc(text, func(match string) string {
		line, err := FirstLine(References(match)[0])
		r.err = cmp.Or(r.err, err)
		return line
	})
}
