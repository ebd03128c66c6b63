package journal

import (
	"testing"

	"rhid/internal/api/control"
)

func TestExplain(t *testing.T) {
	const sign = "a1 stopped responding"
	for want, p := range map[string]Period{
		sign:                         {Cause: sign},
		"site a was lost or cut off": {Cause: sign, Blame: control.Blame{Cause: control.OutageOfSite, Site: "a"}},
		"the proxy on a1 failed":     {Blame: control.Blame{Cause: control.OutageOfProxy, Node: "a1"}},
		"the servers of site a failed: 0 of 2 are up": {
			Cause: "0 of 2 are up", Blame: control.Blame{Cause: control.OutageOfServers, Node: "a1", Site: "a"},
		},
	} {
		if got := p.Explain(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
