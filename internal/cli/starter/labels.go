package starter

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A label says which site or service a value is for, as in atm=8583. A node has its own "=", so its label ends in ":".
var (
	valueLabel = regexp.MustCompile(`^([^=]*)=(.*)$`)
	nodeLabel  = regexp.MustCompile(`^([^=:]*):(.*=.*)$`)
)

// labelled is the part of an answer that has one label. The label is empty for the values before the first label.
type labelled struct {
	label  string
	values []string
}

// splitByLabel groups the words of an answer. A label lasts until the next one, so atm=80,443 gives both ports to atm.
func splitByLabel(words []string, syntax *regexp.Regexp) ([]labelled, error) {
	var groups []labelled
	label := ""
	for _, word := range words {
		if match := syntax.FindStringSubmatch(word); match != nil {
			if !plainName.MatchString(match[1]) {
				return nil, fmt.Errorf("%q does not begin with a name; use letters, digits, '.', '_' and '-'", word)
			}
			label = match[1]
			word = match[2]
		}
		i := slices.IndexFunc(groups, func(g labelled) bool { return g.label == label })
		if i < 0 {
			i = len(groups)
			groups = append(groups, labelled{label: label})
		}
		groups[i].values = append(groups[i].values, word)
	}
	return groups, nil
}

// declare parses an answer whose labels introduce the sites or the services. It stores all values in all,
// and calls add with those of each label.
func declare[T comparable](words []string, syntax *regexp.Regexp, parse func(string) (T, error), all *[]T, add func(string, []T)) error {
	groups, err := splitByLabel(words, syntax)
	if err != nil {
		return err
	}
	if len(groups) > 1 && groups[0].label == "" {
		return fmt.Errorf("%q has no name before it, but a later value has %q; give the first one a name too", words[0], groups[1].label)
	}
	var values []string
	for _, g := range groups {
		values = append(values, g.values...)
	}
	if err := parseEach(parse, all)(values); err != nil {
		return err
	}
	rest := *all
	for _, g := range groups {
		add(g.label, rest[:len(g.values)])
		rest = rest[len(g.values):]
	}
	return nil
}

// owners are the sites or the services that an earlier answer has introduced.
type owners struct {
	kind  string   // "site" or "service"
	flag  string   // the flag that introduces them
	names []string // empty if that answer was wrong
}

// distribute parses an answer, and returns the value of each owner in turn. The values without a label are for
// the owners that have none of their own. An owner that gets no value is an error if the answer is required.
func distribute[T any](words []string, to owners, required bool, parser func(*T) func([]string) error) ([]T, error) {
	groups, err := splitByLabel(words, valueLabel)
	if err != nil {
		return nil, err
	}
	byLabel := map[string]T{}
	for _, g := range groups {
		if g.label != "" && len(to.names) > 0 && !slices.Contains(to.names, g.label) {
			return nil, fmt.Errorf("there is no %s %q; --%s names %s", to.kind, g.label, to.flag, strings.Join(to.names, ", "))
		}
		var value T
		if err := parser(&value)(g.values); err != nil {
			return nil, err
		}
		byLabel[g.label] = value
	}
	var values []T
	for _, name := range to.names {
		value, found := byLabel[name]
		if !found {
			value, found = byLabel[""]
		}
		if !found && required {
			return nil, fmt.Errorf("the %s %s has none; add %[2]s=VALUE", to.kind, name)
		}
		values = append(values, value)
	}
	return values, nil
}
