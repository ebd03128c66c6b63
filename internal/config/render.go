package config

import (
	"bytes"
	"encoding"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config/strict"
)

const hidden = "********"

// Show returns the configuration as YAML, with every default and with secrets masked. It returns an error unless
// the text parses to an equal configuration, secrets aside, so that the output always matches what is in force.
func Show(cfg *Config) ([]byte, error) {
	out := render(cfg, renderAll)
	again, err := Parse("shown configuration", out, nil)
	if err != nil {
		return nil, fmt.Errorf("the configuration as shown does not load: %w", err)
	}
	if !bytes.Equal(render(again, renderAll), out) {
		return nil, errors.New("the configuration as shown does not load as the same")
	}
	return render(cfg, renderShown), nil
}

// Text returns the resolved configuration with its secrets, without other files.
func Text(cfg *Config) string { return string(render(cfg, renderAll)) }

// rendering is what is written besides keys and values, or in their place.
type rendering uint8

const (
	renderAll   rendering = iota
	renderShown           // stars for secrets
	renderDocs            // above a key, where it comes first, its description and its default; after that no defaults
)

func render(cfg any, as rendering) []byte {
	w := &renderer{as: as, explained: map[string]bool{}}
	out, err := yaml.Dump(w.fields(reflect.ValueOf(cfg).Elem()),
		yaml.WithIndent(2), yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1))
	if err != nil {
		panic(err) // it is made of texts alone
	}
	if as == renderDocs { // a blank line before each key at the top
		return bytes.ReplaceAll(append([]byte("\n"), out...), []byte("\n# "), []byte("\n\n# "))[1:]
	}
	return out
}

// renderer makes YAML's nodes of values.
type renderer struct {
	as        rendering
	explained map[string]bool // keys that had their comment, by struct
}

// fields returns a struct as a mapping.
func (w *renderer) fields(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, info := range strict.Fields(v.Type()) {
		fv := v.FieldByIndex(info.Index)
		switch {
		case w.omitsKeepConnections(v, fv, info), w.omitsNewDefault(fv, info):
		case info.Inline && !fv.IsNil():
			out.Content = append(out.Content, w.fields(fv.Elem().Elem()).Content...)
		case !info.Inline && !w.omits(v.Type(), fv, info) && !w.omitsClusterDefault(v, info):
			key := &yaml.Node{Kind: yaml.ScalarNode, Value: info.Name, HeadComment: w.comment(v.Type(), info)}
			value := w.value(fv)
			if info.Secret && w.as == renderShown {
				hide(value, strings.HasSuffix(info.Name, "_hex"))
			}
			out.Content = append(out.Content, key, value)
		}
	}
	return out
}

// omitsNewDefault leaves out an unused key of a later version, so that the text loads in an older daemon.
func (w *renderer) omitsNewDefault(value reflect.Value, info strict.FieldInfo) bool {
	return info.Since != "" && w.as != renderDocs && w.isDefault(value, info)
}

// isDefault also holds for a section whose keys all have their defaults.
func (w *renderer) isDefault(value reflect.Value, info strict.FieldInfo) bool {
	switch {
	case info.HasDef:
		return w.value(value).Value == info.Default
	case value.IsZero() || value.Kind() != reflect.Struct:
		return value.IsZero()
	}
	fields := strict.Fields(value.Type())
	changed := func(field strict.FieldInfo) bool { return !w.isDefault(value.FieldByIndex(field.Index), field) }
	return len(fields) > 0 && !slices.ContainsFunc(fields, changed)
}

// omitsClusterDefault leaves out the defaults that would keep the text from loading. An older
// daemon refuses keys that it does not know, and a written probe_port must differ from port.
func (w *renderer) omitsClusterDefault(section reflect.Value, info strict.FieldInfo) bool {
	if section.Type() != reflect.TypeFor[Cluster]() {
		return false
	}
	value := section.FieldByIndex(info.Index)
	if w.as == renderAll {
		return w.value(value).Value == info.Default
	}
	return info.Name == "probe_port" && value.Equal(section.FieldByName("Port"))
}

// hide puts stars in the place of secrets. What is shown shall load.
func hide(n *yaml.Node, inHex bool) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 1; i < len(n.Content); i += 2 {
			hide(n.Content[i], inHex)
		}
	case yaml.SequenceNode:
		n.Content = []*yaml.Node{stringNode(hidden)}
	default:
		if *n = *stringNode(hidden); inHex {
			*n = *stringNode(hex.EncodeToString([]byte(hidden)))
		}
	}
}

// omits leaves out of the reference also what was explained and is as by default.
func (w *renderer) omits(t reflect.Type, v reflect.Value, info strict.FieldInfo) bool {
	if omit(v, info) {
		return true
	}
	if w.as != renderDocs || info.Required || !w.explained[t.String()+"."+info.Name] {
		return false
	}
	n := scalar(v)
	switch {
	case n == nil && v.Kind() == reflect.Struct:
		return !slices.ContainsFunc(strict.Fields(v.Type()), func(f strict.FieldInfo) bool {
			return !w.omits(v.Type(), v.FieldByIndex(f.Index), f)
		})
	case !info.HasDef:
		return v.IsZero()
	case v.Type() == reflect.TypeFor[time.Duration]():
		d, err := time.ParseDuration(info.Default)
		return err == nil && v.Int() == int64(d)
	default:
		return n != nil && n.Value == info.Default
	}
}

// omit leaves out what is the same when it is absent.
func omit(v reflect.Value, info strict.FieldInfo) bool {
	emptyList := (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
	if info.HasDef || info.Required || !v.IsZero() && !emptyList {
		return false
	}
	// A zero that could have been written is shown: it may differ from what the
	// key inherits, and from the defaults of the keys in a mapping.
	switch {
	case v.Kind() == reflect.Struct:
		_, isText := v.Interface().(encoding.TextMarshaler)
		return isText
	case v.CanInt():
		return info.Min != "" && info.Min != "0"
	}
	return v.Kind() != reflect.Bool
}

// comment explains a key where it comes first.
func (w *renderer) comment(t reflect.Type, info strict.FieldInfo) string {
	key := t.String() + "." + info.Name
	if w.as != renderDocs || w.explained[key] {
		return ""
	}
	w.explained[key] = true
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
		return info.Doc
	}
	return info.Doc + " (" + strings.Join(notes, "; ") + ")"
}

func (w *renderer) value(v reflect.Value) *yaml.Node {
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	v = written(v)
	if n := scalar(v); n != nil {
		return n
	}
	switch v.Kind() {
	case reflect.Struct:
		return w.fields(v)
	case reflect.Map:
		return w.mapping(v)
	default:
		return w.list(v)
	}
}

func (w *renderer) mapping(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	values := map[string]reflect.Value{}
	for k, value := range v.Seq2() {
		values[k.String()] = value
	}
	for _, k := range slices.Sorted(maps.Keys(values)) {
		key := quoted(k)
		if _, err := strconv.Atoi(k); err == nil {
			key.Style = yaml.DoubleQuotedStyle // a number is a text where one is wanted, but for some readers not as a key
		}
		out.Content = append(out.Content, key, w.value(values[k]))
	}
	return out
}

// list is in brackets where its items are single words.
func (w *renderer) list(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for i := range v.Len() {
		item := w.value(v.Index(i))
		if item.Kind != yaml.ScalarNode {
			out.Style = 0
		}
		if len(item.Content) > 0 { // the first key has its comment above the dash
			item.HeadComment, item.Content[0].HeadComment = item.Content[0].HeadComment, ""
		}
		out.Content = append(out.Content, item)
	}
	return out
}

// written returns what stands in the file for a value that has a short form.
func written(v reflect.Value) reflect.Value {
	switch x := v.Interface().(type) {
	case CheckRef:
		switch {
		case x.Inline != nil:
			return reflect.ValueOf(x.Inline).Elem()
		case x.Group != nil:
			return reflect.ValueOf(x.Group).Elem()
		}
		return reflect.ValueOf(x.Name)
	case Server:
		if x == (Server{Address: x.Address, Weight: 1}) {
			return reflect.ValueOf(x.Address)
		}
	}
	return v
}

// scalar returns a value that is a single word, nil for others.
func scalar(v reflect.Value) *yaml.Node {
	word := func(s string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: s} }
	switch x := v.Interface().(type) {
	case time.Duration:
		return word(durationText(x))
	case encoding.TextMarshaler:
		if b, err := x.MarshalText(); err == nil {
			return stringNode(string(b))
		}
	}
	switch {
	case v.Kind() == reflect.String:
		return stringNode(v.String())
	case v.Kind() == reflect.Bool:
		return word(strconv.FormatBool(v.Bool()))
	case v.CanInt():
		return word(strconv.FormatInt(v.Int(), 10))
	case v.CanUint():
		return word(strconv.FormatUint(v.Uint(), 10))
	}
	return nil
}

// durationText writes 1m for 1m0s.
func durationText(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// plainText is what every YAML reader takes for a string, an address, a prefix
// or a whole number without quotes, inside of brackets, too.
var plainText = regexp.MustCompile(`^([A-Za-z/][A-Za-z0-9_./%+-]*|[0-9]+(\.[0-9]+){3}(/[0-9]+)?|[1-9][0-9]*%?)$`)

// stringNode returns a string that is read as it, whatever is in it.
func stringNode(s string) *yaml.Node { return quoted(strict.Escape(s)) }

// quoted returns a string or key, in quotes where some reader might take it for
// something else.
func quoted(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: s}
	ambiguous := slices.Contains([]string{"true", "false", "null", "yes", "no", "on", "off", "y", "n"}, strings.ToLower(s))
	if ambiguous || !plainText.MatchString(s) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
