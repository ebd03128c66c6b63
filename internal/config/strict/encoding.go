package strict

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"rhid/internal/sys/textfile"
)

// mask stands for bytes that are not UTF-8, which the YAML library refuses even in a comment.
const mask = string(utf8.RuneError)

var (
	// accidental matches the characters that YAML forbids or takes for a line break, and that the bytes of another encoding may
	// form by chance.
	accidental = regexp.MustCompile(`[\x{80}-\x{9f}\x{2028}\x{2029}\x{feff}\x{fffe}\x{ffff}]`)

	lineBreak = regexp.MustCompile(`\r\n?|\n`)

	// beforeComment matches a line up to its comment, as far as the line alone shows where that begins.
	beforeComment = regexp.MustCompile(`^(?:"[^"]*"|'[^']*'|[^#\s]#+|[^#])*`)
)

// IsMisencoded reports whether a file has bytes that are not UTF-8 outside its comments.
func IsMisencoded(data []byte) bool {
	text, err := textfile.Decode(data)
	if err != nil {
		return false
	}
	_, line := maskForeignBytes(text)
	return line > 0
}

// maskForeignBytes replaces the bytes that are not UTF-8. It also returns the first line that has such bytes outside a comment,
// or 0. The YAML library decides what a comment is, because a # may also be part of a value.
func maskForeignBytes(text []byte) (masked []byte, line int) {
	if utf8.Valid(text) {
		return text, 0
	}
	masked = accidental.ReplaceAll(bytes.ToValidUTF8(text, []byte(mask)), []byte(mask))
	lines := lineBreak.Split(string(masked), -1)
	loader, err := newLoader(masked)
	for err == nil {
		var doc *yaml.Node
		if doc, err = next(loader); err != nil {
			break
		}
		if n := findMaskedNode(doc); n != nil {
			return masked, maskedLineOf(n, lines)
		}
	}
	if errors.Is(err, io.EOF) {
		return masked, 0
	}
	// The bytes may be what breaks the syntax, as with a full-width colon, or with a character whose second byte is a backslash.
	return masked, 1 + slices.IndexFunc(lines, func(l string) bool { return strings.Contains(beforeComment.FindString(l), mask) })
}

func findMaskedNode(n *yaml.Node) *yaml.Node {
	if strings.Contains(n.Value+n.Anchor, mask) {
		return n
	}
	for _, part := range n.Content {
		if found := findMaskedNode(part); found != nil {
			return found
		}
	}
	return nil
}

// maskedLineOf returns the line of the first mask in a value, which may span several lines.
func maskedLineOf(n *yaml.Node, lines []string) int {
	first := n.Line
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 { // The line with | or > may have a comment.
		first++
	}
	rest := lines[min(first-1, len(lines)):]
	return first + max(0, slices.IndexFunc(rest, func(l string) bool { return strings.Contains(l, mask) }))
}
