package config

import (
	"errors"
	"strings"
	"unicode/utf8"

	"rhid/internal/config/strict"
	"rhid/internal/sys/textfile"
)

// SecretFindings is what is wrong with the content of a configuration's secrets.
type SecretFindings struct {
	// Unusable lists the secrets of health checks and notifications that are not text, or still encrypted by ansible-vault.
	// In other places, such a secret is an error of Load. These findings fail a check of the file and a reload, but not a
	// start: other services must not wait for one check's password, and the code that reads such a file refuses it anyway.
	Unusable Errors

	// Leaks lists the secret files that other users can access, and the passwords that would be sent in clear text
	// although the file does not say so. They are errors of Load, but not of Parse. A node that finds one when it starts
	// therefore runs its last good configuration and raises an alarm, instead of losing its services.
	Leaks Errors

	// Warnings lists the files whose first line may not be the secret that was meant.
	Warnings Errors
}

// secretInspector visits every value of a document, so that it also covers the keys of future check types.
type secretInspector struct {
	readFile                  func(string) ([]byte, error) // nil if files are not being read
	seen                      map[string]bool              // paths; thousands of checks may share a file
	unusable, leaks, warnings strict.Document
}

func inspectSecrets(cfg *Config, root *strict.Node, readFile func(string) ([]byte, error)) SecretFindings {
	s := &secretInspector{readFile: readFile, seen: map[string]bool{}}
	s.unusable.Root = root
	s.leaks.Root = root
	s.warnings.Root = root
	s.visit(root, nil)
	refuseClearTextToRemotePages(cfg, &s.leaks)
	return SecretFindings{Unusable: s.unusable.Errors(), Leaks: s.leaks.Errors(), Warnings: s.warnings.Errors()}
}

func (s *secretInspector) visit(n *strict.Node, p strict.Path) {
	refuseImpliedClearText(&s.leaks, n, p)
	for i, item := range n.Items {
		s.visit(item, append(p, i))
	}
	for _, f := range n.Fields {
		at := append(p, f.Key) //nolint:gocritic // an error copies its path
		switch f.Key {
		case "env", "headers": // the user chooses the keys of these mappings
			continue
		case "password", "secret":
			if textfile.IsVault([]byte(f.Value.Value())) {
				s.unusable.ErrorAt(f.Value, at, "%v", textfile.ErrVault)
			}
		}
		if path := secretPath(f.Key, f.Value.Value()); path != "" {
			// Only a BFD key is one line; a PEM file and the gossip keys have several.
			isBFDKey := len(p) > 0 && p[len(p)-1] == "bfd"
			s.file(f.Value, at, path, f.Key != "key_file" || isBFDKey)
		}
		s.visit(f.Value, at)
	}
}

// file inspects the file of a secret. It ignores a file that cannot be read, because this node may not need it.
func (s *secretInspector) file(n *strict.Node, p strict.Path, path string, oneLine bool) {
	if s.readFile == nil || s.seen[path] {
		return
	}
	s.seen[path] = true
	text, err := textfile.ReadSecret(path, s.readFile)
	_, isMisencoded := errors.AsType[*textfile.EncodingError](err)
	first, further := textfile.FirstLine(text)
	switch {
	case errors.Is(err, textfile.ErrExposed):
		s.leaks.ErrorAt(n, p, "%v", err)
	case errors.Is(err, textfile.ErrVault), isMisencoded:
		s.unusable.ErrorAt(n, p, "%v", err)
	case oneLine && !utf8.ValidString(first):
		s.unusable.ErrorAt(n, p, "%s: line 1: %s; the other end needs the secret in UTF-8 too", path, textfile.NotUTF8)
	case oneLine && further > 0:
		s.warnings.ErrorAt(n, p, "%s has %d lines with text, and only its first line is the secret; "+
			"remove the others, or decrypt the file if it is encrypted", path, further+1)
	case oneLine && err == nil && first == "":
		s.warnings.ErrorAt(n, p, "%s is empty; write the secret in its first line", path)
	case oneLine && first != strings.TrimSpace(first):
		s.warnings.ErrorAt(n, p, "the secret starts or ends with a space; delete it from %s unless the other end has it too", path)
	}
}
