package importer

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file splits a line of HAProxy's configuration into words, and expands its environment variables.

// haproxyVariables is HAProxy's environment: what its files set, or else the environment of the import.
type haproxyVariables struct {
	lookupEnv func(string) (string, bool) // may be nil
	set       map[string]*string          // nil for a variable that the files have removed
}

// lookup returns a variable's value, or nil if it is not set. That is not certain if the files do not mention the variable,
// because HAProxy's unit may set it.
func (v *haproxyVariables) lookup(name string) (value *string, isCertain bool) {
	if value, isCertain = v.set[name]; isCertain || v.lookupEnv == nil {
		return value, isCertain
	}
	if text, found := v.lookupEnv(name); found {
		return &text, true
	}
	return nil, false
}

// apply carries out a line that changes the environment, and ignores any other.
func (v *haproxyVariables) apply(d *directive) {
	switch d.keyword() {
	case "setenv":
		v.set[d.arg(1)] = new(d.arg(2))
	case "presetenv":
		if value, _ := v.lookup(d.arg(1)); value == nil {
			v.set[d.arg(1)] = new(d.arg(2))
		}
	case "unsetenv":
		for _, name := range d.words[1:] {
			v.set[name] = nil
		}
	case "resetenv":
		for name := range v.set {
			if !slices.Contains(d.words[1:], name) {
				v.set[name] = nil
			}
		}
	}
}

// haproxyVariable matches $NAME, ${NAME}, ${NAME-default} and ${NAME[*]} at the start of a text.
var haproxyVariable = regexp.MustCompile(`^\$(?:([A-Za-z_]\w*)|\{(\.?[A-Za-z_]\w*)(\[\*\])?(-[^}]*)?\})`)

// expand returns the words for a match of haproxyVariable. An unknown variable stays in its word, as ${NAME}.
func (v *haproxyVariables) expand(match []string) []string {
	name := match[1] + match[2]
	isList := match[3] != ""
	fallback, hasFallback := strings.CutPrefix(match[4], "-")
	value, isCertain := v.lookup(name)
	switch {
	case value != nil && isList:
		return strings.Fields(*value)
	case value != nil:
		return []string{*value}
	case hasFallback || isCertain:
		return []string{fallback}
	default:
		return []string{"${" + name + "}"}
	}
}

// addressVariable matches a variable anywhere in an address.
var addressVariable = regexp.MustCompile(`\$(?:[A-Za-z_]\w*|\{[A-Za-z_]\w*\})`)

// expandAddress expands the variables in a line's address. HAProxy does that in an address even without double quotes.
func (v *haproxyVariables) expandAddress(words []string, s *source) (err error) {
	at := map[string]int{"bind": 1, "server": 2, "stats": 2, "listen": 2, "frontend": 2}[words[0]]
	if at == 0 || at >= len(words) {
		return nil
	}
	words[at] = addressVariable.ReplaceAllStringFunc(words[at], func(variable string) string {
		value := v.expand(haproxyVariable.FindStringSubmatch(variable))[0]
		if err = s.spend(len(value)); err != nil {
			return ""
		}
		return value
	})
	return err
}

func hasUnsetVariable(word string) bool { return strings.Contains(word, "${") }

func reportUnsetVariable(d *directive, word string) {
	d.todof("%.60q has a variable that the file does not set; import again with that variable in the environment", word)
}

// split returns the words of a line, up to a comment. Only double quotes expand variables, and within single quotes a
// backslash has no meaning.
func (v *haproxyVariables) split(l line, s *source) ([]string, error) {
	var out wordList
	var quote rune
	for rest := l.text; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		switch {
		case r == '\\' && quote != '\'' && len(rest) > 1 && strings.ContainsAny(rest[1:2], ` #\'"$`):
			out.add(rest[1:2])
			size = 2
		case r == '$' && quote == '"' && haproxyVariable.MatchString(rest):
			match := haproxyVariable.FindStringSubmatch(rest)
			values := v.expand(match)
			if err := s.spend(len(strings.Join(values, " "))); err != nil {
				return nil, l.errorf("%v", err)
			}
			out.addWords(values)
			size = len(match[0])
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			out.add(rest[:size])
		case r == '"' || r == '\'':
			quote = r
			out.add("")
		case r == '#':
			size = len(rest)
		case unicode.IsSpace(r), isBlank(r) && len(out.words) == 0:
			out.endWord()
		case !isBlank(r): // Invisible characters are dropped.
			out.add(rest[:size])
		}
		rest = rest[size:]
	}
	if quote != 0 {
		return nil, l.unclosedQuoteError()
	}
	out.endWord()
	return out.words, nil
}

// wordList collects words piece by piece.
type wordList struct {
	words  []string
	word   []byte
	inWord bool
}

func (w *wordList) add(text string) {
	w.word = append(w.word, text...)
	w.inWord = true
}

// addWords continues the present word with the first one, and leaves the last one open.
func (w *wordList) addWords(words []string) {
	for i, word := range words {
		if i > 0 {
			w.endWord()
		}
		w.add(word)
	}
}

func (w *wordList) endWord() {
	if w.inWord {
		w.words = append(w.words, string(w.word))
	}
	w.word = nil
	w.inWord = false
}
