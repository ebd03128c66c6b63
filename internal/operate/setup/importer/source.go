package importer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"rhid/internal/config"
	"rhid/internal/sys/textfile"
)

// Limits for the files of one node together.
const (
	maxBytes        = 1 << 20
	maxFiles        = 1000
	maxDirectives   = 20000
	maxIncludeDepth = 8
	maxNesting      = 16
	maxInstances    = 1024
	maxPathBytes    = 4096 // Linux opens no longer path.
)

// source reads the files of one node.
type source struct {
	format, main string
	files        []string
	bytes        int
	directives   int
	todos        []string
	notUTF8      []*directive
	err          error // the first invalid value
}

// line is a line of a source file, without its line ending.
type line struct {
	place
	text string
}

var (
	conflictMarker = regexp.MustCompile(`^(<{7}|>{7}|\|{7})( |$)|^={7}$`)
	// Jinja, ERB and Go templates. A quoted {{.Field}} is left alone: docker inspect takes one.
	templateMarker = regexp.MustCompile(`\{\{\s*[^\s.]|^[^"']*\{\{|\{%|<%`)
	// HAProxy's log formats have braces and percent signs of their own, as in {%hr} and {%[src]}.
	haproxyTemplateMarker = regexp.MustCompile(`\{\{\s*[\w.]|\{%-?\s|<%[=\s-]`)
)

// lines reads a file. It refuses a file that the original program could not have used, such as an unrendered template.
func (s *source) lines(path string) ([]line, error) {
	s.files = append(s.files, path)
	if len(s.files) > maxFiles {
		return nil, fmt.Errorf("%s: the node has more than %d files", path, maxFiles)
	}
	data, err := config.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if err := s.spend(len(data)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if data, err = textfile.Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	marker := templateMarker
	if s.format == haproxyFormat {
		marker = haproxyTemplateMarker
	}
	var out []line
	for i, text := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n", "\x1a", "").Replace(string(data)), "\n") {
		at := place{path, i + 1}
		code := strings.TrimFunc(text, isBlank)
		switch {
		case code == "" || strings.ContainsAny(code[:1], "#!;"): // an empty line or a comment
		case strings.Contains(code, "\x1b"):
			return nil, at.errorf("a terminal's colour codes; import the file itself, and not a copy of the screen")
		case conflictMarker.MatchString(code):
			return nil, at.errorf("a merge conflict marker; resolve the conflict first")
		case marker.MatchString(code):
			return nil, at.errorf("an unrendered template; import the file that is installed on the node")
		}
		out = append(out, line{at, text})
	}
	return out, nil
}

// spend adds n bytes, read or produced by a substitution, to the node's total, and returns an error above maxBytes.
func (s *source) spend(n int) error {
	s.bytes += n
	if s.bytes > maxBytes {
		return fmt.Errorf("the node's configuration is larger than the limit of %d MiB", maxBytes>>20)
	}
	return nil
}

// directive returns a new directive of at least one word.
func (s *source) directive(at place, words ...string) *directive {
	d := &directive{place: at, source: s, words: words}
	s.directives++
	if s.directives > maxDirectives {
		d.failf("the node has more than %d directives", maxDirectives)
	}
	if slices.ContainsFunc(words, func(word string) bool { return !utf8.ValidString(word) }) {
		s.notUTF8 = append(s.notUTF8, d)
	}
	if s.format != haproxyFormat { // Most of HAProxy's lines may have any text.
		d.checkQuotes()
	}
	return d
}

func (d *directive) checkQuotes() {
	for _, word := range d.words {
		if first, _ := utf8.DecodeRuneInString(word); strings.ContainsRune("“”‘’", first) {
			d.failf("%#U is a typographic quote; write an ASCII one", first)
		}
	}
}

// checkTranslatedText refuses bytes that are not UTF-8 where the translation has used them. Elsewhere they do no harm.
func (s *source) checkTranslatedText() error {
	if i := slices.IndexFunc(s.notUTF8, func(d *directive) bool { return d.used }); i >= 0 {
		return s.notUTF8[i].errorf("%.60s: %s", s.notUTF8[i].keyword(), textfile.NotUTF8)
	}
	return nil
}

// locate returns where to find a path or pattern that the file from names. Files are usually
// copied from their nodes, so a copy beside the node's main file is preferred to this host's /etc.
func (s *source) locate(from, path string) string {
	if !filepath.IsAbs(path) {
		return filepath.Join(filepath.Dir(from), path)
	}
	if len(path) > maxPathBytes {
		return path
	}
	if rest, ok := strings.CutPrefix(path, s.usualDir()+"/"); ok && s.hasCopy(rest) {
		return filepath.Join(filepath.Dir(s.main), rest)
	}
	// Try each suffix of the path beside the main file. A suffix that starts with a pattern would match too many files.
	for rest, more := path[1:], true; more; _, rest, more = strings.Cut(rest, "/") {
		beside := filepath.Join(filepath.Dir(s.main), rest)
		first, _, _ := strings.Cut(rest, "/")
		startsWithPattern := strings.ContainsAny(first, "*?[")
		if !startsWithPattern && beside != filepath.Clean(s.main) && s.hasCopy(rest) {
			return beside
		}
	}
	return path
}

func (s *source) usualDir() string { return "/etc/" + s.format }

func (s *source) hasCopy(pattern string) bool {
	found, _ := filepath.Glob(filepath.Join(filepath.Dir(s.main), pattern)) //nolint:errcheck // a bad pattern is reported later
	return len(found) > 0
}

// includeError adds the directive that named an unreadable file to the error.
func includeError(d *directive, err error) error {
	if _, unreadable := errors.AsType[*os.PathError](err); unreadable {
		return d.errorf("%s: %v; copy it into the directory of the node's main file", d.keyword(), err)
	}
	return err
}

// wrongFormatError returns the error for a file without anything to import, which is probably in another format.
func (s *source) wrongFormatError(lacks string) error {
	return fmt.Errorf("%s: no %s found; is it a configuration of %s?", s.main, lacks, s.format)
}

// isBlank reports whether r is white space, including the no-break and invisible characters of pasted text.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// endsWithBackslash reports whether a line ends with a backslash. In a comment that is not UTF-8, that byte does not count, because
// it may be the second byte of a character in GBK or Shift-JIS.
func endsWithBackslash(text string) bool {
	_, comment, _ := strings.Cut(text, "#")
	return strings.HasSuffix(text, `\`) && utf8.ValidString(comment)
}

// unclosedQuoteError blames the encoding if it can, because a character's second byte may have escaped the closing quote.
func (l line) unclosedQuoteError() error {
	if !utf8.ValidString(l.text) {
		return l.errorf(textfile.NotUTF8)
	}
	return l.errorf("a quote is not closed")
}

// token is a word, or one character of punctuation.
type token struct {
	text        string
	punctuation bool
}

// tokenize splits a line at blanks and punctuation, up to a comment. Quotes group
// words and are removed, and a backslash escapes the next character.
func tokenize(l line, punctuation, comments string) ([]token, error) {
	var out []token
	var word []byte
	var quote rune
	inWord := false
	escaped := false
	flush := func() {
		if inWord {
			out = append(out, token{text: string(word)})
		}
		word = nil
		inWord = false
	}
	for i, r := range l.text {
		_, size := utf8.DecodeRuneInString(l.text[i:])
		switch {
		case escaped:
			word = append(word, unescape(l.text[i:i+size])...)
			escaped = false
		case r == '\\':
			inWord = true
			escaped = true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word = append(word, l.text[i:i+size]...)
		case r == '"' || r == '\'':
			inWord = true
			quote = r
		case strings.ContainsRune(comments, r):
			flush()
			return out, nil
		case strings.ContainsRune(punctuation, r):
			if r != ';' && !utf8.Valid(word) { // The brace may be the second byte of a character.
				return nil, l.errorf(textfile.NotUTF8)
			}
			flush()
			out = append(out, token{text: string(r), punctuation: true})
		case unicode.Is(unicode.Cf, r): // invisible characters are dropped
		case unicode.IsSpace(r):
			flush()
		default:
			word = append(word, l.text[i:i+size]...)
			inWord = true
		}
	}
	if quote != 0 {
		return nil, l.unclosedQuoteError()
	}
	flush()
	return out, nil
}

func unescape(char string) string {
	switch char {
	case "n":
		return "\n"
	case "r":
		return "\r"
	case "t":
		return "\t"
	default:
		return char
	}
}

// tree builds nested directives from words and braces.
type tree struct {
	source *source
	open   []*directive // the root, and the blocks that are not closed yet
	words  []string
	start  place // of words

	spansLines bool // words may continue on the next line
}

func newTree(s *source) *tree {
	return &tree{source: s, open: []*directive{{source: s, place: place{s.main, 1}, words: []string{""}}}}
}

func (t *tree) addWord(at place, word string) {
	if t.words == nil {
		t.start = at
	}
	t.words = append(t.words, word)
}

// endStatement makes a directive of the pending words, if there are any.
func (t *tree) endStatement() {
	if t.words != nil {
		parent := t.open[len(t.open)-1]
		parent.children = append(parent.children, t.source.directive(t.start, t.words...))
		t.words = nil
		t.spansLines = false
	}
}

// brace opens a block for the last statement, or closes the innermost block.
func (t *tree) brace(at place, brace string) error {
	t.endStatement()
	parent := t.open[len(t.open)-1]
	switch {
	case brace == "}" && len(t.open) == 1:
		return at.errorf("} closes no block")
	case brace == "}":
		parent.end = at.line
		t.open = t.open[:len(t.open)-1]
	case len(parent.children) == 0 || parent.children[len(parent.children)-1].end != 0:
		return at.errorf("{ follows no keyword; is it a configuration of %s?", t.source.format)
	case len(t.open) > maxNesting:
		return at.errorf("blocks are nested deeper than %d levels", maxNesting)
	default:
		t.open = append(t.open, parent.children[len(parent.children)-1])
	}
	return nil
}

func (t *tree) root() (*directive, error) {
	if last := t.open[len(t.open)-1]; len(t.open) > 1 {
		return nil, last.errorf("the block of %.60q is not closed", last.keyword())
	}
	return t.open[0], nil
}
