package strict

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// A file that is not UTF-8 may be GBK, Big5, Latin-1 or another superset of ASCII.
// The encoding cannot be detected from the bytes, and does not matter for comments.

// maskedByte replaces each non-ASCII byte of such a file while it is parsed.
const maskedByte = "¿"

// maskNonASCII replaces each non-ASCII byte with maskedByte. It also masks valid UTF-8 sequences, because GBK text
// can form them by chance.
func maskNonASCII(data []byte) []byte {
	out := make([]byte, 0, len(data))
	for _, b := range data {
		if b < utf8.RuneSelf {
			out = append(out, b)
		} else {
			out = append(out, maskedByte...)
		}
	}
	return out
}

// firstMaskedLine returns the line of the first key or value with a masked byte, or 0.
func firstMaskedLine(n *yaml.Node) int {
	if strings.Contains(n.Value, maskedByte) || strings.Contains(n.Anchor, maskedByte) {
		return n.Line
	}
	for _, child := range n.Content {
		if line := firstMaskedLine(child); line > 0 {
			return line
		}
	}
	return 0
}

// encodingError describes the first non-ASCII byte at or after fromLine.
func encodingError(file string, data []byte, fromLine int) (at Place, msg string) {
	const correction = "; save the file as UTF-8 (from GBK: iconv -f GBK -t UTF-8)"
	at = Place{file, fromLine, 1}
	number := 0
	invalidLine := 0
	found := false
	for line := range bytes.Lines(data) {
		number++
		valid := utf8.Valid(line)
		if !valid && invalidLine == 0 {
			invalidLine = number
		}
		i := bytes.IndexFunc(line, func(r rune) bool { return r >= utf8.RuneSelf })
		if found || number < fromLine || i < 0 {
			continue
		}
		at = Place{File: file, Line: number, Column: i + 1}
		found = true
		if !valid {
			return at, fmt.Sprintf("byte 0x%02x is not UTF-8 text", line[i]) + correction
		}
	}
	return at, fmt.Sprintf("the encoding of this text is uncertain, because line %d is not UTF-8", invalidLine) + correction
}
