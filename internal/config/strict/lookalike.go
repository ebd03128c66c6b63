package strict

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// punctuation has the lookalikes that are not the full-width form of an ASCII character.
var punctuation = map[rune]rune{
	'“': '"', '”': '"', '‘': '\'', '’': '\'',
	'–': '-', '—': '-', '−': '-', '‑': '-',
	'。': '.', '、': ',', '【': '[', '】': ']',
}

// toASCII maps a character from an input method or a word processor to the ASCII
// character that it resembles, an invisible one to -1, and any other to itself.
func toASCII(r rune) rune {
	if r < utf8.RuneSelf {
		return r
	}
	narrow := width.LookupRune(r).Narrow()
	switch {
	case punctuation[r] != 0:
		return punctuation[r]
	case unicode.Is(unicode.Zs, r):
		return ' '
	case unicode.Is(unicode.Cf, r):
		return -1
	case narrow != 0 && narrow < utf8.RuneSelf:
		return narrow
	}
	return r
}

// IsPastedBlank reports whether r is a non-ASCII space or an invisible character. YAML treats both as text.
func IsPastedBlank(r rune) bool {
	return r >= utf8.RuneSelf && (unicode.IsSpace(r) || unicode.In(r, unicode.Cf, unicode.Other_Default_Ignorable_Code_Point))
}

// trimPasted removes pasted blanks around an unquoted value, and a comment that follows
// one. It returns "" if there are none, or if nothing else remains.
func trimPasted(text string) string {
	if !strings.ContainsFunc(text, IsPastedBlank) {
		return ""
	}
	afterSpace := false
	for i, r := range text {
		if r == '#' && afterSpace {
			return strings.TrimFunc(text[:i], isBlank)
		}
		afterSpace = isBlank(r) && (afterSpace || unicode.IsSpace(r))
	}
	if trimmed := strings.TrimFunc(text, isBlank); trimmed != text {
		return trimmed
	}
	return ""
}

func isBlank(r rune) bool { return r == ' ' || r == '\t' || IsPastedBlank(r) }

// lookalikeErrors names the lookalike characters on the lines that have errors. YAML
// often notices a syntax error late, so the preceding line is then searched too.
func (doc *Document) lookalikeErrors() Errors {
	var out Errors
	files := map[string][]string{}
	searched := map[Place]bool{}
	for _, e := range doc.errs {
		if files[e.File] == nil {
			files[e.File] = strings.SplitN(string(doc.sources[e.File]), "\n", MaxValues+1)
		}
		lines := files[e.File]
		remaining := 1
		if strings.HasPrefix(e.Msg, invalidYAML) {
			remaining = 2
		}
		for n := min(e.Line, len(lines)); n > 0 && remaining > 0; n-- {
			at := Place{File: e.File, Line: n}
			if searched[at] {
				break
			}
			searched[at] = true
			code, _, _ := strings.Cut(lines[n-1], " #")
			if strings.Trim(code, " \r") != "" && code[0] != '#' {
				out = append(out, findLookalikes(at, code)...)
				remaining--
			}
		}
	}
	return out
}

// findLookalikes reports each lookalike of a line once, except for punctuation
// after a non-ASCII letter, which is prose.
func findLookalikes(at Place, line string) Errors {
	var out Errors
	reported := map[rune]bool{}
	inProse := false
	for _, r := range line {
		at.Column++
		ascii := toASCII(r)
		if ascii == r {
			inProse = r >= utf8.RuneSelf && unicode.IsLetter(r)
		}
		if ascii == r || inProse || reported[r] {
			continue
		}
		reported[r] = true
		msg := fmt.Sprintf("%#U is a full-width or typographic character; write %q", r, ascii)
		switch ascii {
		case ' ':
			msg = fmt.Sprintf("%U is a no-break or full-width space; write an ordinary space", r)
		case -1:
			msg = fmt.Sprintf("%U is an invisible character; delete it", r)
		}
		out = append(out, Error{File: at.File, Line: at.Line, Column: at.Column, Msg: msg})
	}
	return out
}
