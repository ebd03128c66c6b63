package strict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rhid/internal/sys/prose"
)

// Error is one error in a document, with its position.
type Error struct {
	File   string `json:"file"`
	Line   int    `json:"line"`           // from 1
	Column int    `json:"column"`         // from 1, in characters
	Path   string `json:"path"`           // services[1].check.timeout; empty for the whole document
	Item   string `json:"item,omitempty"` // name of the list item at the head of Path
	Msg    string `json:"message"`
}

// Error returns `file:line:column: services[1] "pos": check.timeout: message`.
func (e Error) Error() string {
	head := e.Path
	rest := ""
	if i := strings.Index(e.Path, "]"); e.Item != "" && i >= 0 {
		head = e.Path[:i+1]
		rest = strings.TrimPrefix(e.Path[i+1:], ".")
		head += fmt.Sprintf(" %q", e.Item)
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.File, e.Line, e.Column, prose.Join(": ", head, rest, e.Msg))
}

// Errors lists the errors of a document, sorted by position.
type Errors []Error

// Error returns one line for each error.
func (es Errors) Error() string { return strings.Join(prose.Strings(es), "\n") }

var listIndex = regexp.MustCompile(`\[[0-9]+\]`)

// sorted returns the errors in file order, without duplicates: an error in text that many list items share
// is reported once.
func (es Errors) sorted() Errors {
	slices.SortStableFunc(es, func(a, b Error) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column),
			cmp.Compare(a.Path, b.Path), cmp.Compare(a.Msg, b.Msg))
	})
	seen := map[Error]bool{}
	return slices.DeleteFunc(es, func(e Error) bool {
		e.Path = listIndex.ReplaceAllString(e.Path, "[]")
		e.Item = ""
		dup := seen[e]
		seen[e] = true
		return dup
	})
}

// maxQuotedLength is the maximum length of a quoted value in a message.
const maxQuotedLength = 60

// shortened abbreviates the quoted values of a message.
func shortened(msg string) string {
	var out strings.Builder
	for {
		start := strings.IndexByte(msg, '"')
		if start < 0 {
			return out.String() + msg
		}
		value, err := strconv.QuotedPrefix(msg[start:])
		if err != nil {
			return out.String() + msg
		}
		out.WriteString(msg[:start])
		msg = msg[start+len(value):]
		if utf8.RuneCountInString(value) > maxQuotedLength+2 {
			value = fmt.Sprintf(`%.*s…"`, maxQuotedLength+1, value)
		}
		out.WriteString(value)
	}
}

// truncate bounds a part of an error, which may repeat unquoted input.
func truncate(text string) string {
	const limit = 1000 // bytes
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

// DidYouMean returns `; did you mean "x"?` for the candidate that is closest
// to word, or the correction of its case, and "" where none is close. Validation uses it for names.
func DidYouMean(word string, candidates []string) string {
	if hint := explainNameTypo(word, candidates); hint != "" {
		return hint
	}
	best := ""
	bestDist := 0
	lower := strings.ToLower(word)
	for _, c := range candidates {
		d := distance(lower, strings.ToLower(c))
		if d <= max(1, min(3, len(c)/3)) && (best == "" || d < bestDist) {
			best = c
			bestDist = d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", best)
}

// distance returns the number of insertions, deletions, substitutions and transpositions that turn a into
// b (optimal string alignment). Long words are not compared.
func distance(a, b string) int {
	const longest = 64
	if max(len(a), len(b)) > longest*utf8.UTFMax {
		return longest
	}
	x, y := []rune(a), []rune(b)
	if len(x) > longest || len(y) > longest {
		return longest
	}
	rows := make([][]int, len(x)+1)
	for i := range rows {
		rows[i] = make([]int, len(y)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(x); i++ {
		for j := 1; j <= len(y); j++ {
			cost := 1
			if x[i-1] == y[j-1] {
				cost = 0
			}
			d := min(rows[i-1][j]+1, rows[i][j-1]+1, rows[i-1][j-1]+cost)
			if i > 1 && j > 1 && x[i-1] == y[j-2] && x[i-2] == y[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(x)][len(y)]
}

// Path locates a node in a document: strings are keys, ints are indices.
type Path []any

var plainKey = regexp.MustCompile(`^[\pL\pN_-]+$`)

// String formats the path: services[1].check.timeout, checks["a.b"].
func (p Path) String() string {
	var b strings.Builder
	for _, step := range p {
		key, isKey := step.(string)
		switch {
		case !isKey:
			fmt.Fprintf(&b, "[%v]", step)
		case !plainKey.MatchString(key):
			fmt.Fprintf(&b, "[%q]", key)
		case b.Len() > 0:
			b.WriteString("." + key)
		default:
			b.WriteString(key)
		}
	}
	return b.String()
}

// With returns a copy of p with steps appended.
func (p Path) With(steps ...any) Path {
	return append(append(make(Path, 0, len(p)+len(steps)), p...), steps...)
}

// within reports whether p is at or below q.
func (p Path) within(q Path) bool { return len(p) >= len(q) && slices.Equal(p[:len(q)], q) }
