package config

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"rhid/internal/config/strict"
)

// parse parses a configuration. If it is invalid as written, parse repairs pasted indentation and colons, and tries
// again. A valid configuration is never repaired, so its meaning cannot change.
func (defaults defaultSet) parse(file string, data []byte, node string, include, readFile func(string) ([]byte, error)) (*Config, error) {
	files := map[string][]byte{file: data}
	read := include
	if include != nil {
		read = func(path string) (content []byte, err error) {
			if content, ok := files[path]; ok {
				return content, nil
			}
			if content, err = include(path); err == nil {
				files[path] = content
			}
			return content, err
		}
	}
	tried := map[string]bool{}
	for { // a repaired file may include further files that need repair
		cfg, err := defaults.parseAsWritten(file, files[file], node, read, readFile)
		if err == nil {
			return cfg, nil
		}
		changed := false
		for path, content := range files {
			if !tried[path] {
				files[path] = strict.RepairLayout(content)
				tried[path] = true
				if !bytes.Equal(files[path], content) {
					changed = true
				}
			}
		}
		if !changed {
			return nil, err
		}
	}
}

// pastedEdges are typographic quotes, and non-ASCII or zero-width spaces.
const pastedEdges = "“”‘’\u00a0\u202f\u3000\u200b\ufeff"

// isHidden reports whether r is an invisible character or an unusual space. The ideographic space does not count,
// because it is ordinary in Chinese and Japanese text.
func isHidden(r rune) bool { return r != '\u3000' && strict.IsPastedBlank(r) }

// pastedTextWarnings finds values with a character that cannot be seen, or that looks
// like YAML syntax but is part of the value.
func pastedTextWarnings(root *strict.Node) Errors {
	doc := &strict.Document{Root: root}
	var visit func(n *strict.Node, p strict.Path)
	visit = func(n *strict.Node, p strict.Path) {
		text := n.Value()
		first, _ := utf8.DecodeRuneInString(text)
		last, _ := utf8.DecodeLastRuneInString(text)
		if strings.ContainsRune(pastedEdges, first) || strings.ContainsRune(pastedEdges, last) {
			doc.ErrorAt(n, p, "starts or ends with a typographic quote or a non-ASCII space, which is part of the value; "+
				"delete it unless that is intended")
		} else if i := strings.IndexFunc(text, isHidden); i >= 0 {
			hidden, _ := utf8.DecodeRuneInString(text[i:])
			doc.ErrorAt(n, p, "contains %U, a no-break space or invisible character; retype the value unless that is intended", hidden)
		}
		for i, item := range n.Items {
			visit(item, append(p, i))
		}
		for _, f := range n.Fields {
			if f.Key != "description" {
				visit(f.Value, append(p, f.Key))
			}
		}
	}
	visit(root, nil)
	return doc.Errors()
}
