package report

import (
	"errors"
	"testing"

	"rhid/internal/api/control"
)

func TestFindName(t *testing.T) {
	names := []control.DNSName{{Name: "ebank.a.example"}, {Name: "ebank.b.example"}, {Name: "pay.a.example"}, {Name: "pay2.a.example"}}
	for _, tt := range []struct {
		text, want string
		err        error
	}{
		{"pay", "pay.a.example", nil},
		{"ebank.b", "ebank.b.example", nil},
		{"EBank.A.example.", "ebank.a.example", nil},
		{"ebank", "", control.ErrRefused},
		{"pa", "", control.ErrNotFound},
	} {
		if got, err := findName(names, tt.text); got.Name != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: got %q, %v; want %q, %v", tt.text, got.Name, err, tt.want, tt.err)
		}
	}
}
