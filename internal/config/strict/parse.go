package strict

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"rhid/internal/sys/textfile"
)

const invalidYAML = "not valid YAML: "

// tooDeep is the parser's callback for each new level of nesting.
func tooDeep(depth int, _ *yaml.DepthContext) error {
	if depth > MaxDepth {
		return fmt.Errorf("nested deeper than %d levels", MaxDepth)
	}
	return nil
}

// builder converts the library's nodes to Nodes.
type builder struct {
	file     string
	anchors  map[*yaml.Node]*Node // the completed nodes that aliases may refer to
	unfolded Budget               // size of the expanded aliases
	report   func(at Place, msg string)
}

// parse returns the root node of data, and passes errors to report.
func parse(file string, data []byte, report func(Place, string)) *Node {
	top := Place{file, 1, 1}
	if len(data) > MaxBytes {
		report(top, fmt.Sprintf("the file has %d bytes, more than the limit of %d", len(data), MaxBytes))
		return nil
	}
	if bytes.Count(data, []byte(","))+bytes.Count(data, []byte("\n")) > MaxValues { // checked before the library allocates a node for each
		report(top, fmt.Sprintf("the file has more than %d lines and commas", MaxValues))
		return nil
	}
	data, misencoded := maskForeignBytes(data)
	if misencoded > 0 {
		report(Place{file, misencoded, 1}, textfile.NotUTF8)
		return nil
	}
	var roots []*yaml.Node
	loader, err := newLoader(data)
	for err == nil && len(roots) < 2 {
		var doc *yaml.Node
		if doc, err = next(loader); err == nil && kindOf(doc.Content[0]) != Null {
			roots = append(roots, doc.Content[0])
		}
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		at, msg := syntaxError(err, data)
		if line, column, typo := findSyntaxTypo(data, at.Line); typo != "" && strings.HasPrefix(msg, invalidYAML) {
			at.Line = line
			at.Column = column
			msg = invalidYAML + typo
		}
		report(Place{file, at.Line, at.Column}, msg)
	case len(roots) == 0:
		report(top, "the file is empty")
	case len(roots) == 2:
		report(Place{file, roots[1].Line, roots[1].Column}, "a second YAML document begins here; only one is read")
	default:
		b := &builder{file: file, anchors: map[*yaml.Node]*Node{}, report: report}
		return b.build(roots[0], 0)
	}
	return nil
}

func newLoader(data []byte) (*yaml.Loader, error) {
	return yaml.NewLoader(bytes.NewReader(data), yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthFunc(tooDeep))))
}

// next returns the next document. It recovers from a panic in the library, so that no input can crash the
// daemon.
func next(loader *yaml.Loader) (doc *yaml.Node, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the parser gave up: %v", r)
		}
	}()
	doc = new(yaml.Node)
	return doc, loader.Load(doc)
}

// plainMessages maps the YAML library's messages for common mistakes to a correction.
var plainMessages = map[string]string{
	"could not find expected ':'":                            "a key must end with ': '",
	"found unexpected end of stream":                         "the quotes that begin here are never closed",
	"did not find expected ',' or '}'":                       "',' or '}' is missing",
	"did not find expected ',' or ']'":                       "',' or ']' is missing",
	"did not find expected key":                              "expected a key: check the indentation, and quotes before it",
	"did not find expected '-' indicator":                    "expected a list item starting with '- ': check the indentation",
	"did not find expected node content":                     "expected a value",
	"mapping values are not allowed in this context":         "unexpected ': ': quote the value, or check the indentation",
	"block sequence entries are not allowed in this context": "a list with '- ' begins in a line of its own",
	"found character that cannot start any token":            "a value starting with this character needs quotes, and a tab cannot indent",
	"found a tab character that violates indentation":        "a tab cannot indent; use spaces",
	"did not find expected alphabetic or numeric character":  "a text that begins with * or & needs quotes",
	"found unknown escape character":                         `\ has a meaning in double quotes; use single ones, or write \\`,
	"found incompatible YAML document":                       "directives are not used here",
}

// unterminatedErrors are the library's messages for a key or a quoted text that never ends.
var unterminatedErrors = []string{"could not find expected ':'", "found unexpected end of stream"}

// syntaxError returns the position and message of a library error. For an invalid byte the library reports
// only an offset, which may be slightly past it.
func syntaxError(err error, data []byte) (at yaml.Mark, msg string) {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return yaml.Mark{Line: 1, Column: 1}, err.Error()
	}
	if e.Stage == yaml.ReaderStage {
		i := min(e.Mark.Index, len(data)-1)
		line := data[bytes.LastIndexByte(data[:i], '\n')+1 : i]
		return yaml.Mark{Line: bytes.Count(data[:i], []byte("\n")) + 1, Column: utf8.RuneCount(line) + 1},
			fmt.Sprintf("byte 0x%02x is not UTF-8 text", data[i])
	}
	last := bytes.Count(bytes.TrimRight(data, "\n"), []byte("\n")) + 1
	at = e.Mark
	if at.Line > last || slices.Contains(unterminatedErrors, e.Message) { // the start of the construct is the useful position
		at = e.ContextMark
	}
	return yaml.Mark{Line: min(max(1, at.Line), last), Column: max(1, at.Column)}, invalidYAML + cmp.Or(plainMessages[e.Message], e.Message)
}

// build converts n. It records an error and continues with the parent node.
func (b *builder) build(n *yaml.Node, depth int) *Node {
	out := &Node{Place: Place{b.file, n.Line, n.Column}, size: 1}
	switch {
	case len(n.Content) > MaxParts:
		b.report(out.Place, fmt.Sprintf("a list or mapping has more than %d parts", MaxParts))
	case n.Style&yaml.TaggedStyle != 0:
		b.report(out.Place, "YAML tags are not used here")
	case n.Kind == yaml.AliasNode:
		return b.alias(n, out, depth)
	case n.Kind == yaml.SequenceNode:
		out.Kind = List
		for _, item := range n.Content {
			out.Items = append(out.Items, b.build(item, depth+1))
		}
		out.measure()
	case n.Kind == yaml.MappingNode:
		b.mapping(n, out, depth)
	default:
		out.Kind = kindOf(n)
		if out.Kind != Null {
			out.Text = n.Value
		}
		if n.Style == 0 { // not quoted, and not a block
			out.trimmed = trimPasted(out.Text)
		}
	}
	if n.Anchor != "" {
		b.anchors[n] = out
	}
	return out
}

// kindOf returns the type that YAML resolves a scalar to.
func kindOf(n *yaml.Node) Kind {
	switch n.ShortTag() {
	case "!!null":
		return Null
	case "!!bool":
		return Bool
	case "!!int":
		return Int
	case "!!float":
		return Float
	default:
		return String
	}
}

func (b *builder) mapping(n *yaml.Node, out *Node, depth int) {
	out.Kind = Map
	seen := map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		key := n.Content[i]
		f := Field{Key: key.Value, Place: Place{b.file, key.Line, key.Column}, Value: b.build(n.Content[i+1], depth+1)}
		switch {
		case key.Kind != yaml.ScalarNode || key.ShortTag() == "!!null":
			b.report(f.Place, "a key must be a plain word")
		case key.ShortTag() == "!!merge":
			b.merge(out, f, seen)
		default:
			out.add(f, seen)
		}
	}
	out.measure()
}

// merge adds the keys of a `<<` value, which yield to the mapping's own.
func (b *builder) merge(out *Node, f Field, seen map[string]int) {
	sources := []*Node{f.Value}
	if f.Value.Kind == List {
		sources = f.Value.Items
	}
	for _, src := range sources {
		if src.Kind != Map && !b.unfolded.exceeded() {
			b.report(f.Place, "<< must be given a mapping, not "+src.Kind.String())
		}
		for _, m := range src.Fields {
			m.merged = true
			out.add(m, seen)
		}
	}
}

// alias returns the node that an alias refers to. After an error, it returns the empty node none.
func (b *builder) alias(n *yaml.Node, none *Node, depth int) *Node {
	v := b.anchors[n.Alias]
	switch {
	case v == nil:
		b.report(none.Place, fmt.Sprintf("*%s is a recursive alias", n.Value))
	case b.unfolded.exceeded(): // reported at the first alias over the limit
	case !b.unfolded.spend(v):
		b.report(none.Place, limitMessage("aliases"))
	case depth+v.height > MaxDepth:
		b.report(none.Place, fmt.Sprintf("nested deeper than %d levels", MaxDepth))
	default:
		return v
	}
	return none
}
