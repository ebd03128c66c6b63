package clients

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"rhid/internal/sys/textfile"
)

// statFile checks the type and size of a file without opening it: opening a FIFO would block.
func statFile(path string, limit int64) (os.FileInfo, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s: not a regular file", path)
	case info.Size() > limit:
		return nil, fmt.Errorf("%s: larger than %d MiB; aggregate the prefixes or cover fewer clients", path, limit>>20)
	}
	return info, nil
}

func readFile(path string, limit int64) ([]byte, error) {
	info, err := statFile(path, limit)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data := make([]byte, info.Size()+1)
	n, err := file.ReadAt(data, 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case int64(n) != info.Size():
		return nil, fmt.Errorf("%s: changed while it was read; try again", path)
	}
	return data[:n], nil
}

// decodeText converts UTF-8, UTF-16 or GBK with any line ending to UTF-8 with LF.
func decodeText(data []byte) ([]byte, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	if bytes.ContainsRune(data, '\r') {
		for _, ending := range []string{"\r\r\n", "\r\n", "\r"} {
			data = bytes.ReplaceAll(data, []byte(ending), []byte("\n"))
		}
	}
	data = bytes.TrimSuffix(data, []byte("\x1a")) // appended by the Windows copy command
	if utf8.Valid(data) {
		return data, nil
	}
	text := make([]byte, 0, len(data))
	decoder := simplifiedchinese.GB18030.NewDecoder()
	number := 0
	firstUTF8 := 0
	firstGBK := 0
	for line := range bytes.Lines(data) {
		number++
		decoded, err := decoder.Bytes(line)
		switch valid := utf8.Valid(line); {
		case valid && bytes.ContainsFunc(line, func(r rune) bool { return unicode.Is(unicode.Han, r) }):
			firstUTF8 = cmp.Or(firstUTF8, number)
		case err != nil || bytes.ContainsRune(decoded, utf8.RuneError) || (!valid && !hasAdjacentHighBytes(line)):
			return nil, fmt.Errorf("line %d: neither UTF-8 nor GBK; save the file as CSV UTF-8", number)
		case !valid:
			firstGBK = cmp.Or(firstGBK, number)
		}
		text = append(text, decoded...)
	}
	if firstUTF8 != 0 {
		return nil, fmt.Errorf("line %d: not UTF-8, unlike line %d; use one encoding", firstGBK, firstUTF8)
	}
	return text, nil
}

// hasAdjacentHighBytes tells Chinese from Latin-1, in which an accent and the next letter also form a GBK character.
func hasAdjacentHighBytes(line []byte) bool {
	for i := 1; i < len(line); i++ {
		if line[i-1] >= utf8.RuneSelf && line[i] >= utf8.RuneSelf {
			return true
		}
	}
	return false
}
