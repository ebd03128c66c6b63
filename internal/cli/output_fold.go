package cli

import (
	"strings"
	"unicode/utf8"
)

// fold wraps a record to the page's width, starting each continuation line with lead. Untrusted text never starts a
// line. An overlong word is split, because the terminal would split it without the lead.
func (p page) fold(text, lead string) string {
	rest := singleLine(text)
	if p.wide() {
		return rest + "\n"
	}
	// Control characters are escaped here and not by the screen, because their escapes count towards the width.
	rest = strings.TrimRight(strings.ReplaceAll(escapeControls([]byte(rest)), "\t", " "), " ")
	var out strings.Builder
	for room := p.columns; ; room = p.columns - displayWidth(lead) {
		end := fittingLength(rest, room)
		if end == len(rest) {
			return out.String() + rest + "\n"
		}
		if space := strings.LastIndexByte(rest[:end+1], ' '); space > 0 {
			end = space
		}
		out.WriteString(strings.TrimRight(rest[:end], " ") + "\n" + lead)
		rest = strings.TrimLeft(rest[end:], " ")
	}
}

// fittingLength returns the length in bytes of the longest prefix of text that fits into columns.
func fittingLength(text string, columns int) int {
	for i, r := range text {
		columns--
		if r >= utf8.RuneSelf {
			columns -= displayWidth(string(r)) - 1
		}
		if columns < 0 {
			return i
		}
	}
	return len(text)
}
