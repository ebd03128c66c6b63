package config

import (
	"errors"
	"slices"

	"rhid/internal/sys/secret"
)

// Redactor returns what removes the secrets of a configuration, and those in the files that it names, from a text.
func Redactor(cfg *Config, readFile func(string) ([]byte, error)) *secret.Redactor {
	return secret.NewRedactor(secret.Values(cfg), readFile)
}

// SecretFiles returns the files that a configuration names for secrets.
func SecretFiles(cfg *Config) (paths []string) {
	for _, v := range secret.Values(cfg) {
		paths = append(paths, v.Files()...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// MayHoldSecret reports whether a configuration has a value that Show masks. It is true for nil, because nothing is known then.
func MayHoldSecret(cfg *Config) bool {
	return cfg == nil || slices.ContainsFunc(secret.Values(cfg), secret.Value.MayBeSecret)
}

// withoutSecrets removes the secrets of a configuration, as far as it could be decoded, from the messages of its errors.
func withoutSecrets(cfg *Config, err error) error {
	errs, isList := errors.AsType[Errors](err)
	if !isList {
		return err
	}
	redactor := Redactor(cfg, nil)
	for i := range errs {
		errs[i].Msg = redactor.Redact(errs[i].Msg)
	}
	return errs
}
