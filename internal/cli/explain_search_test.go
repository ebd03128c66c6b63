package cli

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestNextAttemptText(t *testing.T) {
	now := time.Unix(1e9, 0)
	failed := control.Attempt{Node: "a1", State: control.AttemptFailed}
	step := func(node, next string, in time.Duration) control.Attempt {
		return control.Attempt{Node: node, Next: next, NextAt: now.Add(in)}
	}
	dark := control.Paths{{State: control.PathUnreachable}}
	for want, service := range map[string]control.Service{
		"b1 announces a backup route in 2s, unless the service recovers": {
			Search: []control.Attempt{step("a1", "retry", time.Minute), step("b1", "backup", 2*time.Second)},
		},
		"b1 future-step in 0s, unless the service recovers":    {Search: []control.Attempt{step("b1", "future-step", -time.Second)}},
		"a2 gives up its attempt once the routes have settled": {Search: []control.Attempt{failed, {Node: "a2", Next: "step-down"}}},
		"the probes will show whether the last attempt works":  {Search: []control.Attempt{failed}},
		"rhid tries no further node; after the repair, run rhid failback": {
			Search: []control.Attempt{failed}, Paths: dark,
		},
		"a node that has stepped down is not tried again while the service works; after the repair, run rhid failback": {
			Search: []control.Attempt{{Node: "a1", State: control.AttemptSteppedDown}},
		},
	} {
		if got := nextAttemptText(&service, now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTriedPlacesAreShown(t *testing.T) {
	now := time.Unix(1e9, 0)
	place := func(node string, ago time.Duration) control.TriedPlace {
		since := now.Add(-ago)
		return control.TriedPlace{Node: node, Site: "a", Sign: control.SignBriefLosses, Since: since, Until: since.Add(10 * time.Minute)}
	}
	service := control.Service{Tried: []control.TriedPlace{place("a1", 2*time.Minute), place("a2", time.Minute)}}
	var out strings.Builder
	sayTriedPlaces(page{Writer: &out}, &service, now)
	printTriedPlaces(page{Writer: &out}, &service, now)
	want := `Tried: a1 (brief losses recur), a2 (brief losses recur). rhid forgets that within 9m00s, or when you run rhid failback.
TRIED  SITE  SIGN                SINCE      FORGOTTEN
a1     a     brief losses recur  2m00s ago  in 8m00s
a2     a     brief losses recur  1m00s ago  in 9m00s

`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

func TestAttemptText(t *testing.T) {
	for want, attempt := range map[string]control.Attempt{
		"not tried":                   {State: control.AttemptUntried},
		"announces as a backup":       {State: control.AttemptTrying, Backup: true},
		"failed":                      {State: control.AttemptFailed},
		"failed as a backup, round 3": {State: control.AttemptFailed, Backup: true, Round: 2},
	} {
		if got := attemptText(&attempt); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
