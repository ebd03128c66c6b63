package checks

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Quorum is how many members must be up: N, or a percentage of all if Percent is not 0. It is written 2 or
// "50%".
type Quorum struct {
	N       int
	Percent int // 1 to 100
}

// Need returns how many of total must be up. A percentage is rounded up, and the result is at least 1.
func (q Quorum) Need(total int) int {
	n := q.N
	if q.Percent > 0 {
		n = (total*q.Percent + 99) / 100
	}
	return max(n, 1)
}

// Percent is a share, written 99.5%.
type Percent float64

// Dependency classifies what a check depends on.
type Dependency uint8

// The kinds of dependency.
const (
	DependsAuto   Dependency = iota // unspecified: inferred from whether other nodes fail too
	DependsLocal                    // a resource of this node only
	DependsShared                   // a resource that all nodes use
)

func dependencies() []string { return []string{"auto", "local", "shared"} }

// UnmarshalText parses "auto", "local" or "shared".
func (d *Dependency) UnmarshalText(text []byte) error {
	i := slices.Index(dependencies(), string(text))
	if i < 0 {
		return fmt.Errorf("%q is not one of %s", text, strings.Join(dependencies(), ", "))
	}
	*d = Dependency(i)
	return nil
}

// MarshalText is the inverse of UnmarshalText.
func (d Dependency) MarshalText() ([]byte, error) { return []byte(dependencies()[d]), nil }

// UnmarshalText reads a number of servers ("2") or a share of them ("50%").
func (q *Quorum) UnmarshalText(text []byte) error {
	number, isPercent := strings.CutSuffix(string(text), "%")
	n, err := strconv.Atoi(number)
	switch {
	case err != nil:
		return fmt.Errorf("%q is neither a number nor a percentage like 50%%", text)
	case isPercent && (n < 1 || n > 100):
		return fmt.Errorf("%s must be between 1%% and 100%%", text)
	case n < 1:
		return errors.New("must be at least 1")
	case isPercent:
		*q = Quorum{Percent: n}
	default:
		*q = Quorum{N: n}
	}
	return nil
}

// UnmarshalText reads a percentage, as in 90% or 99.5%.
func (p *Percent) UnmarshalText(text []byte) error {
	number, isPercent := strings.CutSuffix(string(text), "%")
	f, err := strconv.ParseFloat(number, 64)
	if err != nil || !isPercent || !(f > 0 && f <= 100) {
		return fmt.Errorf("%q is not a percentage above 0%% and up to 100%%; write it like 90%% or 99.5%%", text)
	}
	*p = Percent(f)
	return nil
}

// MarshalText is the inverse of UnmarshalText.
func (p Percent) MarshalText() ([]byte, error) {
	return []byte(strconv.FormatFloat(float64(p), 'f', -1, 64) + "%"), nil
}

// MarshalText is the inverse of UnmarshalText.
func (q Quorum) MarshalText() ([]byte, error) { return []byte(q.String()), nil }

// String returns the quorum as it is written.
func (q Quorum) String() string {
	if q.Percent > 0 {
		return strconv.Itoa(q.Percent) + "%"
	}
	return strconv.Itoa(q.N)
}

// classes are the upper bounds of the buckets of Durations. A last bucket is unbounded.
var classes = [...]time.Duration{
	time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond, 500 * time.Millisecond,
	2 * time.Second, 10 * time.Second,
}

// Durations is a histogram of durations.
type Durations struct {
	counts [len(classes) + 1]uint64
	sum    time.Duration
}

// Add records one duration.
func (d *Durations) Add(t time.Duration) {
	i, _ := slices.BinarySearch(classes[:], t)
	d.counts[i]++
	d.sum += t
}

// Merge adds the observations of o.
func (d *Durations) Merge(o Durations) {
	for i, n := range o.counts {
		d.counts[i] += n
	}
	d.sum += o.sum
}

// Histogram returns the count, the sum in seconds, and the cumulative count for each upper bound.
func (d *Durations) Histogram() (n uint64, sum float64, upTo map[float64]uint64) {
	upTo = make(map[float64]uint64, len(classes))
	for i, c := range classes {
		n += d.counts[i]
		upTo[c.Seconds()] = n
	}
	return n + d.counts[len(classes)], d.sum.Seconds(), upTo
}

// Millis is a duration that JSON encodes as milliseconds. Its keys end in _ms.
type Millis time.Duration

// String formats m like a time.Duration.
func (m Millis) String() string { return time.Duration(m).String() }

// Rounded formats m for display, rounded to ten microseconds.
func (m Millis) Rounded() string { return time.Duration(m).Round(10 * time.Microsecond).String() }

// MarshalJSON writes 0.25 for 250 microseconds.
func (m Millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(m)/float64(time.Millisecond), 'f', -1, 64), nil
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (m *Millis) UnmarshalJSON(b []byte) error {
	f, err := strconv.ParseFloat(string(b), 64)
	if err != nil {
		return fmt.Errorf("%s is not a number of milliseconds", b)
	}
	*m = Millis(f*float64(time.Millisecond) + 0.5)
	return nil
}
