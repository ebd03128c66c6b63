package keyring

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// Op is a step of a key rotation. Only Add carries the key; the others identify it by its SHA-256.
type Op uint8

// The steps. Their numbers are part of the wire format.
const (
	Add           Op = 1 // accept the key for decryption
	Use           Op = 2 // encrypt with the key
	Remove        Op = 3
	KeepOnly      Op = 4 // remove all other keys
	CheckWritable Op = 5 // only check that the keyring can be saved
	CheckPresent  Op = 6 // only check that the key is installed
)

func (o Op) String() string {
	names := []string{"", "add", "use", "remove", "keep only", "make ready for", "find"}
	if int(o) < len(names) {
		return names[o]
	}
	return fmt.Sprintf("change %d", uint8(o))
}

// Argument returns what the step sends: the key for Add, otherwise its SHA-256.
func (o Op) Argument(key []byte) []byte {
	if o == Add {
		return key
	}
	sum := sha256.Sum256(key)
	return sum[:]
}

// Apply returns the keys after the step; name is the result of Argument.
func (o Op) Apply(ring [][]byte, name []byte) ([][]byte, error) {
	at := slices.IndexFunc(ring, func(k []byte) bool { return bytes.Equal(o.Argument(k), name) })
	switch {
	case o == CheckWritable, o == Add && at >= 0, o == Remove && at < 0:
		return ring, nil
	case o == Add && len(ring) >= MaxKeys:
		return nil, fmt.Errorf("%d keys are there already", len(ring))
	case o == Add:
		return append(slices.Clone(ring), name), nil
	case at < 0:
		return nil, errors.New("it was not given this key: rhid keys add, on that host")
	}
	key := ring[at]
	others := slices.Delete(slices.Clone(ring), at, at+1)
	switch {
	case o == CheckPresent:
		return ring, nil
	case o == Use:
		return append([][]byte{key}, others...), nil
	case o == Remove && at > 0:
		return others, nil
	case o == KeepOnly && at == 0:
		return ring[:1], nil
	default:
		return nil, fmt.Errorf("it is not the time to %s this key", o)
	}
}
