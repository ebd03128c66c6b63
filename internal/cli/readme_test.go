package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/testfile"
)

// The README's file must be the one that its own `rhid init` writes, because a lab runs that file. Only the comments may differ.
func TestReadmeShowsTheFileOfItsCommands(t *testing.T) {
	page := strings.ReplaceAll(testfile.Read(t, testfile.Root(t), "README.md"), "\\\n", "")
	shown := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(page)
	command := regexp.MustCompile(`# rhid init (.*)`).FindStringSubmatch(page)
	if shown == nil || command == nil {
		t.Fatal("the README lacks its configuration file or its rhid init")
	}
	_, _, files := initFiles(t, command[1])
	comments := regexp.MustCompile(`\s*#.*`)
	settings := func(file string) string { return strings.TrimSpace(comments.ReplaceAllString(file, "")) }
	if diff := cmp.Diff(settings(files["rhid.yaml"]), settings(shown[1])); diff != "" {
		t.Errorf("(-rhid init +README):\n%s", diff)
	}
}
