package config

import (
	"path/filepath"

	"rhid/internal/config/strict"
	"rhid/internal/sys/textfile"
)

// SecretFindings is what is wrong with the content of a configuration's secrets.
type SecretFindings struct {
	// Encrypted lists the secrets of health checks and notifications that are still encrypted by ansible-vault. In other
	// places, such a secret is an error of Load. These findings fail a check of the file and a reload, but not a start:
	// other services must not wait for one check's password, and the code that reads such a file refuses it anyway.
	Encrypted Errors

	// Warnings lists the files of which rhid uses the first line and ignores further ones.
	Warnings Errors
}

// secretInspector visits every value of a document, so that it also covers the keys of future check types.
type secretInspector struct {
	readFile            func(string) ([]byte, error) // nil if files are not being read
	seen                map[string]bool              // paths; thousands of checks may share a file
	encrypted, warnings strict.Document
}

func inspectSecrets(root *strict.Node, readFile func(string) ([]byte, error)) SecretFindings {
	s := &secretInspector{readFile: readFile, seen: map[string]bool{}}
	s.encrypted.Root = root
	s.warnings.Root = root
	s.visit(root, nil)
	return SecretFindings{Encrypted: s.encrypted.Errors(), Warnings: s.warnings.Errors()}
}

func (s *secretInspector) visit(n *strict.Node, p strict.Path) {
	for i, item := range n.Items {
		s.visit(item, append(p, i))
	}
	for _, f := range n.Fields {
		at := append(p, f.Key) //nolint:gocritic // an error copies its path
		switch f.Key {
		case "env", "headers": // the user chooses the keys of these mappings
		case "password", "secret":
			if textfile.IsVault([]byte(f.Value.Value())) {
				s.encrypted.ErrorAt(f.Value, at, "%v", textfile.ErrVault)
			}
		case "password_file", "secret_file", "token_file", "community_file", "auth_file", "priv_file":
			s.file(f.Value, at, f.Value.Value(), true)
		case "key_file": // only a BFD key is one line; a PEM file and the gossip keys have several
			isBFDKey := len(p) > 0 && p[len(p)-1] == "bfd"
			s.file(f.Value, at, f.Value.Value(), isBFDKey)
		case "password_credential":
			if dir := credentialsDir(); dir != "" {
				s.file(f.Value, at, filepath.Join(dir, f.Value.Value()), true)
			}
		}
		s.visit(f.Value, at)
	}
}

// file inspects the file of a secret. It ignores a file that cannot be read, because this node may not need it.
func (s *secretInspector) file(n *strict.Node, p strict.Path, path string, oneLine bool) {
	if s.readFile == nil || path == "" || s.seen[path] {
		return
	}
	s.seen[path] = true
	text, err := readNamed(path, s.readFile)
	if err != nil {
		return
	}
	if textfile.IsVault(text) {
		s.encrypted.ErrorAt(n, p, "%s: %v", path, textfile.ErrVault)
	} else if _, further := textfile.FirstLine(text); oneLine && further > 0 {
		s.warnings.ErrorAt(n, p, "%s has %d lines with text, and only its first line is the secret; "+
			"remove the others, or decrypt the file if it is encrypted", path, further+1)
	}
}
