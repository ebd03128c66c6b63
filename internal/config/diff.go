package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config/strict"
	"rhid/services"
)

// Diff returns "key: old -> new" for each setting that differs once defaults and variables
// are resolved. A changed secret is listed with both values masked. A key that only comes or goes with
// its default, as when a health check gets another type, is left out.
func Diff(old, next *Config) (lines []string) {
	for _, change := range Changes(old, next) {
		lines = append(lines, change.String())
	}
	return lines
}

// Changes returns what Diff lists, as fields.
func Changes(old, next *Config) []services.Change {
	return diffSettings(nil, settingsOf(old), settingsOf(next))
}

// setting is a subtree of a configuration. The zero value is an absent key.
type setting struct {
	masked *yaml.Node // for printing
	plain  *yaml.Node // for comparing secrets
	brief  *yaml.Node // masked, without the keys that have their defaults
}

func settingsOf(cfg *Config) setting {
	root := reflect.ValueOf(cfg).Elem()
	shown := forShowing()
	brief := renderer{masks: true, omits: func(section, value reflect.Value, info strict.FieldInfo) bool {
		return shown.omits(section, value, info) || (!info.Required && isDefault(value, info))
	}}
	return setting{masked: shown.fields(root), plain: forLoading().fields(root), brief: brief.fields(root)}
}

func diffSettings(path []string, old, next setting) []services.Change {
	oldKeys, oldValues := old.children()
	nextKeys, nextValues := next.children()
	if len(oldKeys) == 0 || len(nextKeys) == 0 {
		if flowText(old.plain) == flowText(next.plain) {
			return nil
		}
		return []services.Change{{Kind: services.ChangeSetting, Path: path, Effect: old.text() + " -> " + next.text()}}
	}
	var changes []services.Change
	var oldOrder, nextOrder []string
	pathOf := func(key string) []string { return append(slices.Clip(path), key) }
	for _, key := range oldKeys {
		_, kept := nextValues[key]
		if kept {
			oldOrder = append(oldOrder, key)
		}
		if kept || !old.hasDefault(oldValues[key]) {
			changes = append(changes, diffSettings(pathOf(key), oldValues[key], nextValues[key])...)
		}
	}
	for _, key := range nextKeys {
		if _, kept := oldValues[key]; kept {
			nextOrder = append(nextOrder, key)
		} else if !next.hasDefault(nextValues[key]) {
			changes = append(changes, diffSettings(pathOf(key), setting{}, nextValues[key])...)
		}
	}
	if old.masked.Kind == yaml.SequenceNode && !slices.Equal(oldOrder, nextOrder) {
		effect := fmt.Sprintf("order %v -> %v", oldOrder, nextOrder)
		changes = append(changes, services.Change{Kind: services.ChangeSetting, Path: path, Effect: effect})
	}
	return changes
}

// hasDefault reports whether a key of this section has its default.
func (s setting) hasDefault(child setting) bool {
	return s.brief != nil && s.brief.Kind == yaml.MappingNode && child.brief == nil
}

// text returns the value for printing. A whole section is shown without its defaults.
func (s setting) text() string { return flowText(cmp.Or(s.brief, s.masked)) }

func (s setting) children() ([]string, map[string]setting) {
	keys, masked := childNodes(s.masked)
	_, plain := childNodes(s.plain)
	_, brief := childNodes(s.brief)
	values := make(map[string]setting, len(keys))
	for _, key := range keys {
		values[key] = setting{masked: masked[key], plain: plain[key], brief: brief[key]}
	}
	return keys, values
}

// childNodes indexes a mapping by key, and a list of mappings by name, so that an insertion
// does not show as a change of every later item. A list of scalars is a single value.
func childNodes(n *yaml.Node) (keys []string, values map[string]*yaml.Node) {
	if n == nil || n.Kind == yaml.ScalarNode || n.Style == yaml.FlowStyle {
		return nil, nil
	}
	values = map[string]*yaml.Node{}
	if n.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(n.Content, 2) {
			keys = append(keys, pair[0].Value)
			values[pair[0].Value] = pair[1]
		}
		return keys, values
	}
	for i, item := range n.Content {
		key := "#" + strconv.Itoa(i+1)
		_, fields := childNodes(item)
		if name := cmp.Or(fields["name"], fields["zone"]); name != nil && values[name.Value] == nil {
			key = name.Value
		}
		keys = append(keys, key)
		values[key] = item
	}
	return keys, values
}

// flowText writes a value on one line.
func flowText(n *yaml.Node) string {
	var items []string
	switch {
	case n == nil:
		return "(none)"
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			items = append(items, flowText(pair[0])+": "+flowText(pair[1]))
		}
		return "{" + strings.Join(items, ", ") + "}"
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			items = append(items, flowText(item))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case n.Style == yaml.DoubleQuotedStyle:
		return strconv.Quote(n.Value)
	default:
		return n.Value
	}
}
