package control

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEventKindsAreCompleteAndDocumented(t *testing.T) {
	checkParagraph(t, "reference/control.md", "Event kinds: ", EventKinds())
	literal := regexp.MustCompile(`control\.Event\{[^}]*?Kind: "([a-z-]+)"`)
	for _, dir := range []string{"../../monitoring/report", "../../daemon", "../../failover"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			for _, match := range literal.FindAllStringSubmatch(read(t, path), -1) {
				if kind := match[1]; kind != "journal" && !slices.Contains(EventKinds(), kind) {
					t.Errorf("%s emits the kind %q, which EventKinds lacks", path, kind)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
