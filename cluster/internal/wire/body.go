package wire

import (
	"bytes"
	"cmp"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"sync"
)

// Body encodings, stored in the first byte.
const (
	BodyPlain   = 0 // JSON
	BodyDeflate = 1 // JSON in a DEFLATE stream (RFC 1951)
)

// deflateFrom is the size in bytes from which a body is worth deflating. A smaller one fits into a packet anyway.
const deflateFrom = 900

// ErrBody reports an unknown encoding or an oversized body.
var ErrBody = errors.New("a body that is neither plain nor deflated, or too large")

// compressors saves allocating about 1 MB for each body.
var compressors = sync.Pool{New: func() any { //nolint:gochecknoglobals // a pool of buffers
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return w
}}

// Pack encodes a body, and compresses it if it is large enough to benefit.
func Pack(text []byte) ([]byte, error) {
	if len(text) > MaxUnpacked {
		return nil, ErrBody
	}
	if len(text) < deflateFrom {
		return append([]byte{BodyPlain}, text...), nil
	}
	buf := bytes.NewBuffer([]byte{BodyDeflate})
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(buf)
	_, err := w.Write(text)
	if err := cmp.Or(err, w.Close()); err != nil {
		return nil, fmt.Errorf("deflate a body: %w", err)
	}
	if buf.Len() > MaxPacked {
		return nil, ErrBody
	}
	return buf.Bytes(), nil
}

// Unpack decodes a body. It limits the output to guard against decompression bombs.
func Unpack(body []byte) ([]byte, error) {
	switch {
	case len(body) < 1 || len(body) > MaxPacked || body[0] > BodyDeflate:
		return nil, ErrBody
	case body[0] == BodyPlain:
		return body[1:], nil
	}
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(body[1:])), MaxUnpacked+1))
	if err != nil {
		return nil, fmt.Errorf("inflate a body: %w", err)
	}
	if len(text) > MaxUnpacked {
		return nil, ErrBody
	}
	return text, nil
}
