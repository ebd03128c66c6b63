package web

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/services"
)

func TestPageMessagesExistInBothLanguages(t *testing.T) {
	page, err := files.ReadFile("page.html")
	if err != nil {
		t.Fatal(err)
	}
	english, chinese := loadCatalogue("en"), loadCatalogue("zh")
	for _, match := range regexp.MustCompile(`\bt "([^"]+)"`).FindAllStringSubmatch(string(page), -1) {
		if english[match[1]] == "" {
			t.Errorf("en.json lacks %s", match[1])
		}
	}
	for key, text := range english {
		if want, got := placeholders(text), placeholders(chinese[key]); !slices.Equal(want, got) {
			t.Errorf("zh.json has the placeholders %v for %s, want %v", got, key, want)
		}
		if len(placeholders(text)) > 0 && !strings.Contains(text, "%v") { // Such a text is not a format.
			continue
		}
		args := slices.Repeat([]any{"ARG"}, strings.Count(text, "%"))
		if got := chinese.format(key, args...); got == "" || strings.Contains(got, "%!") || strings.Count(got, "ARG") != len(args) {
			t.Errorf("zh.json has %q for %s, want a text with %d arguments", got, key, len(args))
		}
	}
}

func TestEveryCodeHasChineseText(t *testing.T) {
	chinese := loadCatalogue("zh")
	code := sources(t)
	want := func(group string, code any) {
		if chinese.lookup(group, code) == "" {
			t.Errorf("zh.json lacks %s.%v", group, code)
		}
	}
	for group, declaration := range map[string]string{
		"reason": `\w+ +Code`, "because": `\w+ +Code`, "basis": `\w+ +Basis`, "clients": `\w+(?:Partial|Failed|Unverified) +Delivery`,
		"cause":   `\w+ +Cause`,
		"session": `\w+ +DownKind`, "state": `\w+ +(?:Liveness|Handover)`,
		"outage": `\w+ +OutageCause`, "weakness": `\w+ +Weakness`, "finding": `\w+ +(?:cluster\.)?StandbyFinding`,
	} {
		constants := regexp.MustCompile(`(?m)^\t(?:`+declaration+`) += "([^"]+)"`).FindAllStringSubmatch(code, -1)
		if len(constants) == 0 {
			t.Errorf("no %s codes found", group)
		}
		for _, match := range constants {
			want(group, match[1])
		}
	}
	for _, match := range regexp.MustCompile(`(?m)^\t\w+ +Motive = "([^"]+)"`).FindAllStringSubmatch(code, -1) {
		want("because", match[1])
	}
	for fitness := range services.Ready + 1 {
		want("state", fitness)
	}
	for i := range 4 {
		want("state", checks.State(i))
	}
}

func placeholders(text string) []string {
	return slices.Sorted(slices.Values(regexp.MustCompile(`\{\w+\}`).FindAllString(text, -1)))
}

// wantOnPage checks that the rendered page has the texts in this order.
func wantOnPage(t *testing.T, lang string, v *view, texts ...string) {
	t.Helper()
	v.Lang = lang
	var page strings.Builder
	if err := pages()[lang].Execute(&page, v); err != nil {
		t.Fatal(err)
	}
	rest := page.String()
	for i, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("%s: the page lacks %q after %q", lang, text, texts[:i])
		}
	}
}

// sources returns the concatenated Go source of the daemon.
func sources(t *testing.T) string {
	var out strings.Builder
	root := os.DirFS("../../..")
	for _, dir := range []string{"announce", "checks", "cluster", "services", "internal/api/control", "internal/daemon",
		"internal/monitoring/audit/journal", "internal/failover", "internal/monitoring/report", "internal/monitoring/web"} {
		err := fs.WalkDir(root, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			b, err := fs.ReadFile(root, path)
			out.Write(b)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}
