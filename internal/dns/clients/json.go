package clients

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
)

// encodedMap packs the ranges into bytes, which decode much faster than arrays of numbers.
type encodedMap struct {
	Prefixes  int        `json:"prefixes"`
	Locations []Location `json:"locations"`
	IPv4      []byte     `json:"ipv4"`
	IPv6      []byte     `json:"ipv6"`
}

const encodedRangeSize = 8 + 2 // start and location index, big-endian

// MarshalJSON encodes the map for the DNS process. Maps that give every address the same location have the same
// JSON, whatever the order, layout and number of their files.
func (m *Map) MarshalJSON() ([]byte, error) {
	return json.Marshal(encodedMap{Prefixes: m.networks(), Locations: m.locations, IPv4: m.ipv4.encode(), IPv6: m.ipv6.encode()})
}

// UnmarshalJSON decodes and validates the output of MarshalJSON.
func (m *Map) UnmarshalJSON(data []byte) error {
	var e encodedMap
	if err := json.Unmarshal(data, &e); err != nil {
		return fmt.Errorf("decoding the client map: %w", err)
	}
	ipv4, valid4 := decodeRanges(e.IPv4, len(e.Locations), 32)
	ipv6, valid6 := decodeRanges(e.IPv6, len(e.Locations), maxBitsIPv6)
	if e.Prefixes != 0 && (!valid4 || !valid6) {
		return errors.New("decoding the client map: invalid address ranges")
	}
	*m = Map{ipv4: ipv4, ipv6: ipv6, locations: e.Locations, prefixes: e.Prefixes}
	return nil
}

func (r *ranges) encode() []byte {
	data := make([]byte, 0, len(r.starts)*encodedRangeSize)
	for i, start := range r.starts {
		data = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(data, start), r.locations[i])
	}
	return data
}

func decodeRanges(data []byte, locations, keyBits int) (r ranges, valid bool) {
	count := len(data) / encodedRangeSize
	r = ranges{make([]uint64, count), make([]uint16, count)}
	for i := range count {
		r.starts[i] = binary.BigEndian.Uint64(data)
		r.locations[i] = binary.BigEndian.Uint16(data[8:])
		ascending := i == 0 || r.starts[i] > r.starts[i-1]
		if !ascending || r.starts[i]<<keyBits != 0 || int(r.locations[i]) >= locations {
			return ranges{}, false
		}
		data = data[encodedRangeSize:]
	}
	return r, count > 0 && len(data) == 0 && r.starts[0] == 0
}
