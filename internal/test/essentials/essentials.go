// Package essentials reads the manual's list of the commands and keys that the production deployment uses.
// The generated references mark all others as optional.
package essentials

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// List is the content of docs/reference/essentials.md.
type List struct {
	Commands map[string]bool // such as "rhid config fetch"
	Keys     map[string]bool // such as "services.check.type"
}

// Read returns the list from the manual in the directory docs.
func Read(t *testing.T, docs string) List {
	t.Helper()
	page, err := os.ReadFile(filepath.Clean(docs + "/reference/essentials.md"))
	if err != nil {
		t.Fatal(err)
	}
	list := List{Commands: map[string]bool{}, Keys: map[string]bool{}}
	for _, row := range regexp.MustCompile("(?m)^\\| `(rhid [^`]+)`").FindAllStringSubmatch(string(page), -1) {
		list.Commands[row[1]] = true
	}
	for _, row := range regexp.MustCompile("(?m)^\\| (?:`([\\w.]+)` )?\\| `([^|]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		for key := range strings.SplitSeq(row[2], "`, `") {
			list.Keys[strings.TrimPrefix(row[1]+"."+key, ".")] = true
		}
	}
	return list
}
