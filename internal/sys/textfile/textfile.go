// Package textfile reads text as editors and shells save it: in UTF-8 with or
// without a byte order mark (BOM), or in UTF-16 with one. It guesses no other encoding. Errors never quote the content.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// EncodingError says where and why a file's bytes are not text.
type EncodingError struct {
	Line  int
	Cause string // with the correction
}

func (e *EncodingError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Cause) }

// NotUTF8 is the cause of an EncodingError for bytes in another encoding.
const NotUTF8 = "the text is not UTF-8; save the file as UTF-8, or convert it from its encoding, as with iconv -f GBK -t UTF-8"

func encodingErrorAt(text []byte, offset int, cause string) error {
	return &EncodingError{Line: bytes.Count(text[:offset], []byte("\n")) + 1, Cause: cause + "; save the file as UTF-8"}
}

// replacement is what a decoder puts in place of bytes that are invalid in its encoding.
const replacement = "\ufffd"

// Decode converts UTF-16 to UTF-8 and removes a leading BOM. Other data is returned unchanged. Only the reader of a format
// knows its comments, so that reader refuses the bytes that are not UTF-8 elsewhere.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, err
	}
	if i := bytes.IndexByte(text, 0); i >= 0 {
		return nil, encodingErrorAt(text, i, "has a zero byte, as in a binary file, UTF-32, or UTF-16 without a byte order mark")
	}
	if i := bytes.Index(text, []byte(replacement)); i >= 0 && !bytes.Contains(data, []byte(replacement)) {
		return nil, encodingErrorAt(text, i, "the UTF-16 text is truncated or mixes encodings")
	}
	return bytes.TrimLeft(text, "\ufeff"), nil
}

// RequireUTF8 returns an *EncodingError for the first line of a decoded text that is not UTF-8.
func RequireUTF8(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return &EncodingError{Line: number, Cause: NotUTF8}
		}
	}
	return nil
}

// Read returns the content of a file as Decode converts it.
func Read(path string) ([]byte, error) { return ReadWith(path, os.ReadFile) }

// ReadWith is Read with another source of the file's bytes. Its error names the file exactly once.
func ReadWith(path string, readFile func(string) ([]byte, error)) ([]byte, error) {
	text, err := readFile(path)
	if err == nil {
		text, err = Decode(text)
	}
	if err != nil {
		if pe, ok := errors.AsType[*fs.PathError](err); ok {
			err = pe.Err
		}
		return nil, fmt.Errorf("%s cannot be read: %w", path, err)
	}
	return text, nil
}

// ReadRegular returns the bytes of a file that has at most limit of them. It must be a regular file, because a pipe
// or a device could block the daemon.
func ReadRegular(path string, limit int64) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("not a file: %s", describeFileType(info.Mode()))}
	}
	if info.Size() > limit {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("it has %d bytes, more than the limit of %d",
			info.Size(), limit)}
	}
	return io.ReadAll(io.LimitReader(f, limit+1))
}

func describeFileType(m fs.FileMode) string {
	switch {
	case m.IsDir():
		return "a directory"
	case m&fs.ModeNamedPipe != 0:
		return "a pipe"
	case m&fs.ModeSocket != 0:
		return "a socket"
	default:
		return "a device"
	}
}
