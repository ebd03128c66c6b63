// Package textfile reads text as editors and shells save it: in UTF-8 with or
// without a byte order mark (BOM), or in UTF-16. Errors never quote the content.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// Read returns the content of a file as Decode converts it.
func Read(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}

// Decode converts UTF-16 to UTF-8 and removes a leading BOM. Other data is
// returned unchanged, since a password may be in any 8-bit encoding.
func Decode(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00\xfe\xff")) {
		return nil, errors.New("the file is UTF-32; save it as UTF-8")
	}
	if order, ok := detectUTF16(data); ok {
		utf16 := unicode.UTF16(order, unicode.IgnoreBOM)
		text, decodeErr := utf16.NewDecoder().Bytes(data)
		// The decoder replaces damaged characters silently; a round trip reveals them.
		again, encodeErr := utf16.NewEncoder().Bytes(text)
		if decodeErr != nil || encodeErr != nil || !bytes.Equal(again, data) {
			return nil, errors.New("the file starts as UTF-16 but is truncated or mixes encodings; save it as UTF-8")
		}
		data = text
	}
	return bytes.TrimLeft(data, "\ufeff"), nil
}

// detectUTF16 recognises a BOM, or two ASCII characters padded with zero bytes.
func detectUTF16(data []byte) (order unicode.Endianness, ok bool) {
	isASCII := func(high, low int) bool { return data[high] == 0 && data[low] != 0 && data[low] < utf8.RuneSelf }
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")), len(data) >= 4 && isASCII(1, 0) && isASCII(3, 2):
		return unicode.LittleEndian, true
	case bytes.HasPrefix(data, []byte("\xfe\xff")), len(data) >= 4 && isASCII(0, 1) && isASCII(2, 3):
		return unicode.BigEndian, true
	}
	return order, false
}
