package importer

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"rhid/internal/config/strict"
	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/prose"
)

// field is a key of the output with a scalar or a list of scalars.
type field struct {
	key       string
	values    []string
	variables []string // by index of values: the variable that stands for it, or ""
	isList    bool
}

// fields is a mapping that keeps its order.
type fields []field

func (fs *fields) put(f field) {
	if i := slices.IndexFunc(*fs, func(o field) bool { return o.key == f.key }); i >= 0 {
		(*fs)[i] = f
		return
	}
	*fs = append(*fs, f)
}

func (fs *fields) set(key, value string) { fs.put(field{key: key, values: []string{value}}) }

func (fs *fields) setList(key string, values ...string) {
	fs.put(field{key: key, values: values, isList: true})
}

func (fs fields) get(key string) string {
	for _, f := range fs {
		if f.key == key && !f.isList {
			return f.values[0]
		}
	}
	return ""
}

func (fs fields) equal(other fields) bool {
	return slices.EqualFunc(fs, other, func(a, b field) bool { return a.key == b.key && slices.Equal(a.values, b.values) })
}

// differsOnlyInValues reports whether variables can express the differences of two checks.
func (fs fields) differsOnlyInValues(other fields) bool {
	return fs.get("type") == other.get("type") && slices.EqualFunc(fs, other, func(a, b field) bool {
		if slices.ContainsFunc(slices.Concat(a.values, b.values), needsLiteral) && !slices.Equal(a.values, b.values) {
			return false
		}
		return a.key == b.key && len(a.values) == len(b.values)
	})
}

// needsLiteral reports whether text would change its meaning as the value of a variable.
func needsLiteral(text string) bool {
	return strict.HasVariables(text) || text == "true" || text == "false"
}

// booleanKeys are the keys whose values true and false are written without quotes.
const booleanKeys = "absent allow_vip invert passive shell skip_verify ttl_security watch_exit"

// String returns `key: value`.
func (f field) String() string {
	words := make([]string, len(f.values))
	for i, v := range f.values {
		switch {
		case i < len(f.variables) && f.variables[i] != "":
			words[i] = `"${` + f.variables[i] + `}"`
		case (v == "true" || v == "false") && slices.Contains(strings.Fields(booleanKeys), f.key):
			words[i] = v
		default:
			words[i] = scalar(v)
		}
	}
	if f.isList {
		return f.key + ": [" + strings.Join(words, ", ") + "]"
	}
	return f.key + ": " + words[0]
}

// String returns the mapping on one line.
func (fs fields) String() string { return "{" + strings.Join(prose.Strings(fs), ", ") + "}" }

var (
	plainScalar = regexp.MustCompile(`^[A-Za-z0-9/][A-Za-z0-9_./-]*$`)
	yamlKeyword = regexp.MustCompile(`(?i)^(true|false|null|yes|no|on|off|y|n)$`)
)

// scalar writes text so that rhid reads the same text. Go's escapes are a subset of YAML's.
func scalar(text string) string {
	if plainScalar.MatchString(text) && !yamlKeyword.MatchString(text) {
		return text
	}
	return strconv.Quote(strict.Escape(text))
}

// comment keeps text on one line: YAML also ends a comment at U+0085, U+2028 and U+2029.
func comment(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, text)
}

func todo(what string) string { return starter.Todo(what) }
