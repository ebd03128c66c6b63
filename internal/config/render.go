package config

import (
	"bytes"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
)

// Show returns the configuration as YAML, with every default and with secrets masked. It returns an error unless
// the text parses to an equal configuration, secrets aside, so that the output always matches what is in force.
func Show(cfg *Config) ([]byte, error) {
	out := forLoading().render(cfg)
	again, err := Parse("shown configuration", out, nil)
	if err != nil {
		return nil, fmt.Errorf("the configuration as shown does not load: %w", err)
	}
	if !bytes.Equal(forLoading().render(again), out) {
		return nil, errors.New("the configuration as shown does not load as the same")
	}
	return forShowing().render(cfg), nil
}

// Text returns the resolved configuration with its secrets, without other files.
func Text(cfg *Config) string { return string(forLoading().render(cfg)) }

// renderer converts values to YAML nodes.
type renderer struct {
	masks bool // replace secrets with asterisks
	omits func(section, value reflect.Value, info strict.FieldInfo) bool
}

// forLoading returns the renderer for a text that will be parsed again.
func forLoading() renderer { return renderer{omits: isUnused} }

// forShowing returns the renderer for a text that people read, which masks secrets.
func forShowing() renderer { return renderer{masks: true, omits: isUnused} }

func (w renderer) render(cfg any) []byte { return dump(w.fields(reflect.ValueOf(cfg).Elem())) }

func dump(root *yaml.Node) []byte {
	out, err := yaml.Dump(root, yaml.WithIndent(2), yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1))
	if err != nil {
		panic(err) // cannot happen: all scalars are strings
	}
	return out
}

// fields returns a struct as a mapping.
func (w renderer) fields(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	for _, info := range strict.Fields(v.Type()) {
		fv := v.FieldByIndex(info.Index)
		switch {
		case info.Inline && !fv.IsNil():
			out.Content = append(out.Content, w.fields(fv.Elem().Elem()).Content...)
		case !info.Inline && !w.omits(v, fv, info):
			value := w.value(fv)
			if info.Secret.IsInline() && w.masks {
				hide(value, info.Secret)
			}
			out.Content = append(out.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: info.Name}, value)
		}
	}
	return out
}

// isUnused reports whether a key is left out of every rendering. That includes a new key that has its default, so that
// the last release can load the text, and a probe_port that equals port, which is valid only as a default.
func isUnused(section, value reflect.Value, info strict.FieldInfo) bool {
	isNewDefault := info.Since != "" && isDefault(value, info)
	isSharedPort := info.Name == "probe_port" && value.Equal(section.FieldByName("Port"))
	return omit(value, info) || isNewDefault || isSharedPort
}

// isDefault reports whether a key has its default value. A section has it if all its keys do.
func isDefault(value reflect.Value, info strict.FieldInfo) bool {
	switch {
	case info.HasDef && value.Type() == reflect.TypeFor[time.Duration]():
		d, err := time.ParseDuration(info.Default)
		return err == nil && value.Int() == int64(d)
	case info.HasDef:
		return strings.Trim(flowText(forLoading().value(value)), `[]"`) == info.Default
	case value.IsZero() || value.Kind() != reflect.Struct:
		return value.IsZero()
	}
	fields := strict.Fields(value.Type())
	changed := func(field strict.FieldInfo) bool { return !isDefault(value.FieldByIndex(field.Index), field) }
	return len(fields) > 0 && !slices.ContainsFunc(fields, changed)
}

// hide masks secrets with asterisks, in a form that still loads.
func hide(n *yaml.Node, kind secret.Kind) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 1; i < len(n.Content); i += 2 {
			hide(n.Content[i], kind)
		}
	case yaml.SequenceNode:
		n.Content = []*yaml.Node{stringNode(secret.Mask)}
	default:
		*n = *quoted(secret.Value{Kind: kind, Text: n.Value}.Masked())
	}
}

// omit reports whether leaving out a key would give the same value.
func omit(v reflect.Value, info strict.FieldInfo) bool {
	if info.Owner == reflect.TypeFor[Readback]() && info.IsList() {
		return v.IsNil() // An empty list turns read-back off.
	}
	emptyList := (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
	if info.HasDef || info.Required || (!v.IsZero() && !emptyList) {
		return false
	}
	// Show a zero that could have been written: it may differ from the inherited value, or from the
	// defaults of a mapping's keys.
	switch {
	case v.Kind() == reflect.Struct:
		_, isText := v.Interface().(encoding.TextMarshaler)
		return isText || len(forLoading().fields(v).Content) == 0
	case v.CanInt():
		return info.Min != "" && info.Min != "0"
	}
	return v.Kind() != reflect.Bool
}

func (w renderer) value(v reflect.Value) *yaml.Node {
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

func (w renderer) mapping(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
	for _, k := range keys {
		key := quoted(k.String())
		if _, err := strconv.Atoi(key.Value); err == nil {
			key.Style = yaml.DoubleQuotedStyle // some parsers reject a number as a key
		}
		out.Content = append(out.Content, key, w.value(v.MapIndex(k)))
	}
	return out
}

// list uses flow style if all items are scalars.
func (w renderer) list(v reflect.Value) *yaml.Node {
	out := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for i := range v.Len() {
		item := w.value(v.Index(i))
		if item.Kind != yaml.ScalarNode {
			out.Style = 0
		}
		out.Content = append(out.Content, item)
	}
	return out
}

// written returns the form in which a value with a short form appears in the file.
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
	case Check:
		if x.Group != nil {
			return reflect.ValueOf(x.Group).Elem()
		}
	case Server:
		if x == (Server{Address: x.Address, Weight: 1}) {
			return reflect.ValueOf(x.Address)
		}
	}
	return v
}

// scalar returns the node for a scalar value, and nil for other values.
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
	case v.Kind() == reflect.Bool, v.CanInt(), v.CanUint():
		return word(fmt.Sprint(v))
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

// plainText matches the strings, addresses, prefixes and integers that every YAML parser reads correctly
// without quotes, even in flow style.
var plainText = regexp.MustCompile(`^([A-Za-z/][A-Za-z0-9_./%+-]*|[0-9]+(\.[0-9]+){3}(/[0-9]+)?|[1-9][0-9]*%?)$`)

// stringNode returns a node that loads as exactly s, with variables escaped.
func stringNode(s string) *yaml.Node { return quoted(strict.Escape(s)) }

// quoted returns a string or key, in quotes if a parser might misread it.
func quoted(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: s}
	ambiguous := slices.Contains([]string{"true", "false", "null", "yes", "no", "on", "off", "y", "n"}, strings.ToLower(s))
	if ambiguous || !plainText.MatchString(s) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
