package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// ErrVault is the error for a secret that is still encrypted with ansible-vault. The first line of such a file is
// the same for everybody, so as a token or a password it would let anybody in.
var ErrVault = errors.New("it is encrypted with ansible-vault, and rhid needs the secret itself; " +
	"install what ansible-vault view prints")

// ErrExposed is wrapped in the error for a secret file that others than its owner may read or write.
var ErrExposed = errors.New("gives other users access")

// vaultStart matches the header that ansible-vault writes. encrypt_string puts a YAML tag before it, and perhaps a key.
var vaultStart = regexp.MustCompile(`^\s*(---\s+)?((\S+:\s+)?!vault(\s+[|>][-+]?)?\s+)?["']?\$ANSIBLE_VAULT;\d`)

// IsVault reports whether the content of a file, in any encoding that Decode reads, is ansible-vault's ciphertext.
func IsVault(data []byte) bool {
	text, err := Decode(data)
	return err == nil && vaultStart.Match(text)
}

// ReadSecret is the one reader of passwords, tokens and keys. It decodes the file as Read does, and refuses
// ansible-vault's ciphertext and a file that is not private. With ErrExposed, it returns the text too.
func ReadSecret(path string, readFile func(string) ([]byte, error)) ([]byte, error) {
	text, err := ReadWith(path, readFile)
	if err != nil {
		return nil, err
	}
	if vaultStart.Match(text) {
		return nil, fmt.Errorf("%s: %w", path, ErrVault)
	}
	return text, RequirePrivate(path)
}

// ReadSecretInUse is ReadSecret for a running health check or notification, and accepts any mode. Loading the
// configuration refuses the mode. To refuse it here too would take a service down or silence a page, and hide nothing.
func ReadSecretInUse(path string) ([]byte, error) {
	const limit = 1 << 20
	text, err := ReadSecret(path, func(path string) ([]byte, error) { return ReadRegular(path, limit) })
	if errors.Is(err, ErrExposed) {
		return text, nil
	}
	return text, err
}

// CredentialsDir returns the directory of the systemd credentials, or "".
func CredentialsDir() string { return os.Getenv("CREDENTIALS_DIRECTORY") }

// RequirePrivate verifies that only a file's owner may read or write it. A file that cannot be examined is left for its
// reader to report. systemd grants a unit's user access to credentials by an ACL, which looks like a group
// permission.
func RequirePrivate(path string) error {
	others := fs.FileMode(0o077)
	if dir := CredentialsDir(); dir != "" && filepath.Dir(path) == filepath.Clean(dir) {
		others = 0o007
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&others == 0 {
		return nil //nolint:nilerr // see above
	}
	return fmt.Errorf("%s holds a secret, and its mode %#o %w: chmod 600 %s, and let the user that rhid runs as own it",
		path, info.Mode().Perm(), ErrExposed, path)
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
	return strings.TrimRight(string(first), "\r"), further
}
