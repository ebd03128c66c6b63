package textfile

import (
	"errors"
	"testing"
)

func TestReadSecretRefusesVaultFiles(t *testing.T) {
	const body = "\n6231336539666234306139346433616338376437376461363365363430623138\n"
	for text, vault := range map[string]bool{
		"$ANSIBLE_VAULT;1.1;AES256" + body:                          true,
		"$ANSIBLE_VAULT;1.2;AES256;production\r" + body:             true,
		"$ANSIBLE_VAULT;1.1;AES256":                                 true,
		"\ufeff\n  $ANSIBLE_VAULT;1.1;AES256" + body:                true,
		"!vault |\n      $ANSIBLE_VAULT;1.1;AES256" + body:          true,
		"token: !vault |\n      $ANSIBLE_VAULT;1.1;AES256" + body:   true,
		"---\nkey: !vault |-\n  $ANSIBLE_VAULT;1.1;AES256" + body:   true,
		"\xff\xfe" + widen("$ANSIBLE_VAULT;1.1;AES256\r\n6231\r\n"): true,
		"":                 false,
		"$ANSIBLE_VAULT\n": false,
		"secret\n# was $ANSIBLE_VAULT;1.1;AES256\n": false,
	} {
		read := func(string) ([]byte, error) { return []byte(text), nil }
		if _, err := ReadSecret("secret", read); errors.Is(err, ErrVault) != vault {
			t.Errorf("ReadSecret(%q) returned %v; is a vault file: %v", text, err, vault)
		}
	}
}

// widen converts ASCII to little-endian UTF-16.
func widen(text string) string {
	var wide []byte
	for _, b := range []byte(text) {
		wide = append(wide, b, 0)
	}
	return string(wide)
}

func TestFirstLineCountsFurtherLines(t *testing.T) {
	for text, want := range map[string]int{"a": 0, "a\r\n": 0, "a\n\n \r\n": 0, "a\nb": 1, "a\r\nb\r\n\r\nc\r\n": 2} {
		if line, further := FirstLine([]byte(text)); line != "a" || further != want {
			t.Errorf("FirstLine(%q) = %q, %d; want a, %d", text, line, further, want)
		}
	}
}
