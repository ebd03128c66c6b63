package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
)

const harmlessKeysFile = "testdata/harmless-keys.txt"

// A new key that takes free text must get the tag secret, or else be added to the list of harmless keys.
func TestEveryTextKeyIsClassified(t *testing.T) {
	list, err := os.ReadFile(harmlessKeysFile)
	if err != nil {
		t.Fatal(err)
	}
	harmless := strings.Split(string(list), "\n")
	for _, field := range modelFields() {
		typ := field.Type
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice || typ.Kind() == reflect.Map {
			typ = typ.Elem()
		}
		takesText := typ.Kind() == reflect.String && field.Enum == nil
		if takesText && (field.Secret != "") == slices.Contains(harmless, field.name) {
			t.Errorf("%s must either have the tag secret or be in %s", field.name, harmlessKeysFile)
		}
	}
}

func namesSecretFile(key string) bool {
	return slices.ContainsFunc(modelFields(), func(f modelField) bool { return f.Name == key && f.Secret != "" && !f.Secret.IsInline() })
}

// referenceWithSecrets returns docs/reference.yaml, which has every key, with a new file of mode 0644 for each secret.
// The map has the secret of each file.
func referenceWithSecrets(t *testing.T, encode func(string) string) (text []byte, secrets map[string]string) {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("CREDENTIALS_DIRECTORY", dir)
	reference, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	secrets = map[string]string{}
	setting := regexp.MustCompile(`^([ -]*)(\w+): `)
	for line := range strings.Lines(string(reference)) {
		if match := setting.FindStringSubmatch(line); len(match) > 2 && strings.Contains(match[2], "_") && namesSecretFile(match[2]) {
			name := fmt.Sprintf("%s.%d.txt", match[2], len(secrets))
			path := filepath.Join(dir, name)
			secrets[path] = fmt.Sprintf("hunter-%d-x", len(secrets))
			if err := os.WriteFile(path, []byte(encode(secrets[path])), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(path, 0o644); err != nil {
				t.Fatal(err)
			}
			line = match[0] + path + "\n"
			if match[2] == "password_credential" {
				line = match[0] + name + "\n"
			}
		}
		text = append(text, line...)
	}
	return text, secrets
}

func TestEveryKindOfSecretMustBePrivate(t *testing.T) {
	text, secrets := referenceWithSecrets(t, func(text string) string { return text })
	doc, err := strict.Read("reference.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	cfg := parseValid(t, string(text))
	leaks := inspectSecrets(cfg, secret.Values(cfg), doc.Root, ReadFile).Leaks
	for path := range secrets {
		if !slices.ContainsFunc(leaks, func(e strict.Error) bool { return strings.Contains(e.Msg, "chmod 600 "+path) }) {
			t.Errorf("%s is accepted with mode 0644", path)
		}
	}
	t.Logf("%d secret files", len(secrets))
}

func TestEveryKindOfSecretIsFoundInEachEncoding(t *testing.T) {
	for name, encode := range map[string]func(string) string{
		"LF":       func(s string) string { return s + "\n" },
		"CRLF":     func(s string) string { return s + "\r\n" },
		"BOM":      func(s string) string { return "\ufeff" + s + "\r\n" },
		"UTF-16LE": func(s string) string { return asUTF16(s + "\r\n") },
		"UTF-16BE": func(s string) string { return "\xfe\xff\x00" + strings.Join(strings.Split(s, ""), "\x00") },
		"GBK":      func(s string) string { return s + "\r\n# \xb1\xb1\xbe\xa9\r\n" },
	} {
		text, secrets := referenceWithSecrets(t, encode)
		redactor := Redactor(parseValid(t, string(text)), ReadFile)
		for path, content := range secrets {
			if redactor.Redact(content) != secret.Mask {
				t.Errorf("%s: a bundle would not mask the secret in %s", name, path)
			}
		}
	}
}

func TestClearTextMustBeStated(t *testing.T) {
	const page = "type: haproxy, backend: b, user: u, password: p"
	for check, want := range map[string]string{
		"type: postgres, user: u, password: p":             "add tls: true, or tls: false",
		"type: postgres, user: u, password_file: /p":       "add tls: true, or tls: false",
		"type: postgres, user: u, password: p, tls: false": "",
		"type: postgres, user: u, password: p, tls: true":  "",
		"type: postgres":                                    "",
		"type: LDAP, bind_dn: cn=u, password: p":            "add tls: starttls or tls: ldaps, or tls: none",
		"type: ldap, bind_dn: cn=u, password: p, tls: none": "",
		"type: ftp, password_file: /p":                      "add tls: explicit, or tls: none",
		"type: ftp, password: p, tls: none":                 "",
		"type: mysql, user: u, password: p":                 "",
		page:                                                "on its way to 10.9.1.1:80; add tls: true, or tls: false",
		page + ", address: 10.1.0.11:8404":                  "on its way to 10.1.0.11:8404",
		page + ", address: self:8404":                       "",
		page + ", address: 127.0.0.1:8404":                  "",
		page + ", tls: false":                               "",
		page + ", tls: true":                                "",
	} {
		text := strings.Replace(right, "type: http,", check+",", 1)
		if strings.Contains(check, "address") {
			text = strings.Replace(text, "servers:", "# servers:", 1)
		}
		cfg := parseValid(t, text)
		leaks := cfg.Written.Secrets.Leaks
		if (leaks != nil) != (want != "") || (leaks != nil && !strings.Contains(leaks.Error(), want)) {
			t.Errorf("%s: got %v, want %q", check, leaks, want)
		}
		if again := parseValid(t, Text(cfg)).Written.Secrets.Leaks; want == "" && again != nil {
			t.Errorf("%s: the resolved text is refused: %v", check, again)
		}
	}
}

func TestDoubtfulPasswordOfACheckDrawsAWarning(t *testing.T) {
	text := strings.Replace(right, "type: http,", "type: ftp, tls: none, password_file: /missing/p,", 1)
	for content, want := range map[string]string{"p \r\n": "starts or ends with a space", "\n": "is empty"} {
		cfg, err := Parse("rhid.yaml", []byte(text), func(string) ([]byte, error) { return []byte(content), nil })
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(cfg.Written.Warnings); !strings.Contains(got, want) {
			t.Errorf("%q: the warnings are %s, want %q", content, got, want)
		}
	}
}
