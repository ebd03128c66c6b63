package strict

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"rhid/internal/sys/textfile"
)

// Unmarshaler decodes itself from n, and reports errors to d.
type Unmarshaler interface {
	UnmarshalNode(d *Decoder, n *Node)
}

// Read reads one YAML document without decoding it. The error is of type Errors.
func Read(file string, data []byte) (*Document, error) {
	doc := &Document{file: file, sources: map[string][]byte{}}
	doc.Root = doc.Add(file, data)
	return doc, doc.Err()
}

// Add parses another file of the document and returns its root, or nil after an error.
func (doc *Document) Add(file string, data []byte) *Node {
	data, err := textfile.Decode(data)
	if err != nil {
		at, msg := Place{file, 1, 1}, err.Error()
		if e, ok := errors.AsType[*textfile.EncodingError](err); ok {
			at.Line = e.Line
			msg = e.Cause
		}
		doc.add(at, nil, msg)
		return nil
	}
	doc.sources[file] = data
	before := len(doc.errs)
	root := parse(file, data, func(at Place, msg string) { doc.add(at, nil, msg) })
	if len(doc.errs) > before || doc.truncated {
		return nil
	}
	return root
}

// Decode decodes Root into a struct, and returns all errors so far.
func (doc *Document) Decode(into any) error {
	(&Decoder{doc: doc, fieldsByType: map[reflect.Type][]FieldInfo{}}).Decode(doc.Root, into)
	return doc.Err()
}

// Document has the positions of a decoded document and its errors.
type Document struct {
	Root         *Node // the tree that Decode and paths use
	NullIsAbsent bool  // treat a key without a value as absent, not as an error

	UsesFormerDefaults bool // An absent key takes the value of its tag `former`, if it has one.

	file        string
	errs        []located
	truncated   bool // errors were dropped because of the limits
	filledBytes int  // the size of the texts that had variables, after substitution

	sources    map[string][]byte // text by file name, for error messages
	overLimit  bool              // unfolding has stopped
	errorBytes int               // the size of all messages before they were shortened
}

// located is an Error with its structured path.
type located struct {
	Error
	path Path
}

// Find returns the node at a path, nil where there is none.
func (doc *Document) Find(p Path) *Node {
	n, all := doc.walk(p)
	if !all {
		return nil
	}
	return n
}

// Has reports whether the document sets a value at p, as opposed to a default.
func (doc *Document) Has(p Path) bool { return doc.Find(p) != nil }

func child(n *Node, step any) *Node {
	switch s := step.(type) {
	case string:
		return n.Get(s)
	case int:
		if s >= 0 && s < len(n.Items) {
			return n.Items[s]
		}
	}
	return nil
}

// walk returns the node at the path, or its nearest parent that exists.
func (doc *Document) walk(p Path) (n *Node, all bool) {
	n = doc.Root
	for _, step := range p {
		c := child(n, step)
		if c == nil {
			return n, false
		}
		n = c
	}
	return n, true
}

// Line returns the position of a value, or of its nearest parent: "line 3 of services.yaml".
func (doc *Document) Line(p Path) string {
	n, _ := doc.walk(p)
	return doc.lineOf(n)
}

func (doc *Document) lineOf(at *Node) string {
	if at.File != doc.file {
		return fmt.Sprintf("line %d of %s", at.Line, at.File)
	}
	return fmt.Sprintf("line %d", at.Line)
}

// Failed reports whether there is an error at, above or below the path.
func (doc *Document) Failed(p Path) bool {
	return doc.truncated || slices.ContainsFunc(doc.errs, func(e located) bool {
		return p.within(e.path) || e.path.within(p)
	})
}

// Errorf adds an error, unless the path has failed already: follow-up errors are noise.
func (doc *Document) Errorf(p Path, format string, args ...any) {
	if !doc.Failed(p) {
		n, _ := doc.walk(p)
		doc.ErrorAt(n, p, format, args...)
	}
}

// MaxErrors is how many errors of a document are reported.
const MaxErrors = 1000

// maxErrorBytes ends the reporting early when errors keep quoting a long value.
const maxErrorBytes = 1 << 20

// ErrorAt adds an error at a node, and names the variables that its text came from.
func (doc *Document) ErrorAt(n *Node, p Path, format string, args ...any) {
	msg := fmt.Sprintf(format, args...)
	if what, marked := strings.CutPrefix(n.Text, "TODO "); marked { // as rhid import writes it
		msg = "is not filled in; replace TODO with " + what
	}
	if n.from != "" {
		msg += "; it comes from " + n.from
	}
	doc.add(n.Place, p, msg)
}

func (doc *Document) add(at Place, p Path, msg string) {
	if len(doc.errs) == MaxErrors || doc.errorBytes > maxErrorBytes {
		doc.truncated = true
		return
	}
	doc.errorBytes += len(msg)
	msg = truncate(shortened(msg))
	p = slices.Clone(p)
	doc.errs = append(doc.errs, located{path: p, Error: Error{
		File: at.File, Line: at.Line, Column: at.Column, Path: truncate(p.String()), Item: truncate(doc.item(p)), Msg: msg,
	}})
}

// item returns the name, or else the address, of the outermost list item on the path.
func (doc *Document) item(p Path) string {
	for i, step := range p {
		if _, isIndex := step.(int); !isIndex {
			continue
		}
		for _, key := range []string{"name", "address"} {
			if v := doc.Find(p[:i+1].With(key)); v != nil && v.Text != "" {
				return v.Text
			}
		}
		break
	}
	return ""
}

// Err returns Errors as an error, or nil.
func (doc *Document) Err() error {
	if len(doc.errs) == 0 {
		return nil
	}
	return doc.Errors()
}

// Errors returns all errors so far, sorted by position.
func (doc *Document) Errors() Errors {
	if len(doc.errs) == 0 {
		return nil
	}
	out := make(Errors, len(doc.errs))
	for i, e := range doc.errs {
		out[i] = e.Error
	}
	out = append(out, doc.lookalikeErrors()...).sorted()
	if last := out[len(out)-1]; doc.truncated {
		last.Path = ""
		last.Item = ""
		last.Msg = "more errors are left out"
		out = append(out, last)
	}
	return out
}
