package controlhttp

import (
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
)

// intentRequest is the body of POST /v1/intents.
type intentRequest struct {
	control.Intent
	ForNanos time.Duration `json:"for,omitempty"` // deprecated alias of for_ms
}

func (r intentRequest) resolveAlias() (control.Intent, error) {
	if r.ForNanos == 0 {
		return r.Intent, nil
	}
	if r.For != 0 && r.For != checks.Millis(r.ForNanos) {
		return control.Intent{}, &badRequest{"for (nanoseconds, deprecated) and for_ms give different durations; send only for_ms"}
	}
	r.For = checks.Millis(r.ForNanos)
	return r.Intent, nil
}
