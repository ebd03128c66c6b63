// Package wire encodes the fields of gossip messages and compresses their bodies, within size limits.
package wire

import (
	"encoding/binary"
	"errors"
	"time"
)

// Codec either appends fields to Buf or consumes them, so that one function describes both directions.
type Codec struct {
	Buf      []byte // the output so far, or the remaining input
	Decoding bool
	Err      error
}

var errShort = errors.New("truncated, or a length is out of bounds")

// Fail marks the input as malformed and discards the rest.
func (w *Codec) Fail() {
	w.Buf = nil
	w.Err = errShort
}

// Byte encodes or decodes one byte.
func Byte[T ~uint8](w *Codec, v *T) {
	switch {
	case !w.Decoding:
		w.Buf = append(w.Buf, byte(*v))
	case len(w.Buf) == 0:
		w.Fail()
	default:
		*v = T(w.Buf[0])
		w.Buf = w.Buf[1:]
	}
}

// Uvarint encodes or decodes an unsigned varint.
func (w *Codec) Uvarint(v *uint64) {
	if !w.Decoding {
		w.Buf = binary.AppendUvarint(w.Buf, *v)
		return
	}
	if value, n := binary.Uvarint(w.Buf); n > 0 {
		*v = value
		w.Buf = w.Buf[n:]
	} else {
		w.Fail()
	}
}

// Time encodes or decodes Unix milliseconds.
func (w *Codec) Time(t *time.Time) {
	ms := uint64(t.UnixMilli())
	w.Uvarint(&ms)
	*t = time.UnixMilli(int64(ms))
}

// String encodes or decodes a length-prefixed string. Decoding copies it, so that a small name does not keep a large
// message in memory.
func String[T ~string | ~[]byte](w *Codec, v *T, limit int) {
	if !w.Decoding {
		w.Buf = AppendString(w.Buf, *v)
		return
	}
	var n uint64
	w.Uvarint(&n)
	if n > uint64(limit) || n > uint64(len(w.Buf)) {
		w.Fail()
		return
	}
	*v = T(string(w.Buf[:n]))
	w.Buf = w.Buf[n:]
}

// AppendString appends a length-prefixed string.
func AppendString[T ~string | ~[]byte](b []byte, v T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(v))), v...)
}

// List encodes or decodes a list. It rejects a count that the remaining input cannot hold.
func List[T any](w *Codec, items *[]T, fields func(*T, *Codec)) {
	n := uint64(len(*items))
	w.Uvarint(&n)
	if w.Decoding {
		if n > MaxListItems || n > uint64(len(w.Buf)/minRecordBytes+1) {
			w.Fail()
			return
		}
		*items = make([]T, n)
	}
	for i := range *items {
		fields(&(*items)[i], w)
	}
}
