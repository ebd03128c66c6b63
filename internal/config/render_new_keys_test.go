package config

import "testing"

// The last release refuses a key that it does not know, and must load the text while a cluster is upgraded.
func TestNewKeyIsWrittenOnlyIfUsed(t *testing.T) {
	type section struct {
		Old int `yaml:"old" default:"3"`
		New int `yaml:"new" default:"3" since:"0.12"`
	}
	for value, want := range map[int]string{3: "old: 3\n", 4: "old: 4\nnew: 4\n"} {
		if got := string(forLoading().render(&section{Old: value, New: value})); got != want {
			t.Errorf("with %d the text is %q, want %q", value, got, want)
		}
	}
}
