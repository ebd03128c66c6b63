package strict

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/internal/sys/textfile"
)

// sample has a field of every supported form.
type sample struct {
	Name    string            `yaml:"name" required:"true"`
	Mode    string            `yaml:"mode" default:"fast" enum:"fast,slow"`
	Count   int               `yaml:"count" default:"3" min:"1" max:"9"`
	Port    uint16            `yaml:"port"`
	On      bool              `yaml:"on"`
	Wait    time.Duration     `yaml:"wait" default:"2s" min:"1s"`
	Addr    netip.Addr        `yaml:"addr"`
	Prefix  netip.Prefix      `yaml:"prefix"`
	Target  netip.AddrPort    `yaml:"target"`
	Words   []string          `yaml:"words" default:"a, b" enum:"a,b,c"`
	Numbers []int             `yaml:"numbers"`
	Labels  map[string]string `yaml:"labels"`
	Inner   inner             `yaml:"inner"`
	Maybe   *inner            `yaml:"maybe"`
	List    []inner           `yaml:"list"`
	ByName  map[string]*inner `yaml:"by_name"`
	Pair    pair              `yaml:"pair"`
	Side    `yaml:",inline"`
	Ignored string
}

type inner struct {
	Name string `yaml:"name"`
	Size int    `yaml:"size" default:"7"`
}

// Side is inline in sample.
type Side struct {
	Beside string `yaml:"beside"`
}

// pair decodes itself from a list of two.
type pair struct{ A, B string }

func (p *pair) UnmarshalNode(d *Decoder, n *Node) {
	if n.Kind != List || len(n.Items) != 2 {
		d.Errorf(n, "must be a list of two")
		return
	}
	d.Decode(n.Items[0], &p.A)
	d.Decode(n.Items[1], &p.B)
}

func defaults() sample {
	return sample{
		Name: "x", Mode: "fast", Count: 3, Wait: 2 * time.Second, Words: []string{"a", "b"}, Inner: inner{Size: 7},
	}
}

func TestDecode(t *testing.T) {
	tests := []struct {
		name string
		yaml string
		want func(*sample)
	}{
		{"defaults", "name: x", func(*sample) {}},
		{"a number is a name", "name: 12", func(s *sample) { s.Name = "12" }},
		{"a number keeps its spelling", "name: 1.10", func(s *sample) { s.Name = "1.10" }},
		{"zero is not absent", "name: x\nwords: []", func(s *sample) { s.Words = []string{} }},
		{"scalars", "{name: x, port: 65535, on: True, wait: 1m, mode: slow}", func(s *sample) {
			s.Port = 65535
			s.On = true
			s.Wait = time.Minute
			s.Mode = "slow"
		}},
		{"addresses", "{name: x, addr: \"fd00::1\", prefix: 10.0.0.1/32, target: \"[::1]:80\"}", func(s *sample) {
			s.Addr = netip.MustParseAddr("fd00::1")
			s.Prefix = netip.MustParsePrefix("10.0.0.1/32")
			s.Target = netip.MustParseAddrPort("[::1]:80")
		}},
		{"structs", "name: x\nmaybe: {}\nlist:\n- name: a\n- size: 1\nby_name:\n  k: {size: 2}\n", func(s *sample) {
			s.Maybe = &inner{Size: 7}
			s.List = []inner{{"a", 7}, {"", 1}}
			s.ByName = map[string]*inner{"k": {Size: 2}}
		}},
		{"hook, inline", "name: x\npair: [l, r]\nbeside: b\n", func(s *sample) {
			s.Pair = pair{"l", "r"}
			s.Beside = "b"
		}},
		{"anchors and merges", "name: x\nmaybe: &m {name: m, size: 1}\nlist:\n- <<: *m\n  size: 2\n- *m\n", func(s *sample) {
			s.Maybe = &inner{"m", 1}
			s.List = []inner{{"m", 2}, {"m", 1}}
		}},
		{"block text", "name: |\n  a\n  b\nlabels: {true: \"1\", 5: x}\n", func(s *sample) {
			s.Name = "a\nb\n"
			s.Labels = map[string]string{"true": "1", "5": "x"}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := defaults()
			tt.want(&want)
			var got sample
			if _, err := decode(tt.yaml, &got); err != nil {
				t.Fatal(err)
			}
			opts := cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{}, netip.AddrPort{})
			if diff := cmp.Diff(want, got, opts); diff != "" {
				t.Errorf("decoded otherwise (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDecodeErrors(t *testing.T) {
	tests := []struct {
		yaml string
		want string // lines
	}{
		{"", "t:1:1: the file is empty"},
		{"# nothing\n", "t:1:1: the file is empty"},
		{"- a\n", "t:1:1: must be a mapping, not a list"},
		{"name: x\n---\nname: y\n", "t:3:1: a second YAML document begins here; only one is read"},
		{"name: [1\n", "t:1:7: not valid YAML: ',' or ']' is missing"},
		{"name: {a: b\nport: 1\n", "t:2:5: not valid YAML: ',' or '}' is missing"},
		{"name: 'x\nport: 1", "t:1:7: not valid YAML: the quotes that begin here are never closed"},
		{"name: x\nport:1\n", "t:2:1: not valid YAML: a space is missing after the colon; write \"port: \" before the value"},
		{"name: x\nport\n", "t:2:1: not valid YAML: a key must end with ': '"},
		{"```yaml\nname: x\n```\n", "t:1:1: not valid YAML: this line is a Markdown code fence; delete it"},
		{"list:\n\t- name: x\n", "t:2:1: not valid YAML: a tab cannot indent; use spaces"},
		{"name: x\n\tport: 1\n", "t:2:1: not valid YAML: a tab cannot indent; use spaces"},
		{"name: @x\n", "t:1:7: not valid YAML: a value starting with this character needs quotes, and a tab cannot indent"},
		{"name: *\n", "t:1:8: not valid YAML: a text that begins with * or & needs quotes"},
		{"name: x: y\n", "t:1:8: not valid YAML: unexpected ': ': quote the value, or check the indentation"},
		{"name: 'it's'\n", "t:1:11: not valid YAML: expected a key: check the indentation, and quotes before it"},
		{"list:\n  - name: x\n   size: 1\n", "t:3:4: not valid YAML: expected a list item starting with '- ': check the indentation"},
		{"list: - name: x\n", "t:1:7: not valid YAML: a list with '- ' begins in a line of its own"},
		{"words: [a,,b]\n", "t:1:11: not valid YAML: expected a value"},
		{"name: \"\\d\"\n", "t:1:8: not valid YAML: \\ has a meaning in double quotes; use single ones, or write \\\\"},
		{"name: x\nname: \xff\n", "t:2:1: " + textfile.NotUTF8},
		{"name: b\xe4r\n", "t:1:1: " + textfile.NotUTF8},
		{"na\x01me: x\n", "t:1:3: byte 0x01 is not UTF-8 text"},
		{"on: true\n", "t:1:1: name: is required"},
		{"name: ''\n", "t:1:7: name: must not be empty"},
		{"name:\n", "t:1:6: name: has no value; give it one or leave the key out"},
		{"name: x\nprot: 1\n", "t:2:1: prot: unknown key; did you mean \"port\"?"},
		{"name: x\nIgnored: 1\n", "t:2:1: Ignored: unknown key"},
		{"name: x\nport: 1\nport: 2\n", "t:3:1: port: duplicate key, first in line 2"},
		{"name: x\nlabels: {a: b, a: c}\n", "t:2:16: labels.a: duplicate key, first in line 2"},
		{"name: true\n", "t:1:7: name: must be a string, not the boolean true"},
		{"name: {a: b}\n", "t:1:7: name: must be a string, not a mapping"},
		{"name: x\nmode: fats\n", "t:2:7: mode: \"fats\" is not one of fast, slow; did you mean \"fast\"?"},
		{"name: x\nwords: [a, d]\n", "t:2:12: words[1]: \"d\" is not one of a, b, c; did you mean \"a\"?"},
		{"name: x\ncount: 0\nport: 70000\n", "t:2:8: count: must be at least 1, not 0\nt:3:7: port: 70000 is out of range: 0 to 65535"},
		{"name: x\ncount: 10\n", "t:2:8: count: must be at most 9, not 10"},
		{"name: x\ncount: '3x'\nport: 0x10\n",
			"t:2:8: count: must be a whole number, not \"3x\"\nt:3:7: port: must be a whole number in decimal, not 0x10"},
		{"name: x\ncount: 18446744073709551615\n", "t:2:8: count: 18446744073709551615 is out of range"},
		{"name: x\non: y\n", "t:2:5: on: must be true or false, not \"y\""},
		{"name: x\nwait: 5\n", "t:2:7: wait: 5 has no unit; write 5s or 5ms"},
		{"name: x\nwait: soon\n", "t:2:7: wait: \"soon\" is not a duration; write it like 500ms, 2s, 1m30s or 1d"},
		{"name: x\nwait: -2s\n", "t:2:7: wait: -2s is negative"},
		{"name: x\nwait: 10ms\n", "t:2:7: wait: must be at least 1s, not 10ms"},
		{"name: x\naddr: 10.0.0\n", "t:2:7: addr: \"10.0.0\" is not an IP address"},
		{"name: x\naddr: ''\n", "t:2:7: addr: must not be empty"},
		{"name: x\naddr: [1]\n", "t:2:7: addr: must be an IP address, not a list"},
		{"name: x\nprefix: 10.0.0.1\n", "t:2:9: prefix: \"10.0.0.1\" lacks its prefix length; write 10.0.0.1/32"},
		{"name: x\nprefix: 10.0.0.1/33\n", "t:2:9: prefix: \"10.0.0.1/33\" is not an IP prefix like 10.255.0.1/32 or fd00::1/128"},
		{"name: x\ntarget: 10.0.0.1\n", "t:2:9: target: \"10.0.0.1\" is not an address and port like 10.0.0.1:80 or [fd00::1]:80"},
		{"name: x\nwords: a\n", "t:2:8: words: must be a list, not a string; put it in [ ], with commas between the items"},
		{"name: x\nlabels: a\n", "t:2:9: labels: must be a mapping, not a string"},
		{"name: x\nlist:\n- name: é\n  size: x\n- name: b\n  sise: 1\n",
			"t:4:9: list[0] \"é\": size: must be a whole number, not \"x\"\nt:6:3: list[1] \"b\": sise: unknown key; did you mean \"size\"?"},
		{"name: x\nlist: [~]\n", "t:2:8: list[0]: the list item is empty"},
		{"name: x\nby_name: {a.b: {size: x}}\n", "t:2:23: by_name[\"a.b\"].size: must be a whole number, not \"x\""},
		{"name: x\nby_name: {k: }\n", "t:2:14: by_name.k: has no value; give it one or leave the key out"},
		{"name: x\npair: [1]\n", "t:2:7: pair: must be a list of two"},
		{"name: *a\n", "t:1:7: not valid YAML: unknown anchor 'a' referenced"},
		{"name: x\nlist: &a [*a]\n", "t:2:11: *a is a recursive alias"},
		{"name: !!str x\n", "t:1:7: YAML tags are not used here"},
		{"%YAML 1.2\n---\nname: x\n", "t:1:1: not valid YAML: directives are not used here"},
		{"name: x\nmaybe: {<<: 5}\n", "t:2:9: << must be given a mapping, not a number"},
		{"{[a]: b}\n", "t:1:2: a key must be a plain word"},
	}
	for _, tt := range tests {
		t.Run(tt.yaml, func(t *testing.T) {
			var got sample
			_, err := decode(tt.yaml, &got)
			var errs Errors
			if !errors.As(err, &errs) {
				t.Fatalf("error is %v, want Errors", err)
			}
			if diff := cmp.Diff(strings.Split(tt.want, "\n"), strings.Split(errs.Error(), "\n")); diff != "" {
				t.Errorf("errors differ (-want +got):\n%s", diff)
			}
		})
	}
}

// decode reads text into what into points to.
func decode(text string, into any) (*Document, error) {
	doc, err := Read("t", []byte(text))
	if err != nil {
		return nil, err
	}
	return doc, doc.Decode(into)
}

func TestNullIsAbsent(t *testing.T) {
	doc, err := Read("t", []byte("name: x\nmaybe:\nby_name:\n  k:\n"))
	if err != nil {
		t.Fatal(err)
	}
	doc.NullIsAbsent = true
	var got sample
	if err := doc.Decode(&got); err != nil {
		t.Fatal(err)
	}
	if got.Maybe != nil || got.ByName["k"] == nil || got.ByName["k"].Size != 7 {
		t.Errorf("keys without a value: maybe %v, by_name %v", got.Maybe, got.ByName)
	}
}

func TestHostileDocuments(t *testing.T) {
	bomb := "a0: &a0 [x, x, x, x, x, x, x, x]\n"
	for i := range 9 {
		a, b := string(rune('0'+i)), string(rune('1'+i))
		bomb += "a" + b + ": &a" + b + " [*a" + a + ", *a" + a + ", *a" + a + ", *a" + a + ", *a" + a + ", *a" + a + "]\n"
	}
	deepAlias := "a0: &a0 [x]\n"
	for i := range 70 {
		deepAlias += "b" + strings.Repeat("c", i+1) + ": &b" + strings.Repeat("c", i+1) + " [*" +
			map[bool]string{true: "a0", false: "b" + strings.Repeat("c", i)}[i == 0] + "]\n"
	}
	block := ""
	for i := range 80 {
		block += strings.Repeat(" ", i) + "a:\n"
	}
	tests := map[string]struct{ yaml, want string }{
		"flow lists":    {strings.Repeat("[", 1<<17), "nested deeper than 64 levels"},
		"flow mappings": {strings.Repeat("{a: ", 1<<16), "nested deeper than 64 levels"},
		"dashes":        {strings.Repeat("- ", 1<<16), "nested deeper than 64 levels"},
		"questions":     {strings.Repeat("? ", 1<<16), "nested deeper than 64 levels"},
		"tags":          {"a: " + strings.Repeat("!t ", 1<<15), "not valid YAML"},
		"values":        {"[" + strings.Repeat("1,", MaxValues+1) + "]", "more than 400000 lines and commas"},
		"lines":         {strings.Repeat("a: 1\n", 10_001), "more than 20000 parts"},
		"indentation":   {block, "nested deeper than 64 levels"},
		"aliases":       {bomb, "the aliases expand beyond the limit"},
		"alias depth":   {deepAlias, "nested deeper than 64 levels"},
		"size":          {strings.Repeat("#", MaxBytes+1), "more than the limit"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := Read("t", []byte(tt.yaml))
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("error is %.200v, want %q", err, tt.want)
			}
		})
	}
}

func TestDocument(t *testing.T) {
	const text = "name: x\nlist:\n  - name: a\n    size: 1\n"
	var got sample
	doc, err := decode(text, &got)
	if err != nil {
		t.Fatal(err)
	}
	size := Path{"list", 0, "size"}
	if !doc.Has(size) || doc.Has(Path{"list", 1}) || doc.Has(Path{"name", "x"}) {
		t.Error("Has does not tell what the document has")
	}
	if line := doc.Line(Path{"list", 0, "absent", 5}); line != "line 3" {
		t.Errorf("the nearest parent is in %s, want line 3", line)
	}
	doc.Errorf(size, "first")
	doc.Errorf(size, "the same place")
	doc.Errorf(Path{"list", 0}, "above")
	doc.Errorf(size.With("x"), "below")
	doc.Errorf(Path{"name"}, "name")
	if !doc.Failed(Path{"list"}) || doc.Failed(Path{"list", 1}) {
		t.Error("Failed does not tell where errors are")
	}
	const want = "t:1:7: name: name\nt:4:11: list[0] \"a\": size: first"
	if diff := cmp.Diff(want, doc.Err().Error()); diff != "" {
		t.Errorf("errors differ (-want +got):\n%s", diff)
	}
}

func TestTooManyErrors(t *testing.T) {
	text := "name: x\nnumbers:\n" + strings.Repeat("- x\n", MaxErrors+1)
	_, err := decode(text, new(sample))
	var errs Errors
	if !errors.As(err, &errs) || len(errs) != MaxErrors+1 {
		t.Fatalf("%d errors", len(errs))
	}
	if want := "t:1002:3: more errors are left out"; errs[MaxErrors].Error() != want {
		t.Errorf("the last is %q, want %q", errs[MaxErrors], want)
	}
}

func TestDistance(t *testing.T) {
	tests := []struct {
		a, b string
		want int
	}{{"", "", 0}, {"a", "", 1}, {"tcp", "tpc", 1}, {"kitten", "sitting", 3}, {"é", "e", 1}, {strings.Repeat("a", 65), "a", 64}}
	for _, tt := range tests {
		if got := distance(tt.a, tt.b); got != tt.want {
			t.Errorf("distance(%q, %q) = %d, want %d", tt.a, tt.b, got, tt.want)
		}
	}
}
