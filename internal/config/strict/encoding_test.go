package strict

import (
	"fmt"
	"testing"
	"unicode/utf8"

	"rhid/internal/sys/textfile"
)

// foreignTexts are words in other encodings. Some have a second byte that is ASCII, or bytes that form a line break in UTF-8.
func foreignTexts() map[string]string {
	return map[string]string{
		"GBK": "\xb1\xb1\xbe\xa9", "GBK with a brace": "\x81\x7d", "GBK with line breaks": "\xb1\xb1\xc2\x85a: b\xe2\x80\xa8\x41",
		"Shift-JIS with a backslash": "\x95\x5c", "Windows-1252": "Z\xfcrich", "Windows-1251": "\xcc\xee\xf1\xea\xe2\xe0",
	}
}

func TestForeignBytesAreHarmlessInComments(t *testing.T) {
	for name, foreign := range foreignTexts() {
		for _, form := range []string{
			"# %s\nbody: 正常\n", "\ufeff#%s\r\nbody: 正常\r\n", "body: 正常 # %s", "body: \"正常\" # \"%s\n", "body: |- # %s\n  正常\n",
			"{ # %s\n body: 正常}\n", "body: 正常\n---\n# %s\n",
		} {
			text := fmt.Appendf(nil, form, foreign)
			doc, err := Read("t", text)
			if err != nil || len(doc.Root.Fields) != 1 || doc.Root.Get("body").Text != "正常" || IsMisencoded(text) {
				t.Errorf("%s in %q: got %+v, %v", name, form, doc.Root, err)
			}
		}
	}
}

func TestForeignBytesElsewhereNameTheirLine(t *testing.T) {
	for name, foreign := range foreignTexts() {
		for form, line := range map[string]int{
			"# %s\nbody: %[1]s\n": 2, "a: b\rbody: %s\r": 2, "%s: b\n": 1, "body: a#%s\n": 1, "body: \"a # %s\"\n": 1, "body: 'a # %s'\n": 1,
			"body: | # %s\n  a\n  # %[1]s\n": 3, "body: 'a\n  # %s\n  b'\n": 2, "a: b\nbody%s c\nd: e\n": 2,
		} {
			_, err := Read("t", fmt.Appendf(nil, form, foreign))
			if want := fmt.Sprintf("t:%d:1: %s", line, textfile.NotUTF8); err == nil || err.Error() != want {
				t.Errorf("%s in %q: got %v, want %s", name, form, err, want)
			}
		}
	}
}

func FuzzMaskForeignBytes(f *testing.F) {
	f.Add([]byte("a: | # \xb1\n  \xfc"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if masked, line := maskForeignBytes(text); !utf8.Valid(masked) || line < 0 || (line > 0 && utf8.Valid(text)) {
			t.Errorf("got %q and line %d", masked, line)
		}
	})
}
