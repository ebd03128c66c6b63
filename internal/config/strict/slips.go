package strict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A missing space changes YAML's structure, so its symptom is far from its cause:
// an unknown key, a string in place of a mapping, or a syntax error on another line.

var (
	gluedPair = regexp.MustCompile(`^([A-Za-z_][\w-]*)(:|\s*=\s*)([^\s:/].*|/[^/].*)$`)
	gluedLine = regexp.MustCompile(`^( *(?:- +)?)(\S.*?)\s*(?: #.*)?$`)
	gluedDash = regexp.MustCompile(`^-[A-Za-z0-9{"']`)
)

// PairSlip returns the cause and correction if text is a key and its value
// without ": " between them, and otherwise "". The value may be a secret.
func PairSlip(text string) string {
	m := gluedPair.FindStringSubmatch(text)
	switch {
	case m == nil:
		return ""
	case m[2] == ":":
		return fmt.Sprintf("a space is missing after the colon; write %q before the value", m[1]+": ")
	default:
		return fmt.Sprintf("YAML has no '='; write %q before the value", m[1]+": ")
	}
}

// gluedKey returns the key of a field such as {asn:65010}, which YAML reads as a key without a value.
func gluedKey(f Field) string {
	if m := gluedPair.FindStringSubmatch(f.Key); m != nil && f.Value.Kind == Null {
		return m[1]
	}
	return ""
}

// wrongKind explains why n is not a list or mapping.
func wrongKind(n *Node, want Kind) string {
	msg := fmt.Sprintf("must be %s, not %s", want, n.Kind)
	first := n.Text
	if len(n.Fields) > 0 {
		first = n.Fields[0].Key
	}
	switch {
	case want == Map && n.Kind == String && PairSlip(n.Text) != "":
		return PairSlip(n.Text)
	case want != List:
		return msg
	case gluedDash.MatchString(first):
		return `a space is missing after the dash; start each item with "- "`
	case n.Kind == Map:
		return msg + `; start each item with "- "`
	default:
		return msg + "; put it in [ ], with commas between the items"
	}
}

// findSyntaxTypo looks for the cause of a syntax error on the error's line. It looks for a missing space on the line
// before, too.
func findSyntaxTypo(data []byte, errorLine int) (line, column int, msg string) {
	lines := strings.SplitN(string(data), "\n", errorLine+1)
	switch text := lines[min(errorLine, len(lines))-1]; {
	case strings.HasPrefix(text, "```"):
		return errorLine, 1, "this line is a Markdown code fence; delete it"
	case strings.HasPrefix(text, "\t"):
		return errorLine, 1, "a tab cannot indent; use spaces"
	}
	nextIndent := -1
	remaining := 2
	for n := min(errorLine, len(lines)); n > 0 && remaining > 0; n-- {
		m := gluedLine.FindStringSubmatch(lines[n-1])
		if len(m) < 3 || m[2][0] == '#' {
			continue
		}
		// "- self:8080" is a valid list item, unless a further key is aligned with it.
		mayBeItem := strings.Contains(m[1], "-") && nextIndent != len(m[1])
		if typo := PairSlip(m[2]); typo != "" && !mayBeItem && !strings.HasSuffix(m[2], ",") {
			line = n
			column = len(m[1]) + 1
			msg = typo
		} else if gluedDash.MatchString(m[2]) {
			line = n
			column = len(m[1]) + 1
			msg = `a space is missing after the dash; start each item with "- "`
		}
		nextIndent = len(m[1])
		remaining--
	}
	return line, column, msg
}

// explainNameTypo returns the correction of a name in the wrong case, or of names without commas between them.
func explainNameTypo(word string, candidates []string) string {
	if i := slices.IndexFunc(candidates, func(c string) bool { return c != word && strings.EqualFold(c, word) }); i >= 0 {
		return fmt.Sprintf("; case matters: write %q", candidates[i])
	}
	words := strings.FieldsFunc(word, func(r rune) bool { return r == ' ' || r == ';' })
	if len(words) > 1 && !slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(candidates, w) }) {
		return "; separate the items with commas"
	}
	return ""
}
