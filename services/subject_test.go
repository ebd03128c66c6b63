package services

import "testing"

func TestParseSubject(t *testing.T) {
	for text, want := range map[string]Subject{
		"cluster":        {Kind: SubjectCluster},
		"node:a1":        {Kind: SubjectNode, Name: "a1"},
		"node:a@b":       {Kind: SubjectNode, Name: "a@b"},
		"site:a":         {Kind: SubjectSite, Name: "a"},
		"service:atm":    {Kind: SubjectService, Name: "atm"},
		"service:atm@":   {Kind: SubjectService, Name: "atm", OnNode: true},
		"service:v6-::1": {Kind: SubjectService, Name: "v6-::1"},
		"group:pay@a1":   {Kind: SubjectGroup, Name: "pay", OnNode: true, Node: "a1"},
	} {
		if got := ParseSubject(text); got != want || got.String() != text {
			t.Errorf("%s: %#v, want %#v", text, got, want)
		}
	}
}

func TestParseTarget(t *testing.T) {
	for text, want := range map[string]string{"a1": "node:a1", "site:a": "site:a", "site": "node:site"} {
		if got := ParseTarget(text).String(); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func FuzzParseSubject(f *testing.F) {
	for _, seed := range []string{"cluster", "node:", "service:@", "group:a@b@c", ":"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if s := ParseSubject(text); ParseSubject(s.String()) != s {
			t.Errorf("%q parses to %#v, whose text parses to something else", text, s)
		}
	})
}
