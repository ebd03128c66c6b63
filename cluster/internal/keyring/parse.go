package keyring

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/memberlist"
)

// Parse parses the contents of a key file. The error lists every invalid line.
func Parse(path, file string) ([][]byte, error) {
	var keys [][]byte
	var errs []error
	seen := map[string]int{}
	n := 0
	for line := range strings.Lines(file) {
		n++
		text, _, _ := strings.Cut(line, "#")
		text = strings.TrimSpace(text)
		if text == "" {
			continue
		}
		key, err := parseKey(text)
		switch first := seen[string(key)]; {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s:%d: %w", path, n, err))
		case first > 0:
			errs = append(errs, fmt.Errorf("%s:%d: the same key as in line %d", path, n, first))
		default:
			keys = append(keys, key)
			seen[string(key)] = n
		}
	}
	if len(keys) == 0 && len(errs) == 0 {
		errs = append(errs, fmt.Errorf("%s: no key in it", path))
	}
	if len(keys) > MaxKeys {
		errs = append(errs, fmt.Errorf("%s: %d keys, at most %d", path, len(keys), MaxKeys))
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return keys, nil
}

// parseKey decodes one key. Its errors never quote the input, which may be a mistyped secret.
func parseKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return nil, errors.New("not base64")
	}
	if err := memberlist.ValidateKey(key); err != nil {
		return nil, fmt.Errorf("a key of %d bytes, must be 16, 24 or 32", len(key))
	}
	return key, nil
}
