package bundle

import (
	"encoding/json"
	"io"
	"testing"

	"rhid/internal/sys/secret"
)

// The daemon's status is JSON, which cannot carry the bytes of a password in GBK.
func TestSecretInGBKIsMaskedAfterJSON(t *testing.T) {
	const password = "abc\xb1\xb1def"
	encoded, err := json.Marshal("bad password " + password)
	if err != nil {
		t.Fatal(err)
	}
	var detail string
	if err := json.Unmarshal(encoded, &detail); err != nil {
		t.Fatal(err)
	}
	redactor := secret.NewRedactor([]secret.Value{{Kind: secret.Password, Text: password}}, nil)
	if got := New(io.Discard, redactor).clean(detail); got != "bad password "+secret.Mask {
		t.Errorf("got %q", got)
	}
}
