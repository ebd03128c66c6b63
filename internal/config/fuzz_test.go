package config

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzParse checks that no input makes the parser panic, that every error has a position, and that an
// accepted configuration can be shown and read again.
func FuzzParse(f *testing.F) {
	f.Add([]byte(right))
	f.Add([]byte(awkward))
	f.Add([]byte(shared + "templates: {t: {name: \"s${n}\", vips: [\"10.255.0.${n}/32\"], check: {type: exec, command: " +
		"[\"$${x}${uplink}\"]}}}\n" +
		"defaults: {priority: \"${p}\", vars: {p: 1}}\nservices: [{template: t, vars: {n: 1}}, {template: t, vars: {n: 2, p: 3}}]\n"))
	for _, tt := range wrong[:20] {
		text := right
		for _, e := range tt.edits {
			text += e.new
		}
		f.Add([]byte(text))
	}
	for _, s := range []string{
		"", "a", "- - -", "? a\n: b", "&a [*a]", "a: &a {<<: *a}", "<<: {nodes: []}", "sites: [{vars: {}, vars: {}}]", "%YAML 1.2\n---\n",
		"{a: [}", "|\n a", "\"\\u0000\"",
		"nodes: [{name: a, address: \"::\"}]", "checks: {a: {type: exec, command: [\"\\x01\"]}}",
	} {
		f.Add([]byte(s))
	}
	f.Add([]byte("bgp：\n\u00a0asn: 1.10 # \xb1\xb1\nallow: [10.0.0.0/255.0.0.0]\n"))
	f.Add([]byte("allow：[a，“b”】\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		cfg, err := Parse("f", data, nil)
		if err != nil {
			checkErrors(t, data, err)
			return
		}
		shown, err := Show(cfg)
		if err != nil {
			t.Fatalf("cannot be shown: %v\n%s", err, forLoading().render(cfg))
		}
		if _, err := Parse("shown", shown, nil); err != nil {
			t.Fatal(err)
		}
		again, err := Parse("shown with secrets", forLoading().render(cfg), nil)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(cfg, again, comparer()); diff != "" {
			t.Fatalf("shown as another configuration:\n%s\n%s", diff, shown)
		}
	})
}

func checkErrors(t *testing.T, data []byte, err error) {
	t.Helper()
	var errs Errors
	if !errors.As(err, &errs) || len(errs) == 0 {
		t.Fatalf("error is %v, want Errors", err)
	}
	for _, e := range errs {
		if e.Line < 1 || e.Column < 1 || e.Msg == "" || e.Line > len(data)+1 {
			t.Fatalf("error without a place: %+v", e)
		}
	}
}
