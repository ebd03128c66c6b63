package model_test

import (
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/config/strict"
	"rhid/internal/failover"
)

// FuzzAcceptedFileRuns checks that each node can run a file that rhid config check --no-files accepts. Nothing here
// recovers from a panic, so one in validation fails the test just like one in a node's model or engine.
func FuzzAcceptedFileRuns(f *testing.F) {
	// The fuzzer runs all seeds before its first mutation, which would use up its time, so it gets a sample of them.
	const sampleEvery = 23
	fuzzing := flag.Lookup("test.fuzz").Value.String() != ""
	for i, seed := range movedValues(f) {
		if !fuzzing || i%sampleEvery == 0 {
			f.Add([]byte(seed))
		}
	}
	secret := filepath.Join(f.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("a password\n"), 0o600); err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		t.Parallel()
		cfg, err := config.Parse("", text, nil)
		if err != nil {
			return
		}
		// Validate would read a file with variables again for each node, and there is no file. The text has the values
		// of the first node, and is judged as if all had them.
		cfg.Written.Varies = false
		if model.Validate("", cfg) != nil {
			return
		}
		provideFiles(cfg, secret)
		for _, node := range cfg.NodeNames() {
			if err := runNode(cfg, node); err != nil {
				t.Fatalf("node %s: %v\n%s", node, err, text)
			}
		}
	})
}

// runNode does what a start does with a configuration, without the network.
func runNode(cfg *config.Config, node string) error {
	m, err := model.New(cfg, node, model.Extra{})
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, spec := range m.Specs {
		if seen[spec.ID] || (spec.Prober == nil && !spec.Passive) {
			return fmt.Errorf("the runner would refuse check %s", spec.ID)
		}
		seen[spec.ID] = true
	}
	now := time.Unix(1e9, 0)
	failover.New(m, failover.Options{}, now).Step(now)
	m.ProbeSettings()
	m.Reported()
	return m.Kernel.Validate()
}

// provideFiles stands in for the host: no path that the fuzzer has made up is ever opened.
func provideFiles(cfg *config.Config, secret string) {
	refs := []*config.CheckRef{cfg.Overload}
	provide := func(routers []config.Router, links []config.Link) {
		for i := range routers {
			routers[i].PasswordFile = secret
			if bfd := routers[i].BFD; bfd != nil {
				bfd.KeyFile = secret
			}
		}
		for i := range links {
			refs = append(refs, &links[i].Check)
		}
	}
	for _, site := range cfg.Sites {
		provide(site.Routers, site.Links)
	}
	for _, node := range cfg.Nodes {
		provide(node.Routers, node.Links)
	}
	for i := range cfg.Services {
		refs = append(refs, &cfg.Services[i].Check)
	}
	for _, check := range cfg.Checks {
		refs = append(refs, &config.CheckRef{Inline: check})
	}
	for _, ref := range refs {
		if ref != nil && ref.Inline != nil && ref.Inline.Options != nil {
			ref.Inline.Options = ref.Inline.PortableOptions()
		}
	}
}

// movedValues returns, for each place in docs/reference.yaml and each kind of value in it, a file with that value in
// that place. To keep thousands of files quick, each has only the part of the reference that its place needs.
func movedValues(tb testing.TB) (seeds []string) {
	tb.Helper()
	text, err := os.ReadFile("../../../docs/reference.yaml")
	if err != nil {
		tb.Fatal(err)
	}
	doc, err := strict.Read("reference.yaml", text)
	if err != nil {
		tb.Fatal(err)
	}
	values := valuesByKind(doc.Root)
	decoder := decoderFilter{fields: map[*strict.Node]strict.FieldInfo{}, refused: map[string]bool{}}
	decoder.index(doc.Root, strict.FieldInfo{Type: reflect.TypeFor[config.Config]()})
	done := map[string]bool{} // places, without their list indices
	for _, part := range partsOf(tb, doc.Root) {
		if _, err := config.Parse(part.name, []byte(flow(part.file, nil, "")), nil); err != nil {
			tb.Errorf("the seeds would all be refused for another reason than their value: %v", err)
		}
		walk(part.places, part.name, func(n *strict.Node, place string) {
			if part.name == "checks" { // types share a key, as ca_file, if it has the same value in them
				place += ": " + n.Text
			}
			if done[place] {
				return
			}
			done[place] = true
			for _, kind := range slices.Sorted(maps.Keys(values)) {
				if !decoder.repeatsRefusal(n, values[kind]) {
					seeds = append(seeds, flow(part.file, n, values[kind]))
				}
			}
		})
	}
	return seeds
}

// decoderFilter spares the seeds that would test the same line of the decoder again. A list is refused in place of
// every duration alike, before any rule of that place sees it, so one such seed is enough.
type decoderFilter struct {
	fields  map[*strict.Node]strict.FieldInfo // what each place is decoded into
	refused map[string]bool                   // by type and value
}

func (d *decoderFilter) repeatsRefusal(place *strict.Node, value string) bool {
	field, known := d.fields[place]
	if !known {
		return false
	}
	isEnum := len(field.Enum) > 0 && !field.IsList()
	key := fmt.Sprint(field.Type, isEnum, value)
	refused, tried := d.refused[key]
	if !tried {
		holder := reflect.StructOf([]reflect.StructField{{Name: "V", Type: field.Type, Tag: `yaml:"v"`}})
		doc, err := strict.Read("", []byte("v: "+value))
		d.refused[key] = isEnum || err != nil || doc.Decode(reflect.New(holder).Interface()) != nil // no moved value is a keyword
	}
	return refused
}

func (d *decoderFilter) index(n *strict.Node, field strict.FieldInfo) {
	d.fields[n] = field
	t := field.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	var fields []strict.FieldInfo
	switch {
	case t.Kind() == reflect.Slice:
		for _, item := range n.Items {
			d.index(item, strict.FieldInfo{Type: t.Elem(), Enum: field.Enum})
		}
	case t.Kind() == reflect.Map:
		for _, f := range n.Fields {
			d.index(f.Value, strict.FieldInfo{Type: t.Elem()})
		}
	case n.Get("type") != nil:
		typ, _ := config.TypeOf(n.Get("type").Text)
		fields = append(strict.Fields(reflect.TypeFor[config.Check]()), strict.Fields(reflect.TypeOf(typ.New()).Elem())...)
	case t == reflect.TypeFor[config.CheckRef]():
		fields = strict.Fields(reflect.TypeFor[config.Group]())
	case t.Kind() == reflect.Struct:
		fields = strict.Fields(t)
	}
	for _, f := range fields {
		if value := n.Get(f.Name); value != nil {
			d.index(value, f)
		}
	}
}

// valuesByKind has the first value of each kind in the reference, and the empty ones, which it cannot show.
func valuesByKind(root *strict.Node) map[string]string {
	values := map[string]string{"empty text": `""`, "empty list": "[]", "empty mapping": "{}"}
	walk(root, "", func(n *strict.Node, _ string) {
		if kind := kindOf(n, root.Get("checks")); kind != "" && values[kind] == "" {
			values[kind] = flow(n, nil, "")
		}
	})
	return values
}

// kindOf returns "" for a section, which fits nowhere else because of its keys.
func kindOf(n, checks *strict.Node) string {
	_, notDuration := time.ParseDuration(n.Text)
	_, notAddress := netip.ParseAddr(n.Text)
	_, notPrefix := netip.ParsePrefix(n.Text)
	switch {
	case n.Kind == strict.List && len(n.Items) > 0 && kindOf(n.Items[0], checks) == "address":
		return "list"
	case n.Kind == strict.Map && n.Get("type") != nil && n.Get("address") != nil:
		return "inline check"
	case n.Kind == strict.Map && n.Get("any") != nil:
		return "composition"
	case n.Kind != strict.String:
		return map[strict.Kind]string{strict.Bool: "boolean", strict.Int: "number"}[n.Kind]
	case checks.Get(n.Text) != nil:
		return "name of a check"
	case notDuration == nil && n.Text != "0s":
		return "duration"
	case notAddress == nil:
		return "address"
	case notPrefix == nil:
		return "prefix"
	case strings.HasPrefix(n.Text, "self:"):
		return "address and port"
	case strings.HasSuffix(n.Text, "%"):
		return "percentage"
	case strings.HasPrefix(n.Text, "/"):
		return "path"
	}
	return ""
}

// part is a small valid file around one part of the reference.
type part struct {
	name         string
	file, places *strict.Node
}

// surroundings has short forms of all that a part of the reference refers to.
const surroundings = `
cluster: {insecure: true}
bgp: {asn: 65010}
sites: [{name: beijing, routers: [{name: tor-1, address: 10.1.0.1, asn: 65000, next_hop6: "fd00:1::11", bfd: {}},
  {address: 10.1.0.2, asn: 65010, families: [ipv4]}], links: [{name: core, check: branch-link}]}]
nodes: [{name: lb-bj-1, site: beijing, address: 10.1.0.11}]
checks: {branch-link: {type: icmp, address: 10.1.0.1}, uplink: {type: interface, device: eth1}}
services: [{name: atm, vips: [10.255.0.10/32], check: uplink}, {name: branch, vips: [10.255.0.11/32], check: uplink}]
`

func partsOf(tb testing.TB, reference *strict.Node) (parts []part) {
	tb.Helper()
	read := func(text string) *strict.Node {
		doc, err := strict.Read("surroundings", []byte(text))
		if err != nil {
			tb.Fatal(err)
		}
		return doc.Root
	}
	checks := reference.Get("checks")
	for _, section := range reference.Fields {
		if section.Key == "checks" {
			continue
		}
		file := read(surroundings)
		set(file, section.Key, section.Value)
		walk(section.Value, "", func(n *strict.Node, _ string) {
			for _, name := range append(n.Keys(), n.Text) {
				if check := checks.Get(name); check != nil && file.Get("checks").Get(name) == nil {
					set(file.Get("checks"), name, check)
				}
			}
		})
		parts = append(parts, part{section.Key, file, section.Value})
	}
	for _, check := range checks.Fields { // a service uses each, or no model would have it
		file := read(`{nodes: [{name: n, address: 10.1.0.11}], checks: {up: {type: load, cpu: 90}}}`)
		if check.Value.Get("router") != nil {
			set(file, "nodes", read(`[{name: n, address: 10.1.0.11, asn: 1, routers: [{name: tor-1, address: 10.1.0.1, asn: 2, bfd: {}}]}]`))
		}
		set(file.Get("checks"), "it", check.Value)
		for _, address := range []string{"10.9.1.1:9100", "10.9.1.1", ""} { // the first that suits the type
			service := `[{name: s, vips: [10.255.0.1/32], via: [kernel], check: {all: [up, it]}, servers: {addresses: ["` + address + `"]}}]`
			set(file, "services", read(strings.Replace(service, `, servers: {addresses: [""]}`, "", 1)))
			if _, err := config.Parse("", []byte(flow(file, nil, "")), nil); err == nil {
				break
			}
		}
		parts = append(parts, part{"checks", file, check.Value})
	}
	return parts
}

func set(mapping *strict.Node, key string, value *strict.Node) {
	mapping.Fields = slices.DeleteFunc(mapping.Fields, func(f strict.Field) bool { return f.Key == key })
	mapping.Fields = append(mapping.Fields, strict.Field{Key: key, Value: value})
}

func walk(n *strict.Node, place string, visit func(n *strict.Node, place string)) {
	visit(n, place)
	for _, item := range n.Items {
		walk(item, place+"[]", visit)
	}
	for _, f := range n.Fields {
		walk(f.Value, place+"."+f.Key, visit)
	}
}

// flow writes a tree in YAML's flow style, with value in the place of the node replaced.
func flow(n, replaced *strict.Node, value string) string {
	var members []string
	switch {
	case n == replaced:
		return value
	case n.Kind == strict.List:
		for _, item := range n.Items {
			members = append(members, flow(item, replaced, value))
		}
		return "[" + strings.Join(members, ", ") + "]"
	case n.Kind == strict.Map:
		for _, f := range n.Fields {
			members = append(members, strconv.Quote(f.Key)+": "+flow(f.Value, replaced, value))
		}
		return "{" + strings.Join(members, ", ") + "}"
	case n.Kind == strict.String:
		return strconv.Quote(n.Text)
	}
	return n.Text
}
