package textfile

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

func TestDecode(t *testing.T) {
	for _, tt := range []struct{ name, data, want, wantErr string }{
		{"UTF-8", "密码\n", "密码\n", ""},
		{"8-bit bytes stay", "\xef\xc3\xdc", "\xef\xc3\xdc", ""},
		{"BOM", "\ufeffpw", "pw", ""},
		{"8-bit bytes stay after a BOM", "\ufeff\xb1\xb1", "\xb1\xb1", ""},
		{"UTF-16LE", "\xff\xfep\x00\xc6\x5b", "p密", ""},
		{"UTF-16BE", "\xfe\xff\x00p\x5b\xc6", "p密", ""},
		{"UTF-16LE without BOM", "p\x00w\x00", "", "without a byte order mark"},
		{"UTF-16BE without BOM", "\x00p\x00w", "", "without a byte order mark"},
		{"appended newline", "\xff\xfep\x00\n", "", "mixes encodings"},
		{"lone surrogate", "\xff\xfe\x00\xd8p\x00", "", "mixes encodings"},
		{"UTF-32", "\xff\xfe\x00\x00p\x00\x00\x00", "", "UTF-32"},
	} {
		got, err := Decode([]byte(tt.data))
		if string(got) != tt.want || (err != nil) != (tt.wantErr != "") || (err != nil && !strings.Contains(err.Error(), tt.wantErr)) {
			t.Errorf("%s: got %q, %v; want %q, %s", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}

func TestRequireUTF8(t *testing.T) {
	for text, line := range map[string]int{"北京\n\ufffd": 0, "\xb1\xb1\xbe\xa9": 1, "a\r\nZ\xfcrich": 2, "北京\n\ncaf\xe9": 3} {
		got := 0
		if e, ok := errors.AsType[*EncodingError](RequireUTF8([]byte(text))); ok {
			got = e.Line
		}
		if got != line {
			t.Errorf("%q: got line %d, want %d", text, got, line)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("密码\r\n")
	f.Add("\xff\xfe\x00\xd8")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := Decode([]byte(text)); err == nil && strings.HasPrefix(string(got), "\ufeff") {
			t.Errorf("the BOM remains in %q", got)
		}
		encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("x" + text)
		if err != nil || !utf8.ValidString(text) || strings.ContainsAny(text, "\x00"+replacement) {
			return
		}
		if got, err := Decode([]byte(encoded)); string(got) != "x"+text {
			t.Errorf("round trip of %q: %q, %v", text, got, err)
		}
	})
}
