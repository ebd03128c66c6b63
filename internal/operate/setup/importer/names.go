package importer

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

var notInName = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// entityName turns any text into a valid name, with room for a suffix.
func entityName(text string) string {
	name := strings.Trim(notInName.ReplaceAllString(text, "-"), "._-")
	return cmp.Or(name[:min(len(name), 56)], "unnamed")
}

// names hands out valid, unique names. It counts the uses of each name.
type names map[string]int

func (taken names) add(text string) string {
	base := entityName(text)
	name := base
	for taken[name] > 0 {
		taken[base]++
		name = fmt.Sprintf("%s-%d", base, taken[base])
	}
	taken[name] = 1
	return name
}
