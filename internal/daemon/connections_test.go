package daemon

import (
	"strings"
	"testing"

	"rhid/services"
)

func TestDrainForecastCountsOnlyWhatIsReset(t *testing.T) {
	kept := heldConnections{Count: 20, KeptBy: []string{"a2"}}
	for name, tt := range map[string]struct {
		held          heldConnections
		before, after string
		want          int
	}{
		"within the LAN":               {kept, "a1", "a2", 0},
		"to the other site":            {kept, "a1", "b1", 20},
		"to nobody":                    {kept, "a1", "", 20},
		"the node stays active":        {kept, "a1 b1", "a1 b2", 0},
		"beside a second announcer":    {kept, "a1 b1", "b1 a2", 0},
		"to the remaining announcer":   {kept, "a1 a2", "a2", 0},
		"kept from an earlier move":    {kept, "a2", "b1", 20},
		"some are bound to their link": {heldConnections{Count: 20, BoundToLink: 5, KeptBy: []string{"a2"}}, "a1", "a2", 5},
		"the successor has no tunnel":  {heldConnections{Count: 20}, "a1", "a2", 20},
		"the node has no connection":   {heldConnections{}, "a1", "b1", 0},
	} {
		effect := services.Effect{Before: strings.Fields(tt.before), After: strings.Fields(tt.after)}
		tt.held.noteResets(&effect, "a1")
		if got := effect.ResetByDrain["a1"]; got != tt.want {
			t.Errorf("%s: %d resets, want %d", name, got, tt.want)
		}
	}
}
