package clients

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rhid/internal/sys/prose"
)

// Names are the configured regions and ISPs. A label in a file matches the name that it equals, or that lists it.
type Names struct {
	Regions, ISPs           []string
	RegionLabels, ISPLabels map[string][]string // by configured name
}

// matcher translates labels to configured names, and records what matches nothing.
type matcher struct {
	regions, isps vocabulary
	warnings      []string
}

// vocabulary is a matcher's state for either regions or ISPs. All its labels and names are normalised.
type vocabulary struct {
	kind      string            // "region" or "ISP"
	key       string            // the configuration key: as is under columns, and with "_labels" under dns.clients
	names     map[string]string // by label
	unseen    map[string]bool   // listed labels that no file has had
	unmatched map[string]int    // labels of the current file, with their number of rows or records
	keep      bool              // whether unmatched labels stay in the map
}

func newMatcher(names Names, keepUnmatched bool) *matcher {
	return &matcher{
		regions: newVocabulary("region", names.Regions, names.RegionLabels, keepUnmatched),
		isps:    newVocabulary("ISP", names.ISPs, names.ISPLabels, keepUnmatched),
	}
}

func newVocabulary(kind string, names []string, labels map[string][]string, keep bool) vocabulary {
	v := vocabulary{
		kind: kind, key: strings.ToLower(kind), keep: keep,
		names: map[string]string{}, unseen: map[string]bool{}, unmatched: map[string]int{},
	}
	for _, name := range names {
		v.names[Normalise(name)] = Normalise(name)
	}
	for name, list := range labels {
		for _, label := range list {
			v.names[Normalise(label)] = Normalise(name)
			v.unseen[Normalise(label)] = true
		}
	}
	delete(v.names, "")
	return v
}

func (m *matcher) of(f field) *vocabulary {
	if f == fieldRegion {
		return &m.regions
	}
	return &m.isps
}

func (v *vocabulary) has(label string) bool { return v.names[label] != "" }

// isPlaceholder reports whether public lists write label for "unknown".
func isPlaceholder(label string) bool {
	return slices.Contains([]string{"", "0", "-", "*", "n/a", "null", "unknown", "未知"}, label)
}

// translate returns what the map holds for a normalised label.
func (v *vocabulary) translate(label string) string {
	if name := v.names[label]; name != "" {
		delete(v.unseen, label)
		return name
	}
	if isPlaceholder(label) {
		return ""
	}
	if len(v.unmatched) < maxLocations || v.unmatched[label] > 0 {
		v.unmatched[label]++
	}
	if v.keep {
		return label
	}
	return ""
}

// firstOf translates the first of a record's alternative labels that matches.
func (v *vocabulary) firstOf(labels []string) string {
	var matched, first string
	for _, label := range labels {
		label = Normalise(label)
		first = cmp.Or(first, label)
		if v.has(label) {
			matched = cmp.Or(matched, label)
			delete(v.unseen, label)
		}
	}
	return v.translate(cmp.Or(matched, first))
}

func (m *matcher) warnf(format string, args ...any) {
	m.warnings = append(m.warnings, fmt.Sprintf(format, args...))
}

// endFile warns of the unmatched labels of a file, the most frequent first.
func (m *matcher) endFile(path string) {
	for _, v := range []*vocabulary{&m.regions, &m.isps} {
		labels := slices.SortedFunc(maps.Keys(v.unmatched), func(a, b string) int {
			return cmp.Or(v.unmatched[b]-v.unmatched[a], strings.Compare(a, b))
		})
		if len(labels) > 0 {
			m.warnf("%s: no configured %s matches %s, so these clients' %[2]s is unknown; list such labels in %[4]s_labels",
				path, v.kind, quoteSome(labels), v.key)
		}
		clear(v.unmatched)
	}
}

// end warns of the names that no network of the final map has, and of the listed labels that no file has.
func (m *matcher) end(locations []Location) {
	for _, v := range []*vocabulary{&m.regions, &m.isps} {
		unused := map[string]bool{}
		for _, name := range v.names {
			unused[name] = true
		}
		for _, location := range locations {
			if v == &m.regions {
				delete(unused, location.Region)
			} else {
				delete(unused, location.ISP)
			}
		}
		if len(unused) > 0 {
			m.warnf("no client network has the %s %s; use the files' spelling, or list their labels in %s_labels",
				v.kind, quoteSome(slices.Sorted(maps.Keys(unused))), v.key)
		}
		if len(v.unseen) > 0 {
			m.warnf("no file has %s of %s_labels; correct or remove such labels", quoteSome(slices.Sorted(maps.Keys(v.unseen))), v.key)
		}
	}
}

// quoteSome abbreviates a list for a message.
func quoteSome(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, fmt.Sprintf("%.40q", word))
	}
	return prose.List(quoted, 8)
}
