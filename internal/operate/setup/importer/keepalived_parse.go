package importer

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// keepalivedParser reads keepalived.conf(5): one statement a line, with blocks in braces.
type keepalivedParser struct {
	*tree
	host       *host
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
	for range maxNesting { // a parameter may contain a condition, or another parameter
		condition := hostCondition.FindStringSubmatch(l.text)
		definition := parameterDefinition.FindStringSubmatch(l.text)
		switch {
		case condition != nil && p.host.configID == "":
			return l, l.errorf("the line depends on the host name; give --node for each file")
		case condition != nil:
			l.text = p.conditional(l.place, condition[1] == "^", condition[2], condition[3])
		case strings.HasPrefix(l.text, "~"), definition != nil && endsWithBackslash(l.text):
			return l, l.errorf("~SEQ, ~LST and multi-line parameters are not supported; write the lines out")
		case definition != nil:
			p.parameters[definition[1]] = definition[2]
			return line{l.place, ""}, nil
		default:
			text, err := p.substitute(l)
			if err != nil || text == l.text {
				return l, err
			}
			l.text = text
		}
	}
	return l, l.errorf("parameters are nested deeper than %d levels; does one contain itself?", maxNesting)
}

// conditional returns the text if it applies to this host.
func (p *keepalivedParser) conditional(at place, negated bool, name, text string) string {
	if p.host.conditions[name] == nil {
		p.host.conditions[name] = p.source.directive(at, "@"+name)
	}
	if p.host.answersTo(name) == negated {
		return ""
	}
	return text
}

func (h *host) answersTo(name string) bool { return name == h.configID || name == h.name }

// findUnusedConditions records a TODO for each @NAME that matches no node. Such a name is probably given to keepalived -i.
func (c *cluster) findUnusedConditions() {
	for _, h := range c.hosts {
		for _, name := range slices.Sorted(maps.Keys(h.conditions)) {
			if !slices.ContainsFunc(c.hosts, func(o *host) bool { return o.answersTo(name) }) {
				h.conditions[name].todof("is the name of no node; if keepalived runs with -i, import again with --config-id for each file")
			}
		}
	}
}

func (p *keepalivedParser) substitute(l line) (text string, err error) {
	text = parameterUse.ReplaceAllStringFunc(l.text, func(use string) string {
		name := strings.Trim(use, "${}")
		value, defined := p.parameters[name]
		if name == "_PWD" {
			value = p.originalDir(l)
			defined = true
		}
		if !defined || err != nil {
			return use
		}
		if failed := p.source.spend(len(value)); failed != nil {
			err = l.errorf("%v", failed)
		}
		return value
	})
	return text, err
}

// originalDir is the directory of a line's file on its node, from which it has probably been copied.
func (p *keepalivedParser) originalDir(l line) string {
	relative, err := filepath.Rel(filepath.Dir(p.source.main), filepath.Dir(l.file))
	if err != nil || !filepath.IsLocal(relative) {
		return filepath.Dir(l.file)
	}
	dir := filepath.Join(p.source.usualDir(), relative)
	if !strings.HasPrefix(l.text, "include") && dir != filepath.Dir(l.file) {
		d := p.source.directive(l.place, "${_PWD}").use()
		d.notef("is taken to be %s", dir)
		p.includes = append(p.includes, d)
	}
	return dir
}

var undefinedParameter = regexp.MustCompile(`^[^"'#!]*(\$\{?[A-Za-z_][A-Za-z0-9_]*\}?)`)

// isFreeText reports whether a line has values that are not translated, and may contain any character.
func (p *keepalivedParser) isFreeText(l line) bool {
	inGlobals := (len(p.open) > 1 && p.open[1].keyword() == "global_defs") || strings.HasPrefix(l.text, "global_defs")
	return (inGlobals && !strings.HasPrefix(l.text, "include")) || strings.HasPrefix(l.text, "auth_pass")
}

func (p *keepalivedParser) line(l line, depth int) error {
	if p.isFreeText(l) {
		l.text = parameterUse.ReplaceAllLiteralString(strings.ReplaceAll(l.text, "'", ""), "_")
	} else if m := undefinedParameter.FindStringSubmatch(l.text); m != nil {
		return l.errorf("%s is not defined; if the file is a template, import the one that is installed on the node", m[1])
	}
	if words := strings.Fields(l.text); len(words) > 1 && includeKeyword.MatchString(words[0]) {
		return p.include(l, depth)
	}
	tokens, err := tokenize(l, "{}", "#!")
	if err != nil && strings.HasPrefix(l.text, "auth_pass") { // a password may have any character
		tokens = []token{{text: "auth_pass"}}
		err = nil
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
		isDir := err == nil && info.IsDir()
		isHidden := filepath.Base(path)[0] == '.' && filepath.Base(pattern)[0] != '.'
		return isDir || isHidden
	}), nil
}
