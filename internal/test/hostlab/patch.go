package hostlab

import (
	"regexp"
	"strings"

	"rhid/internal/test/testfile"
)

// Patch applies a page's change to the file in the user's home that its first line names.
func (h *Host) Patch(change string) {
	h.T.Helper()
	h.replaceLines(change, func(removed, added string) (from, to string) { return removed, added })
}

// Unpatch undoes patch.
func (h *Host) Unpatch(change string) {
	h.T.Helper()
	h.replaceLines(change, func(removed, added string) (from, to string) { return added, removed })
}

var (
	hunks = regexp.MustCompile(`(?m)^((?: .*\n)?)((?:-.*\n)*)((?:\+.*\n)+)`) // a line of context, removed lines, added lines
	signs = regexp.MustCompile(`(?m)^[-+ ](.*)\n`)
)

func (h *Host) replaceLines(change string, direction func(removed, added string) (from, to string)) {
	h.T.Helper()
	name, _, _ := strings.Cut(strings.TrimPrefix(change, "# "), "\n")
	content := testfile.Read(h.T, h.File(h.Home()), name)
	for _, hunk := range hunks.FindAllStringSubmatch(change, -1) {
		// Each line begins with its line break, because a comment may follow the last.
		from, to := direction(signs.ReplaceAllString(hunk[1]+hunk[2], "\n${1}"), signs.ReplaceAllString(hunk[1]+hunk[3], "\n${1}"))
		switch {
		case from == "": // lines that replace nothing go to the end
			content += to + "\n"
		case strings.Contains(content, from):
			content = strings.Replace(content, from, to, 1)
		default:
			h.T.Fatalf("%s lacks %q:\n%s", name, from, content)
		}
	}
	h.WriteInHome(name, content, 0o644)
}
