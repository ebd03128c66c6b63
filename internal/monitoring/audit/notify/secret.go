package notify

import (
	"strings"

	"rhid/internal/sys/textfile"
)

// readSecret returns the first line of a file. It is called for each message, so rotation needs no reload.
func readSecret(path string) (string, error) {
	text, err := textfile.ReadSecretInUse(path)
	line, _ := textfile.FirstLine(text)
	return strings.TrimSpace(line), err
}
