package notify

import (
	"fmt"
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/textfile"
)

// readSecret returns the first line of a file. It is called for each message, so rotation needs no reload.
func readSecret(path string) (string, error) {
	b, err := config.ReadFile(path)
	if err != nil {
		return "", err
	}
	if b, err = textfile.DecodeSecret(b); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	line, _, _ := strings.Cut(string(b), "\n")
	return strings.TrimSpace(line), nil
}
