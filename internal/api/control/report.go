package control

import "time"

// Report counts an application's successes and failures with a service.
type Report struct {
	Service   string  `json:"service"`
	OK        uint64  `json:"ok,omitempty"`
	Fail      uint64  `json:"fail,omitempty"`
	LatencyMS float64 `json:"latency_ms,omitempty"` // mean of the successes, if known
	Detail    string  `json:"detail,omitempty"`     // one line that describes the failures
}

// Latency is LatencyMS as a duration.
func (r *Report) Latency() time.Duration {
	return time.Duration(r.LatencyMS * float64(time.Millisecond))
}
