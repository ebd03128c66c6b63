package hostlab

import (
	"regexp"
	"slices"
	"strings"
)

var variantBlock = regexp.MustCompile("(?s)<!-- only: ([\\w ]+) -->\n```.*?\n```\n")

// SelectVariant returns a page without the blocks whose "only" comment has a word that is not in the variant.
func SelectVariant(page string, variant ...string) string {
	isForeign := func(word string) bool { return !slices.Contains(variant, word) }
	return variantBlock.ReplaceAllStringFunc(page, func(block string) string {
		if slices.ContainsFunc(strings.Fields(variantBlock.FindStringSubmatch(block)[1]), isForeign) {
			return ""
		}
		return block
	})
}
