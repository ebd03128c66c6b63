package config

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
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

	// Exposed lists the configuration's own files that have a secret, and that every user may read. Only Load finds them. Like
	// Unusable, they do not fail a start: the file may have been in use before an upgrade, and a node that is down hides nothing.
	Exposed Errors

	// Warnings lists the files whose first line may not be the secret that was meant.
	Warnings Errors
}

// secretInspector visits every value of a document, so that it also covers the keys of future check types.
type secretInspector struct {
	readFile                  func(string) ([]byte, error) // nil if files are not being read
	values                    map[string]secret.Value      // those of the secret keys, by "key=text"
	seen                      map[string]bool              // paths; thousands of checks may share a file
	unusable, leaks, warnings strict.Document
}

func inspectSecrets(cfg *Config, values []secret.Value, root *strict.Node, readFile func(string) ([]byte, error)) SecretFindings {
	s := &secretInspector{readFile: readFile, values: map[string]secret.Value{}, seen: map[string]bool{}}
	for _, v := range values {
		if v.Kind != "" {
			s.values[v.Key+"="+v.Text] = v
		}
	}
	s.unusable.Root = root
	s.leaks.Root = root
	s.warnings.Root = root
	s.visit(root, nil)
	refuseClearTextToRemotePages(cfg, &s.leaks)
	return SecretFindings{Unusable: s.unusable.Errors(), Leaks: s.leaks.Errors(), Warnings: s.warnings.Errors()}
}

func (s *secretInspector) visit(n *strict.Node, p strict.Path) {
	refuseImpliedClearText(&s.leaks, n, p)
	for _, path := range secret.References(n.Text) {
		s.file(n, p, path, true)
	}
	for i, item := range n.Items {
		s.visit(item, append(p, i))
	}
	for _, f := range n.Fields {
		at := append(p, f.Key) //nolint:gocritic // an error copies its path
		switch v := s.values[f.Key+"="+f.Value.Value()]; {
		case v.Kind == secret.Password && textfile.IsVault([]byte(v.Text)):
			s.unusable.ErrorAt(f.Value, at, "%v", textfile.ErrVault)
		case !v.Kind.IsInline() && v.Files() != nil:
			// Only a BFD key is one line; a PEM file and the gossip keys have several.
			isBFDKey := len(p) > 0 && p[len(p)-1] == "bfd"
			s.file(f.Value, at, v.Files()[0], f.Key != "key_file" || isBFDKey)
		}
		s.visit(f.Value, at)
	}
}

// refuseStrayReferences refuses ${file:PATH} where it would be used as it is written: in a key that holds no secret, or without an
// absolute path.
func refuseStrayReferences(doc *strict.Document, values []secret.Value) {
	for _, v := range values {
		switch {
		case v.Key == "" || !strings.Contains(v.Text, "${file:"):
		case !v.Kind.IsInline():
			errorAtText(doc, doc.Root, nil, v.Text, "holds no secret, so it cannot refer to a file; write the value itself")
		case v.Kind != secret.Command && strings.Contains(secret.WithPlaceholders(v.Text), "${file:"): // A shell has ${file:-default}.
			errorAtText(doc, doc.Root, nil, v.Text, "needs an absolute path without blanks, as in ${file:/etc/rhid/token}")
		}
	}
}

// errorAtText records an error at the first scalar with this text, and reports whether there is one.
func errorAtText(doc *strict.Document, n *strict.Node, p strict.Path, text, message string) bool {
	if n.Value() == text {
		doc.ErrorAt(n, p, "%s", message)
		return true
	}
	for i, item := range n.Items {
		if errorAtText(doc, item, p.With(i), text, message) {
			return true
		}
	}
	return slices.ContainsFunc(n.Fields, func(f strict.Field) bool { return errorAtText(doc, f.Value, p.With(f.Key), text, message) })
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
