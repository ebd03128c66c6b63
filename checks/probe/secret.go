package probe

import (
	"fmt"

	"rhid/checks"
	"rhid/internal/sys/textfile"
)

// EitherKey rejects setting two keys that replace each other, such as password and password_file.
func EitherKey(key, value, otherKey, otherValue string) checks.Problems {
	if value != "" && otherValue != "" {
		return checks.Problems{{Key: otherKey, Msg: "cannot be combined with " + key + "; use one of them"}}
	}
	return nil
}

// ReadSecret returns the first line of file if that is set, and otherwise the inline secret. Errors never
// contain the secret.
func ReadSecret(inline, file string) (string, error) {
	if file == "" {
		return inline, nil
	}
	text, err := textfile.ReadSecretInUse(file)
	if err != nil {
		return "", err
	}
	line, _ := textfile.FirstLine(text)
	if line == "" {
		return "", fmt.Errorf("the first line of %s is empty", file)
	}
	return line, nil
}
