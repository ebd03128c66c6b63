package clients

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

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

// decodeText decodes a file as its byte order mark says, and converts any line ending to LF.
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
	return bytes.TrimSuffix(data, []byte("\x1a")), nil // appended by the Windows copy command
}
