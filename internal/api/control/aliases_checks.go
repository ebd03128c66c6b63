package control

import (
	"time"

	"rhid/checks"
)

// The deprecated JSON names of checks and links; see WithAliases. Durations are in nanoseconds.

type aliasedCheckStatus struct {
	checks.Status
	Interval time.Duration  `json:"interval"`
	Last     aliasedResult  `json:"last"`
	Link     *aliasedWindow `json:"link,omitempty"`
}

func aliasCheckStatus(s checks.Status) aliasedCheckStatus {
	return aliasedCheckStatus{s, time.Duration(s.Interval), aliasResult(s.Last), aliasWindow(s.Link)}
}

type aliasedCheckState struct {
	aliasedCheckStatus
	Services []string        `json:"services"`
	Recent   []aliasedResult `json:"recent"`
}

func aliasCheckState(s CheckState) aliasedCheckState {
	return aliasedCheckState{aliasCheckStatus(s.Status), s.Services, mapSlice(s.Recent, aliasResult)}
}

type aliasedCheckTest struct {
	CheckTest
	Timeout time.Duration `json:"timeout"`
	Result  aliasedResult `json:"result"`
}

func aliasCheckTest(t CheckTest) aliasedCheckTest {
	return aliasedCheckTest{t, time.Duration(t.Timeout), aliasResult(t.Result)}
}

type aliasedResult struct {
	checks.Result
	OK          bool          `json:"OK"`
	Degraded    bool          `json:"Degraded"`
	Cause       checks.Cause  `json:"Cause"`
	Detail      string        `json:"Detail"`
	Start       time.Time     `json:"Start"`
	Took        time.Duration `json:"Took"`
	Counts      *legacyCounts `json:"Counts,omitempty"`
	Maintenance bool          `json:"Maintenance,omitempty"`
}

type legacyCounts struct {
	OK, Fail uint64
	Latency  time.Duration
	Detail   string
}

func aliasResult(r checks.Result) aliasedResult {
	out := aliasedResult{
		Result: r, OK: r.OK, Degraded: r.Degraded, Cause: r.Cause, Detail: r.Detail,
		Start: r.Start, Took: time.Duration(r.Took), Maintenance: r.Maintenance,
	}
	if c := r.Counts; c != nil {
		out.Counts = &legacyCounts{OK: c.OK, Fail: c.Fail, Latency: time.Duration(c.Latency), Detail: c.Detail}
	}
	return out
}

type aliasedLink struct {
	Link
	Probes []aliasedLinkProbe `json:"probes"`
}

type aliasedLinkProbe struct {
	LinkProbe
	Window *aliasedWindow `json:"window,omitempty"`
}

func aliasLink(l Link) aliasedLink {
	return aliasedLink{l, mapSlice(l.Probes, func(p LinkProbe) aliasedLinkProbe {
		return aliasedLinkProbe{p, aliasWindow(p.Window)}
	})}
}

type aliasedWindow struct {
	checks.LinkStatus
	MedianDelay time.Duration `json:"median_delay"`
	MaxDelay    time.Duration `json:"max_delay,omitempty"`
}

func aliasWindow(w *checks.LinkStatus) *aliasedWindow {
	if w == nil {
		return nil
	}
	return &aliasedWindow{*w, time.Duration(w.Delay), time.Duration(w.MaxDelay)}
}
