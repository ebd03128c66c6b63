// Package duration parses the durations of the configuration and the command line.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"time"
)

const hoursPerDay = 24

// withDays captures the sign, the days and the smaller units.
var withDays = regexp.MustCompile(`^([-+]?)([0-9.]+)d([0-9.].*)?$`)

// Parse is time.ParseDuration with a leading unit d of 24 hours, as in 1d or 2d12h.
func Parse(text string) (time.Duration, error) {
	standard := text
	if m := withDays.FindStringSubmatch(text); m != nil {
		if hours, err := time.ParseDuration(m[2] + "h"); err == nil && hours <= math.MaxInt64/hoursPerDay {
			standard = m[1] + (hours * hoursPerDay).String() + m[3]
		}
	}
	d, err := time.ParseDuration(standard)
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration; write it like 500ms, 2s, 1m30s or 1d", text)
	}
	return d, nil
}
