package prose

import "testing"

func TestList(t *testing.T) {
	for want, items := range map[string][]int{"": nil, "1": {1}, "1, 2": {1, 2}, "1, 2 and 1 more": {1, 2, 3}} {
		if got := List(items, 2); got != want {
			t.Errorf("List(%v, 2) = %q, want %q", items, got, want)
		}
	}
}

func TestJoinSkipsEmptyPartsAndKeepsItsInput(t *testing.T) {
	parts := []string{"", "a", "", "b"}
	if got := Join("; ", parts...); got != "a; b" || parts[1] != "a" {
		t.Errorf("got %q, and the parts are now %q", got, parts)
	}
}
