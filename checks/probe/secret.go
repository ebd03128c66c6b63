package probe

import (
	"rhid/checks"
	"rhid/internal/sys/secret"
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
	return secret.FirstLine(file)
}
