package alarm

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "write the tables of the runbook again")

const manualDir = "../../../docs/"

// runbook is the page of alarms in one language.
type runbook struct {
	page, tableHead string
	cause, links    string // formats
	sharedCauses    string // a format, for the causes that are in the last table
	sharedHead      string // the heading and the first row of that table
	heading         func(Section) string
	text            func(Row) Text
}

func TestRunbookHasTheCatalogue(t *testing.T) {
	for _, book := range []runbook{
		{
			page: "reference/alarms.md", tableHead: "| code | severity | meaning | what to do |",
			cause: "<br>Cause `%s`: %s", links: "<br>See %s.",
			sharedCauses: "<br>[Shared causes](#shared-causes): %s.", sharedHead: "## Shared causes\n\n| cause | what to do |",
			heading: func(s Section) string { return s.English }, text: func(r Row) Text { return r.English },
		},
		{
			page: "reference/alarms.zh.md", tableHead: "| 代码 | 级别 | 含义 | 处理 |",
			cause: "<br>原因为 `%s` 时：%s", links: "<br>见 %s。",
			sharedCauses: "<br>[共有的原因](#共有的原因)：%s。", sharedHead: "## 共有的原因\n\n| 原因 | 处理 |",
			heading: func(s Section) string { return s.Chinese }, text: func(r Row) Text { return r.Chinese },
		},
	} {
		page := readPage(t, book.page)
		const marker = "<!-- The rest of this page is generated: go test ./internal/api/alarm -update -->\n"
		introduction, _, found := strings.Cut(page, marker)
		if !found {
			t.Fatalf("docs/%s lacks the line %s", book.page, marker)
		}
		want := introduction + marker + book.tables(t)
		if *update {
			if err := os.WriteFile(manualDir+book.page, []byte(want), 0o600); err != nil {
				t.Fatal(err)
			}
		} else if diff := cmp.Diff(want, page); diff != "" {
			t.Errorf("docs/%s is out of date: go test ./internal/api/alarm -update (-code +page):\n%s", book.page, diff)
		}
	}
}

func (b *runbook) tables(t *testing.T) string {
	t.Helper()
	var out strings.Builder
	shared := b.sharedAdvice()
	for _, section := range Sections() {
		fmt.Fprintf(&out, "\n## %s\n\n%s\n|---|---|---|---|\n", b.heading(section), b.tableHead)
		for _, row := range section.Rows {
			text := b.text(row)
			advice := []string{text.Advice}
			var sharedCauses []string
			for _, variant := range row.Variants {
				cause, ownAdvice := string(variant.Cause), b.text(row.For(variant.Cause)).Advice
				if shared[cause] == ownAdvice {
					sharedCauses = append(sharedCauses, "`"+cause+"`")
				} else {
					advice = append(advice, fmt.Sprintf(b.cause, cause, ownAdvice))
				}
			}
			if sharedCauses != nil {
				advice = append(advice, fmt.Sprintf(b.sharedCauses, strings.Join(sharedCauses, ", ")))
			}
			var links []string
			for _, link := range row.Links {
				links = append(links, fmt.Sprintf("[%s](%s)", headingAt(t, link), strings.TrimPrefix("../"+link, "../reference/")))
			}
			if links != nil {
				advice = append(advice, fmt.Sprintf(b.links, strings.Join(links, ", ")))
			}
			fmt.Fprintf(&out, "| `%s` | %s | **%s**<br>%s | %s |\n", row.Code, row.Severity, text.Title, text.Meaning, strings.Join(advice, ""))
		}
	}
	fmt.Fprintf(&out, "\n%s\n|---|---|\n", b.sharedHead)
	for _, cause := range slices.Sorted(maps.Keys(shared)) {
		fmt.Fprintf(&out, "| `%s` | %s |\n", cause, shared[cause])
	}
	return out.String()
}

// sharedAdvice returns, by cause, the advice that several alarms give for it. The page prints that advice only once.
func (b *runbook) sharedAdvice() map[string]string {
	type causeAdvice struct{ cause, advice string }
	seen := map[causeAdvice]bool{}
	shared := map[string]string{}
	for _, row := range Rows() {
		for _, variant := range row.Variants {
			entry := causeAdvice{string(variant.Cause), b.text(row.For(variant.Cause)).Advice}
			if seen[entry] {
				shared[entry.cause] = entry.advice
			}
			seen[entry] = true
		}
	}
	return shared
}

// headingAt returns the heading that a link leads to. A link without an anchor leads to the page's title.
func headingAt(t *testing.T, link string) string {
	t.Helper()
	page, anchor, _ := strings.Cut(link, "#")
	for _, match := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(readPage(t, page), -1) {
		words := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(match[1]), "")
		if anchor == "" || anchor == strings.ReplaceAll(words, " ", "-") {
			return match[1]
		}
	}
	t.Errorf("a row links to docs/%s, which has no such heading", link)
	return link
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(manualDir + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
