package strict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Kind is the type of a node.
type Kind uint8

// The kinds of node. A quoted or block scalar is always a String.
const (
	Null Kind = iota
	Bool
	Int
	Float
	String
	List
	Map
)

var kindNames = [...]string{
	"nothing", "a boolean", "a number", "a number", "a string", "a list", "a mapping",
}

// String returns the kind with its article, for messages.
func (k Kind) String() string { return kindNames[k] }

// Place is a position in a file.
type Place struct {
	File         string
	Line, Column int // from 1; the column in characters
}

// Node is a part of a document, with aliases and merge keys resolved.
type Node struct {
	Kind Kind
	Place
	Text   string  // of a scalar, without quotes
	Items  []*Node // of a List
	Fields []Field // of a Map, in the document's order
	Dups   []Field // of a Map: later occurrences of repeated keys; only the first occurrence counts

	from    string // the variables that Text came from, for messages
	trimmed string // Text without pasted blanks, where that differs

	size      int // nodes in it, itself included, aliases counted as often as used
	height    int // levels below it
	childText int // bytes of the keys and values below it, counted like size
}

// Value returns a scalar's text without the no-break spaces and invisible characters
// that were pasted around it outside quotes. Digests use Text, as it is written.
func (n *Node) Value() string { return cmp.Or(n.trimmed, n.Text) }

// Field is a key of a mapping and its value.
type Field struct {
	Key   string
	Place // of the key
	Value *Node

	merged bool // from a merge key, so an explicit key overrides it
	first  int  // for a repeated key, the line of its first occurrence
}

// Get returns the value of a key, nil where the node has no such key.
func (n *Node) Get(key string) *Node {
	for i := range n.Fields {
		if n.Fields[i].Key == key {
			return n.Fields[i].Value
		}
	}
	return nil
}

// Keys returns the keys of a mapping.
func (n *Node) Keys() []string {
	keys := make([]string, len(n.Fields))
	for i, f := range n.Fields {
		keys[i] = f.Key
	}
	return keys
}

// add appends a field. A repeated key goes to Dups, unless either occurrence comes from a merge key.
func (n *Node) add(f Field, seen map[string]int) {
	i, dup := seen[f.Key]
	switch {
	case !dup:
		seen[f.Key] = len(n.Fields)
		n.Fields = append(n.Fields, f)
	case n.Fields[i].merged && !f.merged:
		n.Fields[i] = f
	case !f.merged:
		f.first = n.Fields[i].Line
		n.Dups = append(n.Dups, f)
	}
}

func (n *Node) textBytes() int { return len(n.Text) + n.childText }

// measure sets size, height and childText from the children.
func (n *Node) measure() {
	n.size = 1 + len(n.Dups)
	n.height = 0
	n.childText = 0
	count := func(c *Node) {
		n.size += c.size
		n.childText += c.textBytes()
		n.height = max(n.height, c.height+1)
	}
	for _, c := range n.Items {
		count(c)
	}
	for _, f := range n.Fields {
		count(f.Value)
		n.childText += len(f.Key)
	}
}

// The functions below transform a tree before it is decoded. They copy the nodes that change and share the
// others, and all keep their positions.

// Over returns a mapping with the keys of n and those of base that n lacks. It merges nested mappings
// recursively, except under the keys in whole.
func (n *Node) Over(base *Node, whole ...string) *Node {
	if n.Kind != Map || base == nil || base.Kind != Map {
		return n
	}
	out := *n
	out.Fields = slices.Clone(n.Fields)
	for _, f := range base.Fields {
		i := slices.IndexFunc(n.Fields, func(own Field) bool { return own.Key == f.Key })
		switch {
		case i < 0:
			out.Fields = append(out.Fields, f)
		case !slices.Contains(whole, f.Key):
			out.Fields[i].Value = out.Fields[i].Value.Over(f.Value, whole...)
		}
	}
	out.Dups = append(slices.Clone(n.Dups), base.Dups...)
	out.measure()
	return &out
}

// With returns a mapping with key set to value; nil removes the key.
func (n *Node) With(key string, value *Node) *Node {
	i := slices.IndexFunc(n.Fields, func(f Field) bool { return f.Key == key })
	if n.Kind != Map || (i < 0 && value == nil) || (i >= 0 && n.Fields[i].Value == value) {
		return n
	}
	out := *n
	out.Fields = slices.Clone(n.Fields)
	switch {
	case value == nil:
		out.Fields = slices.Delete(out.Fields, i, i+1)
	case i < 0:
		out.Fields = append(out.Fields, Field{Key: key, Place: value.Place, Value: value})
	default:
		out.Fields[i].Value = value
	}
	out.measure()
	return &out
}

// Append returns a list with further items.
func (n *Node) Append(items ...*Node) *Node {
	out := *n
	out.Items = append(slices.Clone(n.Items), items...)
	out.measure()
	return &out
}

// Each returns a list or mapping with change applied to each child; step is the child's key or index.
func (n *Node) Each(change func(step any, part *Node) *Node) *Node {
	out := *n
	changed := false
	out.Items = slices.Clone(n.Items)
	out.Fields = slices.Clone(n.Fields)
	for i, item := range n.Items {
		out.Items[i] = change(i, item)
		if out.Items[i] != item {
			changed = true
		}
	}
	for i, f := range n.Fields {
		out.Fields[i].Value = change(f.Key, f.Value)
		if out.Fields[i].Value != f.Value {
			changed = true
		}
	}
	if !changed {
		return n
	}
	out.measure()
	return &out
}

// variable matches ${name} and its escaped form, $${name}.
var variable = regexp.MustCompile(`\$?\$\{([A-Za-z_][A-Za-z0-9_-]*)\}`)

// HasVariables reports whether text contains a variable.
func HasVariables(text string) bool {
	return strings.Contains(text, "${") && variable.MatchString(text)
}

// Escape returns a text that Fill turns into the given one.
func Escape(text string) string { return variable.ReplaceAllString(text, "$$$0") }

// Fill returns the node with ${name} replaced from vars in all scalars. A scalar that is only a variable also takes
// the variable's type. For a name that is not in vars, unknown returns the error message, or "" to keep the name as
// text. If unknown is nil, such names are left for a later Fill.
func (doc *Document) Fill(n *Node, p Path, vars *Node, unknown func(at Path, name string) string) *Node {
	if doc.overLimit || doc.truncated {
		return n
	}
	if n.Kind == List || n.Kind == Map {
		return n.Each(func(step any, part *Node) *Node { return doc.Fill(part, append(p, step), vars, unknown) })
	}
	if !HasVariables(n.Text) {
		return n
	}
	return doc.fillText(n, p, vars, unknown)
}

// fillText is Fill for a scalar. It checks the size limit before each substitution.
func (doc *Document) fillText(n *Node, p Path, vars *Node, unknown func(at Path, name string) string) *Node {
	out := *n
	size := doc.filledBytes
	used := map[string]*Node{}
	var from []string
	kind := String
	out.Text = variable.ReplaceAllStringFunc(n.Text, func(found string) string {
		name := strings.Trim(found, "${}")
		v, repeated := used[found]
		if !repeated {
			v = vars.Get(name)
			used[found] = v
		}
		switch {
		case strings.HasPrefix(found, "$$") && unknown == nil:
			return found
		case strings.HasPrefix(found, "$$"):
			return found[1:]
		case v != nil:
			size += len(v.Text)
			if size > MaxBytes {
				return ""
			}
			if found == n.Text {
				kind = v.Kind
			}
			if !repeated {
				from = append(from, fmt.Sprintf("${%s} in %s", name, doc.lineOf(v)))
			}
			return v.Text
		case unknown != nil && !repeated && !doc.truncated:
			if message := unknown(p, name); message != "" {
				doc.ErrorAt(n, p, "%s", message)
			}
		}
		return found
	})
	doc.filledBytes += len(out.Text)
	if max(size, doc.filledBytes) > MaxBytes {
		doc.overLimit = true
		doc.ErrorAt(n, p, "the variables expand beyond the limit: over %d MiB; shorten them, or use them less often", MaxBytes>>20)
		return n
	}
	out.trimmed = trimmedWithVariables(n, used, unknown != nil)
	if from != nil {
		out.from = strings.Join(from, ", ")
		out.Kind = kind
		if kind == String {
			out.Kind = textKind(out.Text)
		}
	}
	return &out
}

// trimmedWithVariables substitutes as fillText does, but in trimmed texts. It returns "" if none was trimmed.
func trimmedWithVariables(n *Node, used map[string]*Node, unescape bool) string {
	trimmed := n.trimmed != ""
	for _, v := range used {
		if v != nil && v.trimmed != "" {
			trimmed = true
		}
	}
	if !trimmed {
		return ""
	}
	return variable.ReplaceAllStringFunc(n.Value(), func(found string) string {
		escaped := strings.HasPrefix(found, "$$")
		switch {
		case escaped && unescape:
			return found[1:]
		case escaped || used[found] == nil:
			return found
		}
		return used[found].Value()
	})
}
