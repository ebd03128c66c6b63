package bundle

import (
	"encoding/json"
	"io"
	"testing"
)

// The daemon's status is JSON, which cannot carry the bytes of a password in GBK.
func TestSecretInGBKIsMaskedAfterJSON(t *testing.T) {
	const secret = "abc\xb1\xb1def"
	encoded, err := json.Marshal("bad password " + secret)
	if err != nil {
		t.Fatal(err)
	}
	var detail string
	if err := json.Unmarshal(encoded, &detail); err != nil {
		t.Fatal(err)
	}
	if got := New(io.Discard, []string{secret}).clean(detail); got != "bad password "+mask {
		t.Errorf("got %q", got)
	}
}
