package config

import "testing"

func TestNodeForHost(t *testing.T) {
	cfg := &Config{Nodes: []Node{{Name: "lb-1"}, {Name: "lb-1.dr"}, {Name: "lb-2.east"}, {Name: "lb-2.west"}, {Name: "lb-3.east"}}}
	for host, want := range map[string]string{
		"lb-1": "lb-1", "lb-1.bank.example": "lb-1", "LB-1.": "lb-1", "lb-1.dr": "lb-1.dr", "lb-3": "lb-3.east",
		"lb-2": "", "lb-3.west": "", "lb-10.bank.example": "", "": "",
	} {
		if got, ok := cfg.NodeForHost(host); got != want || ok != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", host, got, ok, want)
		}
	}
}

func TestQualifiedHostNameSelectsTheNodesVariables(t *testing.T) {
	text := apply(t, []edit{{"lb-1", "lb-1, vars: {g: one}"}, {"lb-2", "lb-2, vars: {g: two}"}, {"", "control: {group: '${g}'}\n"}})
	cfg, err := currentDefaults.parse("rhid.yaml", []byte(text), "lb-2.bank.example", nil, nil)
	if err != nil || cfg.Control.Group != "two" {
		t.Errorf("got %v, %v", cfg, err)
	}
}
