package capture

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"
)

func sackOption(left, right uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32([]byte{1, 1, 5, 10}, left), right)
}

func TestDuplicateSACK(t *testing.T) {
	const ack = 110
	timestamps := []byte{1, 1, 8, 10, 5, 10, 0, 0, 0, 1, 0, 0}
	duplicate := sackOption(100, ack)
	for name, tt := range map[string]struct {
		options []byte
		want    bool
	}{
		"no options":           {nil, false},
		"only timestamps":      {timestamps, false},
		"duplicate":            {duplicate, true},
		"after the timestamps": {slices.Concat(timestamps, duplicate), true},
		"sequence wraps":       {sackOption(math.MaxUint32, ack), true},
		"data beyond a gap":    {sackOption(120, 130), false},
		"truncated":            {duplicate[:7], false},
		"no block":             {[]byte{5, 2}, false},
		"after the end":        {slices.Concat([]byte{0, 2}, duplicate), false},
		"length of zero":       {slices.Concat([]byte{8, 0}, duplicate), false},
	} {
		if got := hasDuplicateSACK(tt.options, ack); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func FuzzDuplicateSACK(f *testing.F) {
	f.Add(sackOption(100, 110), uint32(110))
	f.Fuzz(func(t *testing.T, options []byte, ack uint32) {
		padded := slices.Concat([]byte{1}, options)
		if hasDuplicateSACK(padded, ack) != hasDuplicateSACK(options, ack) {
			t.Errorf("padding changes the result for %x", options)
		}
	})
}
