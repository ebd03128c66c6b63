package probe

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"rhid/checks"
	"rhid/internal/sys/textfile"
)

const secretLimit = 4 << 10 // bytes of a secret

// eitherKey rejects setting two keys that replace each other, such as password and password_file.
func eitherKey(key, value, otherKey, otherValue string) checks.Problems {
	if value != "" && otherValue != "" {
		return checks.Problems{{Key: otherKey, Msg: "cannot be combined with " + key + "; use one of them"}}
	}
	return nil
}

// secretOf returns the first line of file if that is set, and otherwise the inline secret. Errors never
// contain the secret.
func secretOf(inline, file string) (string, error) {
	if file == "" {
		return inline, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, secretLimit))
	if err != nil {
		return "", err
	}
	if data, err = textfile.DecodeSecret(data); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	line, _, _ := bytes.Cut(data, []byte("\n"))
	line = bytes.TrimRight(line, "\r\n")
	if len(line) == 0 {
		return "", fmt.Errorf("the first line of %s is empty", file)
	}
	return string(line), nil
}
