package config

import (
	"strings"
	"testing"
)

func TestFaultyTemplateIsRefusedButUsable(t *testing.T) {
	for text, want := range map[string]string{
		"{{- /* \xb1\xb1\n\x95\x5c */ -}}\n正常":     "",
		"{{/* \xb1\xb1\n */}}\n# \xb1\xb1\xbe\xa9": "body.tmpl: line 3: the text is not UTF-8; save the file as UTF-8",
		"\n":                      "body.tmpl is empty",
		"{{print \"Z\xfcrich\"}}": "body.tmpl: line 1: the text is not UTF-8",
	} {
		body, err := (&Webhook{Template: "body.tmpl"}).Body(func(string) ([]byte, error) { return []byte(text), nil })
		if body == nil || (err == nil) != (want == "") || (err != nil && !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%q: got %v, %v; want %s", text, body, err, want)
		}
	}
}
