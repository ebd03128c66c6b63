package notify

import (
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/secret"
	"rhid/internal/sys/textfile"
)

// redactorOf returns the Redactor for a receiver's settings, as they are written and as secret.Resolve has returned them.
func redactorOf[T any](written, resolved T) *secret.Redactor {
	return secret.NewRedactor(secret.Values([]T{written, resolved}), config.ReadFile)
}

// readSecret returns the first line of a file. It is called for each message, so rotation needs no reload.
func readSecret(path string) (string, error) {
	text, err := textfile.ReadSecretInUse(path)
	line, _ := textfile.FirstLine(text)
	return strings.TrimSpace(line), err
}
