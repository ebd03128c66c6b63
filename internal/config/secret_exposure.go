package config

import (
	"os"
	"slices"
	"strings"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
)

// ExposedSources returns an error for each source of a configuration that has a credential, and that every user may read. The
// group may read it, because that is how the daemon and the operators do.
func ExposedSources(cfg *Config, sources []Source) (exposed Errors) {
	held := map[string][]string{} // credentials by key
	for _, v := range secret.Values(cfg) {
		if credentials := v.Credentials(); len(credentials) > 0 {
			held[v.Key] = append(held[v.Key], credentials...)
		}
	}
	if len(held) == 0 {
		return nil
	}
	for _, source := range sources {
		info, err := os.Stat(source.Path)
		if err != nil || info.Mode().Perm()&0o004 == 0 {
			continue
		}
		doc, err := strict.Read(source.Path, source.Content)
		if err != nil {
			continue // Loading has reported it.
		}
		if n, p := findCredential(doc.Root, nil, "", held); n != nil {
			found := strict.Document{Root: doc.Root}
			found.ErrorAt(n, p, "is a secret, and the file's mode %#o lets every user read it; run chgrp rhid and chmod 640 on %s, "+
				"or move the secret to a private file and write ${file:/PATH} in its place", info.Mode().Perm(), source.Path)
			exposed = append(exposed, found.Errors()...)
		}
	}
	return exposed
}

// findCredential returns the first scalar of a file as written that has a credential, under its own key or as a variable.
func findCredential(n *strict.Node, p strict.Path, key string, held map[string][]string) (*strict.Node, strict.Path) {
	isInText := func(credential string) bool {
		return strings.Contains(n.Text, credential) || strings.Contains(n.Text, strict.Escape(credential))
	}
	if slices.ContainsFunc(held[key], isInText) || (slices.Contains(p, any("vars")) && isPartOfCredential(n.Value(), held)) {
		return n, p
	}
	for i, item := range n.Items {
		if found, at := findCredential(item, p.With(i), key, held); found != nil {
			return found, at
		}
	}
	for _, f := range n.Fields {
		if found, at := findCredential(f.Value, p.With(f.Key), f.Key, held); found != nil {
			return found, at
		}
	}
	return nil, nil
}

// isPartOfCredential reports whether the value of a variable is a credential, has one, or is a longer part of one.
func isPartOfCredential(value string, held map[string][]string) bool {
	const shortestPart = 8
	for _, credentials := range held {
		for _, credential := range credentials {
			overlaps := strings.Contains(credential, value) || strings.Contains(value, credential)
			if value == credential || (overlaps && min(len(value), len(credential)) >= shortestPart) {
				return true
			}
		}
	}
	return false
}
