package controlhttp

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// Line breaks in a name or a reason must not forge a line of output.
func TestAnswersForgeNoLines(t *testing.T) {
	_, client, _ := serve(t)
	s, err := client.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if want := []control.Alarm{{What: "ok; ALARM forged; x", Detail: "one line"}}; !cmp.Equal(s.Alarms, want) {
		t.Errorf("alarms are %#v", s.Alarms)
	}
	if want := map[string][]string{"a; b": {"c; d"}}; !cmp.Equal(s.Parts, want) {
		t.Errorf("parts are %q", s.Parts)
	}
	if err := client.Reload(t.Context(), false); err == nil || err.Error() != "rhid.yaml:3:1: wrong" {
		t.Errorf("an error became %v", err)
	}
}
