package starter

import (
	"cmp"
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

// checkDefault refuses the values without a label, which are the first group, if no owner would get them. It also refuses
// several values for several owners, because they could mean one for each or all for each. mayShare says that one owner could
// have them all.
func (o owners) checkDefault(groups []labelled, mayShare bool) error {
	values := groups[0].values
	list := strings.Join(values, ",")
	takers := slices.DeleteFunc(slices.Clone(o.names), func(name string) bool {
		return slices.ContainsFunc(groups, func(g labelled) bool { return g.label == name })
	})
	if len(takers) == 0 && len(o.names) > 0 {
		return fmt.Errorf("%q would be unused, because every %s has its own; leave it out, or write %s=%s", list, o.kind, o.names[0], list)
	}
	if len(takers) < 2 || len(values) < 2 {
		return nil
	}
	var oneEach, allEach []string
	for i, name := range takers {
		oneEach = append(oneEach, name+"="+values[min(i, len(values)-1)])
		allEach = append(allEach, name+"="+list)
	}
	oneEach = append(oneEach, values[min(len(takers), len(values)):]...)
	form := strings.Join(oneEach, ",")
	if mayShare {
		form += ", or to give all to each, " + strings.Join(allEach, ",")
	}
	return fmt.Errorf("%q does not say which %s each value is for; write the names, as in %s", list, o.kind, form)
}

// checkRepeatedFlags refuses a flag without a label after one with a label. Its values could be the default, or continue
// that label.
func (o owners) checkRepeatedFlags(flags []string) error {
	if len(o.names) < 2 {
		return nil
	}
	label := ""
	for _, flag := range flags {
		for i, word := range Words(flag) {
			if match := valueLabel.FindStringSubmatch(word); match != nil {
				label = match[1]
			} else if i == 0 && label != "" {
				return fmt.Errorf("%q does not say which %s it is for; write %s=%[1]s, or give it first to make it the default", word, o.kind, label)
			}
		}
	}
	return nil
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
		err := parser(&value)(g.values)
		if g.label == "" {
			err = cmp.Or(to.checkDefault(groups, err == nil), err)
		}
		if err != nil {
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
