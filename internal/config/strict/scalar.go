package strict

import (
	"cmp"
	"encoding"
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/sys/duration"
)

var wholeNumber = regexp.MustCompile(`^[-+]?(0|[1-9][0-9]*)$`)

func is[T any](v reflect.Value) bool { return v.Type() == reflect.TypeFor[T]() }

// textKind returns the kind that text has when it is written without quotes.
func textKind(text string) Kind {
	switch {
	case text == "true" || text == "false":
		return Bool
	case wholeNumber.MatchString(text):
		return Int
	default:
		return String
	}
}

func (d *Decoder) scalar(n *Node, v reflect.Value, info FieldInfo) {
	if d.doc.truncated { // the document is refused, and no further error is reported
		return
	}
	if n.Kind == List || n.Kind == Map || n.Kind == Null {
		d.Errorf(n, "must be %s, not %s", wanted(v), n.Kind)
		return
	}
	n, problem := standardSpelling(n, v, info)
	if msg := cmp.Or(problem, set(n, v, info.Enum), notOneOf(n.Text, info.Enum), checkBounds(v, info)); msg != "" {
		d.Errorf(n, "%s", msg)
	}
}

// set decodes a scalar into v. It returns an error message, or "".
func set(n *Node, v reflect.Value, enum []string) string {
	u, isText := v.Addr().Interface().(encoding.TextUnmarshaler)
	switch {
	case is[time.Duration](v):
		return setDuration(n, v)
	case v.Kind() == reflect.Bool && !isText:
		v.SetBool(strings.EqualFold(n.Text, "true"))
		return notKind(n, v, Bool)
	case n.Kind == Bool && v.Kind() != reflect.Bool:
		return notKind(n, v, String)
	case isText:
		return cmp.Or(notOneOf(n.Text, enum), unmarshalText(n, v, u))
	case v.Kind() == reflect.String:
		v.SetString(n.Text)
		return ""
	case v.CanInt() || v.CanUint():
		return setInteger(n, v)
	default:
		return "cannot be decoded into " + v.Type().String()
	}
}

// wanted describes the values that v accepts, for messages.
func wanted(v reflect.Value) string {
	switch {
	case is[time.Duration](v):
		return "a duration"
	case is[netip.Addr](v):
		return "an IP address"
	case is[netip.Prefix](v):
		return "an IP prefix"
	case v.Kind() == reflect.Bool:
		return "true or false"
	case v.CanInt() || v.CanUint():
		return "a whole number"
	default:
		return "a string"
	}
}

func notKind(n *Node, v reflect.Value, want Kind) string {
	if n.Kind == want {
		return ""
	}
	if n.Kind == Bool {
		return fmt.Sprintf("must be %s, not the boolean %s", wanted(v), n.Text)
	}
	return fmt.Sprintf("must be %s, not %q", wanted(v), n.Text)
}

func setDuration(n *Node, v reflect.Value) string {
	if n.Kind == Int && n.Text != "0" {
		return fmt.Sprintf("%s has no unit; write %ss or %sms", n.Text, n.Text, n.Text)
	}
	dur, err := duration.Parse(n.Text)
	switch {
	case err != nil:
		return err.Error()
	case dur < 0:
		return fmt.Sprintf("%s is negative", n.Text)
	}
	v.SetInt(int64(dur))
	return ""
}

// unmarshalText decodes n through u, and replaces netip's errors with messages that show the correct form.
func unmarshalText(n *Node, v reflect.Value, u encoding.TextUnmarshaler) string {
	err := u.UnmarshalText([]byte(n.Text))
	if n.Text == "" && v.Type().PkgPath() == "net/netip" { // netip accepts it as the zero value
		return "must not be empty"
	}
	if err == nil {
		return ""
	}
	v.SetZero()
	switch {
	case is[netip.Addr](v):
		return fmt.Sprintf("%q is not an IP address", n.Text)
	case is[netip.AddrPort](v):
		return fmt.Sprintf("%q is not an address and port like 10.0.0.1:80 or [fd00::1]:80", n.Text)
	case is[netip.Prefix](v):
		if a, err := netip.ParseAddr(n.Text); err == nil {
			return fmt.Sprintf("%q lacks its prefix length; write %s/%d", n.Text, a, a.BitLen())
		}
		return fmt.Sprintf("%q is not an IP prefix like 10.255.0.1/32 or fd00::1/128", n.Text)
	}
	return err.Error()
}

func setInteger(n *Node, v reflect.Value) string {
	text := strings.TrimPrefix(n.Text, "+")
	bits := v.Type().Bits()
	switch {
	case n.Kind == String:
		return fmt.Sprintf("must be a whole number, not %q", n.Text)
	case n.Kind != Int || !wholeNumber.MatchString(text):
		return fmt.Sprintf("must be a whole number in decimal, not %s", n.Text)
	case v.CanUint():
		u, err := strconv.ParseUint(text, 10, bits)
		if err != nil {
			return fmt.Sprintf("%s is out of range: 0 to %d", n.Text, uint64(1)<<(bits-1)*2-1)
		}
		v.SetUint(u)
		return ""
	}
	i, err := strconv.ParseInt(text, 10, bits)
	if err != nil {
		return n.Text + " is out of range"
	}
	v.SetInt(i)
	return ""
}

func notOneOf(text string, enum []string) string {
	if len(enum) == 0 || slices.Contains(enum, text) {
		return ""
	}
	return fmt.Sprintf("%q is not one of %s%s", text, strings.Join(enum, ", "), DidYouMean(text, enum))
}

func checkBounds(v reflect.Value, info FieldInfo) string {
	var have float64
	switch {
	case v.CanInt():
		have = float64(v.Int())
	case v.CanUint():
		have = float64(v.Uint())
	default:
		return ""
	}
	if bound, ok := parseBound(v, info.Min); ok && have < bound {
		return fmt.Sprintf("must be at least %s, not %v", info.Min, v.Interface())
	}
	if bound, ok := parseBound(v, info.Max); ok && have > bound {
		return fmt.Sprintf("must be at most %s, not %v", info.Max, v.Interface())
	}
	return ""
}

// parseBound parses the text of a min or max tag. It reports false if there is no such bound.
func parseBound(v reflect.Value, text string) (float64, bool) {
	if is[time.Duration](v) {
		d, err := time.ParseDuration(text)
		return float64(d), err == nil
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil
}
