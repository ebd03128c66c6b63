package config

import (
	"cmp"
	"encoding"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config/strict"
	"rhid/internal/test/essentials"
)

const (
	keysPageFile = "../../docs/reference/keys.md"
	sectionsFile = "testdata/key_sections.yaml"
)

const keysPageHead = `# Configuration keys

<!-- Generated from the Go types and the comments above their fields: go test ./internal/config -run TestKeysPage -update -->

This page explains every key of [the configuration file](configuration.md). [reference.yaml](../reference.yaml) shows them all in place.
A dot in a heading means that one key stands inside another. A structure that occurs in several places, such as a router, is described once.

The production deployment uses only the [essential keys](essentials.md), whose sections are in **bold** in the index.
A key is optional unless it is marked as required. The [glossary](glossary.md) explains the terms.

## Index
`

// TestKeysPage checks that every struct and check type has a section, and that the page is up to date.
func TestKeysPage(t *testing.T) {
	want := newKeysPage(t).render()
	if t.Failed() {
		return
	}
	if *update {
		if err := os.WriteFile(keysPageFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(keysPageFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/keys.md is not up to date: go test ./internal/config -run TestKeysPage -update")
	}
}

// keySection is an entry of the sections file, whose first lines explain the fields.
type keySection struct {
	Struct, Check string
	Path, Title   string
	About         string

	goType      reflect.Type
	description string   // of the key at Path
	essential   []string // the keys that the production deployment uses
}

func (s *keySection) heading() string { return cmp.Or(s.Title, "`"+s.Path+"`") }

func (s *keySection) keyHeading(key string) string {
	if s.Path != "" {
		return "`" + s.Path + "." + key + "`"
	}
	return s.Title + ": `" + key + "`"
}

func (s *keySection) link() string {
	return fmt.Sprintf("[%s](#%s)", cmp.Or(s.Title, s.Path), headingAnchor(s.heading()))
}

// headingAnchor returns the anchor that a Markdown viewer gives to one of this page's headings.
func headingAnchor(heading string) string {
	return strings.NewReplacer("`", "", ".", "", ":", "", " ", "-").Replace(strings.ToLower(heading))
}

// keysPage writes the page, and fails the test wherever the sections and the Go types disagree.
type keysPage struct {
	t            *testing.T
	sections     []*keySection
	byType       map[reflect.Type]*keySection
	anchors      map[string]bool
	descriptions map[string]string // by qualified name
	text         strings.Builder
}

func newKeysPage(t *testing.T) *keysPage {
	t.Helper()
	p := &keysPage{t: t, byType: map[reflect.Type]*keySection{}, anchors: map[string]bool{}, descriptions: readDescriptions(t)}
	text, err := os.ReadFile(sectionsFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &p.sections); err != nil {
		t.Fatal(err)
	}
	structs := map[string]reflect.Type{}
	findStructs(reflect.TypeFor[Config](), structs)
	findStructs(reflect.TypeFor[Group](), structs)
	for _, check := range Types() {
		i := slices.IndexFunc(p.sections, func(s *keySection) bool { return s.Check == check.Name })
		if i < 0 {
			t.Fatalf("%s lacks the check type %s", sectionsFile, check.Name)
		}
		s := p.sections[i]
		s.goType = reflect.TypeOf(check.New()).Elem()
		s.Title = check.Name + " check"
		s.About = fmt.Sprintf("This type %s.", check.Doc)
		findStructs(s.goType, structs)
	}
	for _, s := range p.sections {
		s.goType = cmp.Or(s.goType, structs[s.Struct])
		if s.goType == nil {
			t.Fatalf("%s describes %s, which is not part of the configuration", sectionsFile, cmp.Or(s.Struct, s.Check))
		}
		p.byType[s.goType] = s
	}
	for key := range essentials.Read(t, "../../docs").Keys {
		p.markEssential(reflect.TypeFor[Config](), key)
	}
	return p
}

// markEssential marks each key on a path such as services.check.type, which begins in the type t.
func (p *keysPage) markEssential(t reflect.Type, path string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t == reflect.TypeFor[CheckRef]() { // the deployment has only checks of the type haproxy
		haproxy := slices.IndexFunc(p.sections, func(s *keySection) bool { return s.Check == "haproxy" })
		p.markEssential(p.sections[haproxy].goType, path)
		t = reflect.TypeFor[Check]()
	}
	section := p.byType[t]
	if section == nil {
		return
	}
	name, rest, _ := strings.Cut(path, ".")
	keys, _ := p.keysOf(t)
	for _, key := range keys {
		if key.Name == name {
			section.essential = append(section.essential, name)
			p.markEssential(key.Type, rest)
		}
	}
	for field := range t.Fields() {
		if field.Anonymous {
			p.markEssential(field.Type, path)
		}
	}
}

// findStructs records, by name, the structs that the YAML keys of t lead to.
func findStructs(t reflect.Type, found map[string]reflect.Type) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || found[t.Name()] == t {
		return
	}
	found[t.Name()] = t
	for field := range t.Fields() {
		if tag := field.Tag.Get("yaml"); tag != "" && tag != "-" {
			findStructs(field.Type, found)
		}
	}
}

func (p *keysPage) render() string {
	p.text.WriteString(keysPageHead)
	p.writeIndex()
	for _, s := range p.sections {
		p.writeSection(s)
	}
	return p.text.String()
}

func (p *keysPage) writeIndex() {
	var sections, structures, checkTypes []string
	for _, s := range p.sections {
		link := s.link()
		if len(s.essential) > 0 {
			link = "**" + link + "**"
		}
		switch {
		case s.Check != "":
			checkTypes = append(checkTypes, link)
		case s.Path != "", s.goType == reflect.TypeFor[Config]():
			sections = append(sections, link)
		default:
			structures = append(structures, link)
		}
	}
	p.writeParagraph("**Sections:** " + strings.Join(sections, ",\n"))
	p.writeParagraph("**Shared structures:** " + strings.Join(structures, ",\n"))
	p.writeParagraph("**Check types,** which all have the keys of a [check](#check): " + strings.Join(checkTypes, ",\n"))
}

func (p *keysPage) writeParagraph(text string) { p.text.WriteString("\n" + text + "\n") }

func (p *keysPage) writeHeading(level, heading string) {
	anchor := headingAnchor(heading)
	if p.anchors[anchor] {
		p.t.Errorf("two headings have the anchor %s", anchor)
	}
	p.anchors[anchor] = true
	p.writeParagraph(level + " " + heading)
}

func (p *keysPage) writeSection(s *keySection) {
	p.writeHeading("##", s.heading())
	if introduction := strings.TrimSpace(s.description + " " + s.About); introduction != "" {
		p.writeParagraph(introduction)
	} else {
		p.t.Errorf("the section %s has no introduction", s.heading())
	}
	keys, shared := p.keysOf(s.goType)
	if len(shared) > 0 {
		p.writeParagraph("These keys apply here too: " + strings.Join(shared, ", ") + ".")
	}
	var plainKeys []strict.FieldInfo
	var inner []string
	for _, key := range keys {
		if key.Required && len(s.essential) > 0 && !slices.Contains(s.essential, key.Name) {
			p.t.Errorf("essentials.md lacks the required key %s", s.keyHeading(key.Name))
		}
		section := p.sectionOfKey(s, key)
		if section == nil {
			plainKeys = append(plainKeys, key)
			continue
		}
		section.description = p.descriptions[qualifiedName(key)]
		if key.Type.Kind() == reflect.Slice {
			section.description += " The value is a list."
		}
		if key.Required {
			section.description += " **Required**."
		}
		inner = append(inner, section.link())
	}
	if len(inner) > 0 && s.Path != "" { // The index has those of the top level.
		p.writeParagraph("Sections inside this one: " + strings.Join(inner, ", ") + ".")
	}
	for _, key := range plainKeys {
		p.writeHeading("###", s.keyHeading(key.Name))
		p.writeParagraph(p.descriptions[qualifiedName(key)])
		value := p.describeValue(key)
		if slices.Contains(s.essential, key.Name) {
			value = "**Essential.** " + value
		}
		p.writeParagraph(value)
	}
}

// sectionOfKey returns the section that has a key of parent as its path, or nil if the key has no section of its own.
func (p *keysPage) sectionOfKey(parent *keySection, key strict.FieldInfo) *keySection {
	path := parent.Path + "." + key.Name
	if parent.goType == reflect.TypeFor[Config]() {
		path = key.Name
	}
	for _, section := range p.sections {
		if section.Path == path {
			return section
		}
	}
	return nil
}

// keysOf returns the keys of a struct. For an embedded struct that has its own section, it returns a link instead.
func (p *keysPage) keysOf(t reflect.Type) (keys []strict.FieldInfo, shared []string) {
	for _, key := range strict.Fields(t) {
		field := t.Field(key.Index[0])
		if section := p.byType[field.Type]; field.Anonymous && section != nil {
			shared = append(shared, section.link())
		} else if !key.Inline {
			keys = append(keys, key)
		}
	}
	// The keys for includes, templates and variables are removed before decoding, so they have structs of their own.
	for _, unfolded := range unfoldedTypes(t) {
		keys = append(keys, strict.Fields(unfolded)...)
	}
	if t == reflect.TypeFor[Config]() {
		keys = append(keys, strict.Fields(reflect.TypeFor[Sharing]())...)
	}
	return keys, slices.Compact(shared)
}

// describeValue returns the line with a key's type, its allowed values and its default.
func (p *keysPage) describeValue(key strict.FieldInfo) string {
	kind := p.describeType(key.Type)
	facts := []string{strings.ToUpper(kind[:1]) + kind[1:]}
	switch {
	case key.Enum != nil:
		facts = append(facts, "*Values:* `"+strings.Join(key.Enum, "`, `")+"`")
	case key.Min != "" && key.Max != "":
		facts = append(facts, "*Range:* "+key.Min+" to "+key.Max)
	case key.Min != "":
		facts = append(facts, "*Minimum:* "+key.Min)
	case key.Max != "":
		facts = append(facts, "*Maximum:* "+key.Max)
	}
	switch {
	case key.Required:
		facts = append(facts, "**Required**")
	case key.Default != "" && key.IsList():
		facts = append(facts, "*Default:* `["+strings.ReplaceAll(key.Default, ",", ", ")+"]`")
	case key.Default != "":
		facts = append(facts, "*Default:* `"+key.Default+"`")
	case key.Type.Kind() == reflect.Bool && key.Name != "watch_backlog": // Its default depends on the target.
		facts = append(facts, "*Default:* `false`")
	}
	return strings.Join(facts, ". ") + "."
}

func (p *keysPage) describeType(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.Pointer:
		return p.describeType(t.Elem())
	case t.Kind() == reflect.Slice:
		return "list (" + p.describeType(t.Elem()) + ")"
	case t.Kind() == reflect.Map:
		return "mapping from name to " + p.describeType(t.Elem())
	case t == reflect.TypeFor[CheckRef]():
		return "a [health check](configuration.md#naming-a-health-check)"
	case t == reflect.TypeFor[netip.Prefix]():
		return "prefix"
	case t == reflect.TypeFor[netip.AddrPort]():
		return "address and port"
	case p.byType[t] != nil:
		return "keys of " + p.byType[t].link()
	}
	kind := kindText(t)
	isWrittenAsText := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	if isWrittenAsText && (kind == "mapping" || kind == "number") {
		return "text"
	}
	if kind == "mapping" {
		p.t.Errorf("%s lacks the struct %s", sectionsFile, t.Name())
	}
	return kind
}
