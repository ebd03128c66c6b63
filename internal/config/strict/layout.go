package strict

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"

	"rhid/internal/sys/textfile"
)

// linePrefix matches what precedes a line's value: indentation, list dashes, and a
// key with its colon. An ideographic space has no certain width, so it cannot indent.
var linePrefix = regexp.MustCompile(`^[ \x{a0}\x{202f}]*(-[ \x{a0}\x{202f}]+)*([\w.-]+(:\p{Zs}|：\p{Zs}?))?`)

// lineSuffix matches pasted blanks between a closing quote or bracket and the end of the line or a comment.
var lineSuffix = regexp.MustCompile(`(["'\]}]) *(?:[^\P{Zs} ]|\p{Cf})[\p{Zs}\p{Cf}]*(#[^"'\n]*)?(\r?\n?)$`)

// RepairLayout replaces no-break spaces and full-width colons before and after the
// values of a file, and keeps the line numbers. It returns data itself if there are none, or if
// one may be part of a multi-line value.
func RepairLayout(data []byte) []byte {
	text, err := textfile.Decode(data)
	if err != nil || len(text) > MaxBytes || bytes.Count(text, []byte("\n")) > MaxValues {
		return data
	}
	var out bytes.Buffer
	hasContent := map[int]bool{} // by repaired line; false for blank lines and comments
	number := 0
	for line := range bytes.Lines(text) {
		number++
		prefix := linePrefix.Find(line)
		rest := lineSuffix.ReplaceAll(line[len(prefix):], []byte("$1 $2$3"))
		if utf8.RuneCount(prefix) == len(prefix) && bytes.Equal(rest, line[len(prefix):]) {
			out.Write(line)
			continue
		}
		out.Write(bytes.Map(toASCII, prefix))
		if bytes.HasSuffix(prefix, []byte("：")) {
			out.WriteByte(' ')
		}
		out.Write(rest)
		content := bytes.TrimSpace(line)
		hasContent[number] = len(content) > 0 && content[0] != '#'
	}
	if len(hasContent) == 0 || mayAlterValue(out.Bytes(), hasContent) {
		return data
	}
	return out.Bytes()
}

// mayAlterValue reports whether a repaired line may continue a value of an earlier line.
func mayAlterValue(text []byte, hasContent map[int]bool) bool {
	root := parse("", text, func(Place, string) {})
	if root == nil {
		return false // nothing is loaded, and the remaining error is the useful one
	}
	startsNode := map[int]bool{}
	multiline := false
	var visit func(n *Node)
	visit = func(n *Node) {
		startsNode[n.Line] = true
		if strings.Contains(n.Text, "\n") || strings.Contains(n.Text, " #") {
			multiline = true
		}
		for _, item := range n.Items {
			visit(item)
		}
		for _, f := range n.Fields {
			startsNode[f.Line] = true
			visit(f.Value)
		}
	}
	visit(root)
	for line, content := range hasContent {
		if !startsNode[line] && (content || multiline) {
			return true
		}
	}
	return false
}
