package config

import (
	"encoding"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/config/strict"
)

const durationPattern = `^(0|([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+)$`

// schemaNode is a JSON schema, or a part of one. encoding/json sorts its keys.
type schemaNode map[string]any

// Schema returns the JSON schema of the configuration, generated from the decoder's struct tags. Rules
// that span several values are left to "config check".
func Schema() ([]byte, error) {
	g := &schemaMaker{defs: schemaNode{}}
	root := g.object(reflect.TypeFor[Config](), reflect.TypeFor[Sharing]())
	root["$schema"] = "https://json-schema.org/draft/2020-12/schema"
	root["title"] = "rhid configuration"
	root["$defs"] = g.defs
	out, err := json.MarshalIndent(root, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("making the JSON schema: %w", err)
	}
	return append(out, '\n'), nil
}

type schemaMaker struct {
	defs schemaNode
}

func (g *schemaMaker) object(types ...reflect.Type) schemaNode {
	props := schemaNode{}
	var required []string
	for _, t := range types {
		for _, info := range strict.Fields(t) {
			if info.Inline {
				continue // the options of a check; see check
			}
			s := g.value(info.Type, info)
			if description := describeKey(info); description != "" {
				s["description"] = description
			}
			props[info.Name] = s
			if info.Required {
				required = append(required, info.Name)
			}
		}
	}
	out := schemaNode{"type": "object", "properties": props, "additionalProperties": false}
	if required != nil && types[0] != reflect.TypeFor[Service]() { // a service's required keys may come from a template
		out["required"] = required
	}
	return out
}

// unfoldedTypes returns the types with the keys that unfolding removes from a mapping of type t.
func unfoldedTypes(t reflect.Type) []reflect.Type {
	switch t {
	case reflect.TypeFor[Site](), reflect.TypeFor[Node]():
		return []reflect.Type{reflect.TypeFor[Variables]()}
	case reflect.TypeFor[Service]():
		return []reflect.Type{reflect.TypeFor[FromTemplate]()}
	}
	return nil
}

// ref puts the schema of a named type into $defs, once, and refers to it.
func (g *schemaMaker) ref(name string, build func() schemaNode) schemaNode {
	if _, done := g.defs[name]; !done {
		g.defs[name] = schemaNode{} // ends recursion
		g.defs[name] = build()
	}
	return schemaNode{"$ref": "#/$defs/" + name}
}

// value returns the schema of a value, which may also be written as a string with a variable.
func (g *schemaMaker) value(t reflect.Type, info strict.FieldInfo) schemaNode {
	s := g.plain(t, info)
	_, mapping := s["$ref"]
	typ := s["type"]
	isCollection := mapping || typ == "array" || typ == "object"
	if isCollection || reflect.DeepEqual(typ, textOrNumber()["type"]) {
		return s
	}
	g.defs["variable"] = schemaNode{"type": "string", "pattern": `\$\{[A-Za-z_][A-Za-z0-9_-]*\}`}
	forms := []any{s}
	if info.ASN { // an editor reads asdot as a fraction, or as a string if quoted
		forms = append(forms,
			schemaNode{"type": "number", "exclusiveMinimum": 0, "exclusiveMaximum": 1 << 16},
			schemaNode{"type": "string", "pattern": `^[0-9]+\.[0-9]+$`})
	}
	forms = append(forms, schemaNode{"$ref": "#/$defs/variable"})
	if spelling := otherSpelling(s["type"]); spelling != nil {
		forms = append(forms, spelling)
	}
	out := schemaNode{"anyOf": forms}
	if d, ok := s["default"]; ok {
		delete(s, "default")
		out["default"] = d
	}
	return out
}

// otherSpelling returns the strings that are accepted for a number or boolean, or nil.
func otherSpelling(typ any) schemaNode {
	switch typ {
	case "integer":
		return schemaNode{"type": "string", "pattern": `^[-+]?(0|[1-9][0-9]*)$`}
	case "boolean":
		return schemaNode{"type": "string", "pattern": `^([Tt]rue|TRUE|[Ff]alse|FALSE|[Yy]es|YES|[Nn]o|NO|[Oo]n|ON|[Oo]ff|OFF)$`}
	}
	return nil
}

func (g *schemaMaker) plain(t reflect.Type, info strict.FieldInfo) schemaNode {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[netip.Prefix]() && info.IsList() {
		return schemaNode{"type": "string", "pattern": `^[0-9A-Fa-f:.]+(/[0-9]{1,3}((\.[0-9]{1,3}){3})?)?$`}
	}
	if s := g.special(t); s != nil && info.Enum == nil {
		return withDefault(s, info)
	}
	if info.Enum != nil && t.Kind() != reflect.Slice {
		return withDefault(schemaNode{"enum": info.Enum}, info)
	}
	switch t.Kind() {
	case reflect.Struct:
		return g.ref(t.Name(), func() schemaNode { return g.object(append([]reflect.Type{t}, unfoldedTypes(t)...)...) })
	case reflect.Map:
		return schemaNode{"type": "object", "additionalProperties": g.value(t.Elem(), strict.FieldInfo{})}
	case reflect.Slice:
		item := info
		item.HasDef = false
		s := schemaNode{"type": "array", "items": g.value(t.Elem(), item)}
		if info.Required || info.Name == "vips" { // a DNS-only service omits the key
			s["minItems"] = 1
		}
		if info.HasDef {
			s["default"] = listDefault(info.Default, g.plain(t.Elem(), item)["type"])
		}
		return s
	case reflect.Bool:
		return withDefault(schemaNode{"type": "boolean"}, info)
	case reflect.String:
		return withDefault(textOrNumber(), info)
	default:
		return withDefault(number(t, info), info)
	}
}

func (g *schemaMaker) special(t reflect.Type) schemaNode {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return schemaNode{"anyOf": []any{
			schemaNode{"type": "string", "pattern": durationPattern}, schemaNode{"const": 0},
		}}
	case reflect.TypeFor[netip.Addr]():
		return schemaNode{"type": "string", "pattern": `^[0-9A-Fa-f:.]+(%.+)?$`}
	case reflect.TypeFor[netip.Prefix]():
		return schemaNode{"type": "string", "pattern": `^[0-9A-Fa-f:.]+/[0-9]{1,3}((\.[0-9]{1,3}){3})?$`}
	case reflect.TypeFor[checks.Quorum]():
		return schemaNode{"anyOf": []any{
			schemaNode{"type": "integer", "minimum": 1},
			schemaNode{"type": "string", "pattern": `^[1-9][0-9]*%?$`},
		}}
	case reflect.TypeFor[checks.Percent]():
		return schemaNode{"type": "string", "pattern": `^[0-9]+(\.[0-9]+)?%$`}
	case reflect.TypeFor[CheckRef]():
		return schemaNode{"anyOf": []any{textOrNumber(), g.group(), g.check()}}
	case reflect.TypeFor[Server]():
		return schemaNode{"anyOf": []any{textOrNumber(), g.ref("Server", func() schemaNode { return g.object(t) })}}
	case reflect.TypeFor[Check]():
		return schemaNode{"anyOf": []any{g.check(), g.group()}}
	}
	if reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return textOrNumber()
	}
	return nil
}

func (g *schemaMaker) group() schemaNode {
	return g.ref("Group", func() schemaNode {
		s := g.object(reflect.TypeFor[Group]())
		var ways []any
		for _, key := range []string{"all", "any", "at_least", "score"} {
			ways = append(ways, schemaNode{"required": []string{key}})
		}
		s["oneOf"] = ways
		return s
	})
}

func (g *schemaMaker) check() schemaNode {
	return g.ref("Check", func() schemaNode {
		common := reflect.TypeFor[Check]()
		var byType []any
		for _, typ := range Types() {
			options := reflect.TypeOf(typ.New()).Elem()
			body := g.ref("Check_"+typ.Name, func() schemaNode {
				s := g.object(common, options)
				s["description"] = "a check that " + typ.Doc
				return s
			})
			byType = append(byType, schemaNode{
				"if":   schemaNode{"properties": schemaNode{"type": schemaNode{"const": typ.Name}}},
				"then": body,
			})
		}
		return schemaNode{
			"type": "object", "required": []string{"type"},
			"properties": schemaNode{"type": schemaNode{"enum": typeNames()}},
			"allOf":      byType,
		}
	})
}

// textOrNumber is the schema of a string. An unquoted number is accepted as its text.
func textOrNumber() schemaNode { return schemaNode{"type": []string{"string", "number"}} }

func number(t reflect.Type, info strict.FieldInfo) schemaNode {
	s := schemaNode{"type": "integer"}
	if strings.HasPrefix(t.Kind().String(), "uint") {
		s["minimum"] = 0
		s["maximum"] = uint64(1)<<(t.Bits()-1)*2 - 1
	}
	if info.Min != "" {
		s["minimum"] = json.Number(info.Min)
	}
	if info.Max != "" {
		s["maximum"] = json.Number(info.Max)
	}
	return s
}

func withDefault(s schemaNode, info strict.FieldInfo) schemaNode {
	if info.HasDef {
		s["default"] = typedDefault(info.Default, s["type"])
	}
	return s
}

// typedDefault converts the text of a default tag to the given JSON type.
func typedDefault(text string, typ any) any {
	switch typ {
	case "integer":
		return json.Number(text)
	case "boolean":
		return text == "true"
	}
	return text
}

func listDefault(text string, typ any) []any {
	var out []any
	for part := range strings.SplitSeq(text, ",") {
		out = append(out, typedDefault(strings.TrimSpace(part), typ))
	}
	return out
}
