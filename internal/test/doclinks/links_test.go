package doclinks

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/testfile"
)

// sourceFiles lists the source tree without build output and hidden files. It does not need git.
func sourceFiles(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir(testfile.Root(t))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if name := e.Name(); name != "bin" && name != "dist" && !strings.HasPrefix(name, ".") {
			names = append(names, name)
		}
	}
	return testfile.List(t, testfile.Root(t), names...)
}

func TestMarkdownLinksResolve(t *testing.T) {
	for _, broken := range Broken(t, testfile.Root(t), sourceFiles(t)) {
		t.Error("broken link in", broken)
	}
}

// Messages, comments, units and alert rules name pages by their path in the tree.
func TestMentionedPagesExist(t *testing.T) {
	mention := regexp.MustCompile(`docs/[\w./-]+\.(md|yaml|txt|png|svg)\b(#[\w-]+)?`)
	files := sourceFiles(t)
	valid := validTargets(t, testfile.Root(t), files)
	mentions := 0
	for _, name := range files {
		if strings.HasPrefix(name, "internal/test/compat/testdata/") { // A release's files name the pages of its own manual.
			continue
		}
		for _, page := range mention.FindAllString(testfile.Read(t, testfile.Root(t), name), -1) {
			mentions++
			if !valid[page] {
				t.Errorf("%s mentions %s, which does not exist", name, page)
			}
		}
	}
	if mentions == 0 {
		t.Error("found no mention of a page")
	}
}

func TestIndexListsEveryPageOnce(t *testing.T) {
	const index = "docs/README.md"
	listed := map[string]int{}
	for _, target := range linkTargets(t, testfile.Root(t), index) {
		listed[target]++
	}
	for _, page := range testfile.List(t, testfile.Root(t), "docs") {
		isImage := strings.HasSuffix(page, ".png") || strings.HasSuffix(page, ".svg")
		if page != index && !isImage && listed[page] != 1 {
			t.Errorf("%s lists %s %d times, want once", index, page, listed[page])
		}
	}
}

// The manual describes today's product. The figures name the version that was measured.
func TestOnlyTheUpgradePageNamesReleases(t *testing.T) {
	release := regexp.MustCompile(`(?m)(?:^|[^\d.])(0\.\d+\.\d+)\.?(?:$|[^\d.])`)
	for _, page := range append(testfile.List(t, testfile.Root(t), "docs"), "README.md", "README.zh.md", "SECURITY.md") {
		if !strings.HasSuffix(page, ".md") || page == "docs/how-to/upgrading.md" || page == "docs/reference/figures.md" {
			continue
		}
		for _, match := range release.FindAllStringSubmatch(testfile.Read(t, testfile.Root(t), page), -1) {
			t.Errorf("%s names the release %s: that belongs on the upgrade page or in the changelog", page, match[1])
		}
	}
}

const fencedExample = "(?ms)^```(?:console|yaml|\\w+ fragment)\n.*?\n```"

// TestTranslationsAgree checks that both languages have the same commands, files, output, keys and alarms.
func TestTranslationsAgree(t *testing.T) {
	examples := regexp.MustCompile(fencedExample)
	commandsAndKeys := regexp.MustCompile("(?m)^\\| (?:`[^|]+` )?\\|(?: `[^|]+` \\|)?")
	alarms := regexp.MustCompile("(?m)^\\| `[^|]+\\| (?:critical|warning|info) ")
	for page, untranslated := range map[string]*regexp.Regexp{
		"README": examples, "docs/getting-started/start": examples, "docs/getting-started/production": examples,
		"docs/getting-started/how-it-works": examples, "docs/getting-started/two-data-centres": examples,
		"docs/getting-started/pilot": examples, "docs/reference/alarms": alarms, "docs/reference/essentials": commandsAndKeys,
	} {
		english := untranslated.FindAllString(testfile.Read(t, testfile.Root(t), page+".md"), -1)
		chinese := untranslated.FindAllString(testfile.Read(t, testfile.Root(t), page+".zh.md"), -1)
		if diff := cmp.Diff(english, chinese); diff != "" || len(english) == 0 {
			t.Errorf("%s (-English +Chinese):\n%s", page, diff)
		}
	}
}

// The Chinese page has only the commonest jobs. Each of them must have all examples of an English job, which the labs run.
// The other jobs must have a link to the English page.
func TestTranslatedJobsAgree(t *testing.T) {
	examples := regexp.MustCompile(fencedExample + `|^    [^\n]+`)
	chinesePage := testfile.Read(t, testfile.Root(t), "docs/how-to/jobs.zh.md")
	untranslated := strings.Split(testfile.Read(t, testfile.Root(t), "docs/how-to/jobs.md"), "\n## ")
	for section := range strings.SplitSeq(chinesePage, "\n## ") {
		chinese := examples.FindAllString(section, -1)
		i := slices.IndexFunc(untranslated, func(english string) bool { return slices.Equal(examples.FindAllString(english, -1), chinese) })
		if i < 0 {
			t.Errorf("no section of jobs.md has the same examples as this one of jobs.zh.md:\n%s", section)
			continue
		}
		untranslated = slices.Delete(untranslated, i, i+1)
	}
	for _, section := range untranslated {
		if anchor := anchors("## " + section)[0]; !strings.Contains(chinesePage, "(jobs.md#"+anchor+")") {
			t.Errorf("jobs.zh.md neither translates jobs.md#%s nor links to it", anchor)
		}
	}
}
