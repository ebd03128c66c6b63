package importer

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// keepalivedParser reads keepalived.conf(5): one statement a line, with blocks in braces.
type keepalivedParser struct {
	*tree
	node       string // for @ conditions
	parameters map[string]string
	includes   []*directive // kept apart, because an include can appear in any block
}

var (
	parameterDefinition = regexp.MustCompile(`^\$([A-Za-z_][A-Za-z0-9_]*)=(.*)$`)
	parameterUse        = regexp.MustCompile(`\$\{[A-Za-z_][A-Za-z0-9_]*\}|\$[A-Za-z_][A-Za-z0-9_]*`)
	hostCondition       = regexp.MustCompile(`^@(\^?)(\S+)\s*(.*)$`)
	includeKeyword      = regexp.MustCompile(`^include[rmwba]?$`)
)

func (p *keepalivedParser) file(path string, depth int) error {
	lines, err := p.source.lines(path)
	for i := 0; i < len(lines) && err == nil && p.source.err == nil; i++ {
		var l line
		if l, err = p.preprocess(lines[i]); err == nil {
			err = p.line(l, depth)
		}
	}
	return err
}

// preprocess applies @ conditions and $ parameters. A line that only defines one becomes empty.
func (p *keepalivedParser) preprocess(l line) (line, error) {
	l.text = strings.TrimFunc(l.text, isBlank)
	if m := hostCondition.FindStringSubmatch(l.text); m != nil {
		if p.node == "" {
			return l, l.errorf("the line depends on the host name; give --node for each file")
		}
		if l.text = m[3]; (m[2] == p.node) == (m[1] == "^") {
			l.text = ""
		}
	}
	var err error
	l.text = parameterUse.ReplaceAllStringFunc(l.text, func(use string) string {
		value, defined := p.parameters[strings.Trim(use, "${}")]
		if !defined || err != nil || strings.HasPrefix(l.text, use+"=") {
			return use
		}
		err = p.source.spend(len(value))
		return value
	})
	switch m := parameterDefinition.FindStringSubmatch(l.text); {
	case err != nil:
		return l, l.errorf("%v", err)
	case strings.HasPrefix(l.text, "~"), m != nil && strings.HasSuffix(l.text, `\`):
		return l, l.errorf("~SEQ, ~LST and multi-line parameters are not supported; write the lines out")
	case m != nil:
		p.parameters[m[1]], l.text = m[2], ""
	}
	return l, nil
}

var undefinedParameter = regexp.MustCompile(`^[^"'#!]*(\$\{?[A-Za-z_][A-Za-z0-9_]*\}?)`)

func (p *keepalivedParser) line(l line, depth int) error {
	if m := undefinedParameter.FindStringSubmatch(l.text); m != nil && !strings.HasPrefix(l.text, "auth_pass") {
		return l.errorf("%s is not defined; if the file is a template, import the one that is installed on the node", m[1])
	}
	if words := strings.Fields(l.text); len(words) > 1 && includeKeyword.MatchString(words[0]) {
		return p.include(l, depth)
	}
	tokens, err := tokenize(l, "{}", "#!")
	if err != nil && strings.HasPrefix(l.text, "auth_pass") { // a password may have any character
		tokens, err = []token{{text: "auth_pass"}}, nil
	}
	for i := 0; i < len(tokens) && err == nil; i++ {
		if tokens[i].punctuation {
			err = p.brace(l.place, tokens[i].text)
		} else {
			p.addWord(l.place, tokens[i].text)
		}
	}
	p.endStatement()
	return err
}

func (p *keepalivedParser) include(l line, depth int) error {
	tokens, err := tokenize(l, "", "#!")
	if err != nil || len(tokens) != 2 {
		return l.errorf("include needs one file name or pattern")
	}
	d := p.source.directive(l.place, "include", tokens[1].text).use()
	p.includes = append(p.includes, d)
	switch {
	case depth == maxIncludeDepth:
		return l.errorf("includes are nested deeper than %d levels; does a file include itself?", maxIncludeDepth)
	case strings.Contains(d.arg(1), "{"):
		return l.errorf("brace patterns are not supported; write one include for each alternative")
	}
	pattern := p.source.locate(l.file, d.arg(1))
	paths := []string{pattern}
	if strings.ContainsAny(d.arg(1), "*?[") {
		if paths, err = glob(pattern); err != nil {
			return includeError(d, err)
		}
	}
	if len(paths) == 0 {
		d.skip("no file matches %s on this machine", pattern)
	}
	for _, path := range paths {
		if err := p.file(path, depth+1); err != nil {
			return includeError(d, err)
		}
	}
	return nil
}

// glob matches as glob(3) does, without hidden files, and leaves out directories.
// Unlike filepath.Glob, it reports a directory that cannot be read.
func glob(pattern string) ([]string, error) {
	if _, err := os.ReadDir(filepath.Dir(pattern)); os.IsPermission(err) {
		return nil, err
	}
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return nil, &os.PathError{Op: "match", Path: pattern, Err: err}
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.IsDir() || filepath.Base(path)[0] == '.' && filepath.Base(pattern)[0] != '.'
	}), nil
}
