package importer

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/config/strict"
)

// place is a line of a source file.
type place struct {
	file string
	line int
}

func (p place) String() string { return fmt.Sprintf("%s:%d", p.file, p.line) }

func (p place) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %s", p, fmt.Sprintf(format, args...))
}

// directive is a statement, block, INI key or command-line option of a source file.
// The methods that read it accept nil, which stands for an absent directive.
type directive struct {
	place
	source   *source
	end      int      // last line of a block; 0 for a statement
	words    []string // never empty
	children []*directive
	used     bool
	notes    []string // why it is not translated, or how the translation differs
	actions  []string // what the operator must do about it

	overridden bool // the first note says that a later directive replaces this one
}

func (d *directive) keyword() string { return d.words[0] }

// arg returns the word at index i, or "".
func (d *directive) arg(i int) string {
	if d == nil || i >= len(d.words) {
		return ""
	}
	return d.words[i]
}

// use marks d as translated, and returns it.
func (d *directive) use() *directive {
	if d != nil {
		d.used = true
	}
	return d
}

// notef records why d is not translated, or how its translation differs. The output has a repeated note only once.
func (d *directive) notef(format string, args ...any) {
	if d != nil {
		d.notes = append(d.notes, fmt.Sprintf(format, args...))
	}
}

// actionf records what the operator must do about d before going live. Unlike a TODO, it leaves the output valid.
func (d *directive) actionf(format string, args ...any) {
	if d != nil {
		d.actions = append(d.actions, fmt.Sprintf(format, args...))
	}
}

// todof records a difference that can change which node serves, or lose a VIP.
func (d *directive) todof(format string, args ...any) {
	if d != nil {
		d.source.todos = append(d.source.todos, fmt.Sprintf("%s: %.60s: %s", d.place, d.keyword(), fmt.Sprintf(format, args...)))
	}
}

// skip marks d and everything in it as not translated.
func (d *directive) skip(format string, args ...any) {
	if d != nil {
		d.used = false
		d.overridden = false
		d.notes = []string{fmt.Sprintf(format, args...)}
	}
}

// all returns the children with one of the keywords, or all without keywords.
func (d *directive) all(keywords ...string) []*directive {
	if d == nil {
		return nil
	}
	var out []*directive
	for _, child := range d.children {
		if len(keywords) == 0 || slices.Contains(keywords, child.keyword()) {
			out = append(out, child)
		}
	}
	return out
}

// take returns the last child with one of the keywords, or nil. It marks that child as translated, and the earlier
// ones as overridden.
func (d *directive) take(keywords ...string) *directive {
	found := d.all(keywords...)
	if len(found) == 0 {
		return nil
	}
	last := found[len(found)-1]
	for _, earlier := range found[:len(found)-1] {
		if !earlier.used {
			earlier.skip("overridden at %s", last.place)
			earlier.overridden = true
		}
	}
	if last.overridden {
		last.notes = last.notes[1:]
		last.overridden = false
	}
	return last.use()
}

// items marks the blocks with one of the keywords as translated, and returns their entries.
func (d *directive) items(keywords ...string) []*directive {
	var out []*directive
	for _, block := range d.all(keywords...) {
		out = append(out, block.use().children...)
	}
	return out
}

// failf records the first invalid value, which ends the import after the translation.
func (d *directive) failf(format string, args ...any) {
	if d.source.err == nil {
		d.source.err = d.errorf("%.60s: %s", d.keyword(), fmt.Sprintf(format, args...))
	}
}

// number returns the argument as a whole number within bounds. If d is nil, it returns absent.
func (d *directive) number(absent, least, most int) int {
	if d == nil {
		return absent
	}
	return d.numberAt(1, least, most)
}

func (d *directive) numberAt(i, least, most int) int {
	n, err := strconv.Atoi(d.arg(i))
	if err != nil || n < least || n > most {
		d.failf("%.60q is not a whole number from %d to %d", d.arg(i), least, most)
		return least
	}
	return n
}

// seconds returns the argument as a duration. If d is nil, it returns absent.
func (d *directive) seconds(absent time.Duration) time.Duration {
	if d == nil {
		return absent
	}
	t, ok := parseSeconds(d.arg(1))
	if !ok {
		d.failf("%.60q is not a number of seconds", d.arg(1))
	}
	return t
}

func parseSeconds(text string) (time.Duration, bool) {
	const year = 365 * 24 * 3600
	if f, err := strconv.ParseFloat(text, 64); err == nil && f >= 0 && f <= year {
		return time.Duration(math.Round(f*1000)) * time.Millisecond, true
	}
	return 0, false
}

// address returns the word at index i as an IP address. If d is nil, it returns the zero address.
func (d *directive) address(i int) netip.Addr {
	a, err := netip.ParseAddr(d.arg(i))
	if d != nil && err != nil {
		d.failf("%.60q is not an IP address", d.arg(i))
	}
	return a
}

// prefix returns the word at index i as a network or host route.
func (d *directive) prefix(i int) netip.Prefix {
	if a, err := netip.ParseAddr(d.arg(i)); err == nil {
		return netip.PrefixFrom(a, a.BitLen())
	}
	p, err := netip.ParsePrefix(d.arg(i))
	if err != nil {
		d.failf("%.60q is not an IP address or prefix", d.arg(i))
	}
	return p
}

// boolean returns the argument as a truth value; a keyword alone is true.
func (d *directive) boolean(absent bool) bool {
	if d == nil {
		return absent
	}
	switch strings.ToLower(d.arg(1)) {
	case "", "true", "yes", "on", "1", "enable", "enabled":
		return true
	case "false", "no", "off", "0", "disable", "disabled":
	default:
		d.failf("%.60q is neither true nor false", d.arg(1))
	}
	return false
}

// reasons explain why directives are not translated.
type reasons []struct {
	keywords string // separated by spaces
	text     string
}

// explain gives a reason to each directive that has neither a translation nor a note.
// translated are the keywords that the format translates, for suggestions.
func (r reasons) explain(directives []*directive, translated string) {
	known := strings.Fields(translated)
	byKeyword := map[string]string{}
	for _, keyword := range known {
		byKeyword[keyword] = "has no effect on the result in this place"
	}
	for _, reason := range r {
		for keyword := range strings.FieldsSeq(reason.keywords) {
			byKeyword[keyword] = reason.text
			known = append(known, keyword)
		}
	}
	slices.Sort(known)
	suggestions := 100 // each takes a comparison with every keyword
	var visit func([]*directive)
	visit = func(directives []*directive) {
		for _, d := range directives {
			switch reason := byKeyword[d.keyword()]; {
			case d.used:
				visit(d.children)
			case len(d.notes) > 0: // it has a reason already
			case reason != "":
				d.notef("%s", reason)
			case suggestions == 0:
				d.notef("unknown to rhid import")
			default:
				suggestions--
				d.notef("unknown to rhid import%s", strict.DidYouMean(d.keyword(), known))
			}
		}
	}
	visit(directives)
}
