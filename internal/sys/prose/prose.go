// Package prose builds the lists in messages for people.
package prose

import (
	"fmt"
	"slices"
	"strings"
)

// Strings formats each item as fmt.Sprint does.
func Strings[T any](items []T) []string {
	out := make([]string, len(items))
	for i, item := range items {
		out[i] = fmt.Sprint(item)
	}
	return out
}

// List names the first items and counts the rest: "a, b and 3 more".
func List[T any](items []T, most int) string {
	text := strings.Join(Strings(items[:min(len(items), most)]), ", ")
	if len(items) > most {
		text += fmt.Sprintf(" and %d more", len(items)-most)
	}
	return text
}

// Join joins the parts that are not empty.
func Join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}
