package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// ErrVault is the error for a secret that is still encrypted with ansible-vault. The first line of such a file is
// the same for everybody, so as a token or a password it would let anybody in.
var ErrVault = errors.New("it is encrypted with ansible-vault, and rhid needs the secret itself; " +
	"install what ansible-vault view prints")

// vaultStart matches the header that ansible-vault writes. encrypt_string puts a YAML tag before it, and perhaps a key.
var vaultStart = regexp.MustCompile(`^\s*(---\s+)?((\S+:\s+)?!vault(\s+[|>][-+]?)?\s+)?["']?\$ANSIBLE_VAULT;\d`)

// IsVault reports whether the content of a file, in any encoding that Decode reads, is ansible-vault's ciphertext.
func IsVault(data []byte) bool {
	text, err := Decode(data)
	return err == nil && vaultStart.Match(text)
}

// DecodeSecret is Decode for a file with a password, a token or a key. It returns ErrVault for ciphertext.
func DecodeSecret(data []byte) ([]byte, error) {
	if IsVault(data) {
		return nil, ErrVault
	}
	return Decode(data)
}

// ReadSecret is Read for a file with a password, a token or a key. It refuses what DecodeSecret refuses.
func ReadSecret(path string) ([]byte, error) {
	text, err := Read(path)
	if err == nil && IsVault(text) {
		return nil, fmt.Errorf("%s: %w", path, ErrVault)
	}
	return text, err
}

// FirstLine returns the first line of a decoded text without its line ending, and the number of further lines that
// are not blank.
func FirstLine(text []byte) (line string, further int) {
	first, rest, _ := bytes.Cut(text, []byte("\n"))
	for other := range bytes.Lines(rest) {
		if len(bytes.TrimSpace(other)) > 0 {
			further++
		}
	}
	return strings.TrimSuffix(string(first), "\r"), further
}
