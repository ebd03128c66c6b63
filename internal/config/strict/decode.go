package strict

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/secret"
)

// Decoder decodes the subtree at one path of a document, and records errors there.
type Decoder struct {
	doc  *Document
	path Path

	fieldsByType map[reflect.Type][]FieldInfo
}

// Errorf records an error at the node n and the decoder's path.
func (d *Decoder) Errorf(n *Node, format string, args ...any) {
	d.doc.ErrorAt(n, d.path, format, args...)
}

// Decode decodes n into the value that into points to.
func (d *Decoder) Decode(n *Node, into any) {
	d.value(n, reflect.ValueOf(into).Elem(), FieldInfo{})
}

// DecodeFields decodes one mapping into several structs, given as pointers. With loose, unknown keys are
// ignored.
func (d *Decoder) DecodeFields(n *Node, loose bool, into ...any) {
	if !d.must(n, Map) {
		return
	}
	var names []string
	for _, p := range into {
		v := reflect.ValueOf(p).Elem()
		for _, info := range d.fieldsOf(v.Type()) {
			if info.Inline {
				continue // left to the Unmarshaler that fills it
			}
			names = append(names, info.Name)
			d.field(n, v.FieldByIndex(info.Index), info)
		}
	}
	d.repeated(n)
	for _, f := range n.Fields {
		if slices.Contains(names, f.Key) || (loose && !slices.Contains(names, gluedKey(f))) {
			continue
		}
		if f.Key == "TODO" && f.Value.Kind == List && len(f.Value.Items) > 0 { // as rhid import writes it
			for _, item := range f.Value.Items {
				d.doc.add(item.Place, d.path.With(f.Key), item.Text+"; then delete this entry")
			}
			continue
		}
		key := f.Key
		msg := "unknown key" + DidYouMean(f.Key, names)
		if glued := gluedKey(f); glued != "" {
			key = glued
			msg = PairSlip(f.Key)
		}
		d.doc.add(f.Place, d.path.With(key), msg)
	}
}

// must reports whether n is of the kind k, and records an error if not.
func (d *Decoder) must(n *Node, k Kind) bool {
	if n.Kind != k {
		d.Errorf(n, "%s", wrongKind(n, k))
	}
	return n.Kind == k
}

// at runs f with step appended to the path.
func (d *Decoder) at(step any, f func()) {
	d.path = append(d.path, step)
	f()
	d.path = d.path[:len(d.path)-1]
}

func (d *Decoder) value(n *Node, v reflect.Value, info FieldInfo) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		d.value(n, v.Elem(), info)
		return
	}
	if u, ok := v.Addr().Interface().(Unmarshaler); ok {
		u.UnmarshalNode(d, n)
		return
	}
	if _, isText := v.Addr().Interface().(encoding.TextUnmarshaler); isText || is[time.Duration](v) {
		d.scalar(n, v, info)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		d.DecodeFields(n, false, v.Addr().Interface())
	case reflect.Map:
		d.mapping(n, v, info)
	case reflect.Slice:
		d.list(n, v, info)
	default:
		d.scalar(n, v, info)
	}
}

// fieldsOf caches Fields, which would otherwise parse the same struct tags for each item of a list.
func (d *Decoder) fieldsOf(t reflect.Type) []FieldInfo {
	if d.fieldsByType[t] == nil {
		d.fieldsByType[t] = Fields(t)
	}
	return d.fieldsByType[t]
}

func (d *Decoder) repeated(n *Node) {
	for _, f := range n.Dups {
		d.doc.add(f.Place, d.path.With(f.Key), fmt.Sprintf("duplicate key, first in line %d", f.first))
	}
}

func (d *Decoder) field(n *Node, v reflect.Value, info FieldInfo) {
	c := n.Get(info.Name)
	if c != nil && c.Kind == Null && d.doc.NullIsAbsent {
		c = nil
	}
	d.at(info.Name, func() {
		switch {
		case c == nil && info.Required && slices.ContainsFunc(n.Fields, func(f Field) bool { return gluedKey(f) == info.Name }):
			// The missing space is reported instead.
		case c == nil && info.Required:
			d.doc.add(n.Place, d.path, "is required")
		case c == nil:
			d.absent(n, v, info)
		case c.Kind == Null:
			d.Errorf(c, "has no value; give it one or leave the key out")
		default:
			before := len(d.doc.errs)
			d.value(c, v, info)
			empty := v.IsZero() || (v.Kind() == reflect.Slice && v.Len() == 0)
			if info.Required && empty && len(d.doc.errs) == before {
				d.Errorf(c, "must not be empty")
			}
		}
	})
}

// absent sets the default of a key that is not written. A struct gets the defaults of its own keys.
func (d *Decoder) absent(parent *Node, v reflect.Value, info FieldInfo) {
	if d.doc.UsesFormerDefaults {
		info.Default = cmp.Or(info.Former, info.Default)
	}
	if info.HasDef {
		d.setDefault(parent, v, info)
		return
	}
	_, isText := v.Addr().Interface().(encoding.TextUnmarshaler)
	_, isNode := v.Addr().Interface().(Unmarshaler)
	if v.Kind() == reflect.Struct && !isText && !isNode {
		d.DecodeFields(&Node{Kind: Map, Place: parent.Place}, true, v.Addr().Interface())
	}
}

// setDefault decodes the text of a default tag as if it had been written.
func (d *Decoder) setDefault(parent *Node, v reflect.Value, info FieldInfo) {
	scalar := func(text string) *Node {
		return &Node{Kind: textKind(text), Text: text, Place: parent.Place}
	}
	_, isText := v.Addr().Interface().(encoding.TextUnmarshaler)
	if v.Kind() != reflect.Slice || isText {
		d.value(scalar(info.Default), v, info)
		return
	}
	list := &Node{Kind: List, Place: parent.Place}
	for part := range strings.SplitSeq(info.Default, ",") {
		list.Items = append(list.Items, scalar(strings.TrimSpace(part)))
	}
	d.value(list, v, info)
}

func (d *Decoder) mapping(n *Node, v reflect.Value, info FieldInfo) {
	if !d.must(n, Map) {
		return
	}
	if v.Type().Key().Kind() != reflect.String {
		d.Errorf(n, "cannot be decoded into %s", v.Type())
		return
	}
	v.Set(reflect.MakeMapWithSize(v.Type(), len(n.Fields)))
	for _, f := range n.Fields {
		d.at(f.Key, func() {
			if f.Value.Kind == Null && !d.doc.NullIsAbsent {
				d.Errorf(f.Value, "%s", cmp.Or(PairSlip(f.Key), "has no value; give it one or leave the key out"))
				return
			}
			e := reflect.New(v.Type().Elem()).Elem()
			if f.Value.Kind != Null {
				d.value(f.Value, e, info)
			} else if e.Kind() == reflect.Pointer { // a key without a value gets all defaults
				e.Set(reflect.New(e.Type().Elem()))
				d.absent(f.Value, e.Elem(), FieldInfo{})
			}
			v.SetMapIndex(reflect.ValueOf(f.Key).Convert(v.Type().Key()), e)
		})
	}
	d.repeated(n)
}

func (d *Decoder) list(n *Node, v reflect.Value, info FieldInfo) {
	if !d.must(n, List) {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
	for i, item := range n.Items {
		d.at(i, func() {
			if item.Kind == Null {
				d.Errorf(item, "the list item is empty")
				return
			}
			d.value(item, v.Index(i), info)
		})
	}
}

// FieldInfo describes a struct field by its tags, for decoding, the schema and printing.
type FieldInfo struct {
	Name     string // the key
	Index    []int  // for reflect.Value.FieldByIndex
	Type     reflect.Type
	Inline   bool // an interface whose keys are in the same mapping
	Required bool
	Secret   secret.Kind
	ASN      bool   // an AS number, which may be in asdot notation
	Since    string // the coming version, for a key that the last release does not know
	Default  string
	HasDef   bool
	Former   string // the default of earlier releases, if it was another
	Enum     []string
	Min, Max string
	Owner    reflect.Type // the struct that declares the field
}

// IsList reports whether the field is a list.
func (info FieldInfo) IsList() bool { return info.Type != nil && info.Type.Kind() == reflect.Slice }

// Fields returns the fields with a yaml tag, in order, also those of inline structs.
func Fields(t reflect.Type) []FieldInfo {
	var out []FieldInfo
	for f := range t.Fields() {
		name, opts, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		inline := strings.Contains(","+opts+",", ",inline,")
		if inline && f.Type.Kind() == reflect.Struct {
			for _, info := range Fields(f.Type) {
				info.Index = slices.Concat(f.Index, info.Index)
				out = append(out, info)
			}
			continue
		}
		if (name == "" && !inline) || name == "-" || !f.IsExported() {
			continue
		}
		info := FieldInfo{
			Name: name, Index: f.Index, Type: f.Type, Owner: t,
			Inline:   inline,
			ASN:      opts == "asdot",
			Required: f.Tag.Get("required") == "true",
			Since:    f.Tag.Get("since"),
			Former:   f.Tag.Get("former"),
			Secret:   secret.Kind(f.Tag.Get("secret")),
			Min:      f.Tag.Get("min"), Max: f.Tag.Get("max"),
		}
		info.Default, info.HasDef = f.Tag.Lookup("default")
		if e := f.Tag.Get("enum"); e != "" {
			info.Enum = strings.Split(e, ",")
		}
		out = append(out, info)
	}
	return out
}
