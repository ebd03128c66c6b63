package config

import (
	"encoding/hex"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"rhid/internal/sys/textfile"
)

// secretPath returns the file that a key names, if that file holds a secret, and otherwise "".
func secretPath(key, value string) string {
	if value == "" {
		return ""
	}
	switch key {
	case "password_file", "secret_file", "token_file", "community_file", "auth_file", "priv_file", "key_file":
		return value
	case "password_credential":
		if dir := textfile.CredentialsDir(); dir != "" {
			return filepath.Join(dir, value)
		}
	}
	return ""
}

// Secrets returns the texts that must not leave this host: the secret values of a configuration, the lines of the
// files that it names for secrets, and their longer parts, which a message may quote alone. Unreadable files are left out.
func Secrets(cfg *Config, readFile func(string) ([]byte, error)) []string {
	c := secretCollector{readFile: readFile}
	c.walk(reflect.ValueOf(cfg), "", false)
	slices.Sort(c.found)
	return slices.Compact(c.found)
}

type secretCollector struct {
	readFile func(string) ([]byte, error)
	found    []string
}

func (c *secretCollector) walk(v reflect.Value, key string, secret bool) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		c.walk(v.Elem(), key, secret)
	case reflect.Struct:
		for field, value := range v.Fields() {
			tag := field.Tag.Get("yaml")
			// `config show` prints the fields of an ISO 8583 message and a database query, but they may hold card data or a login.
			sensitive := tag == "fields" || tag == "query"
			if field.IsExported() || field.Anonymous {
				c.walk(value, tag, sensitive || field.Tag.Get("secret") == "true")
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			program := key == "command" && i == 0 && !strings.ContainsFunc(v.Index(i).String(), unicode.IsSpace)
			c.walk(v.Index(i), key, secret && !program)
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			c.walk(value, key, secret)
		}
	case reflect.String:
		c.addValue(v.String(), key, secret)
	default:
	}
}

func (c *secretCollector) addValue(text, key string, secret bool) {
	_, query, _ := strings.Cut(text, "?")
	switch {
	case secret && key == "send_hex": // a reply may quote it decoded
		decoded, _ := hex.DecodeString(strings.Join(strings.Fields(text), "")) //nolint:errcheck // it has been validated
		c.add(text)
		c.add(string(decoded))
	case secret:
		c.add(text)
	case key == "path" && strings.Contains(query, "="):
		c.add(query)
	case secretPath(key, text) != "":
		c.addFile(secretPath(key, text))
	}
}

// addFile adds the lines of a file as rhid uses them, and as they are stored, which is what a script may print.
func (c *secretCollector) addFile(path string) {
	stored, _ := c.readFile(path)         //nolint:errcheck // what this process cannot read, it cannot give away
	decoded, _ := textfile.Decode(stored) //nolint:errcheck // rhid does not use a file that it cannot decode
	for line := range strings.Lines(string(stored) + "\n" + string(decoded)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "-----") {
			c.add(line)
		}
	}
}

func (c *secretCollector) add(secret string) {
	const shortestPart = 8
	c.found = append(c.found, secret, strings.TrimSpace(secret))
	for part := range strings.FieldsFuncSeq(secret, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`=&?/:@"';,`, r) }) {
		if _, err := netip.ParseAddr(part); len(part) >= shortestPart && err != nil {
			c.found = append(c.found, part)
		}
	}
}

// SecretFiles returns the files that a configuration names for secrets.
func SecretFiles(cfg *Config) (paths []string) {
	Secrets(cfg, func(path string) ([]byte, error) {
		paths = append(paths, path)
		return nil, nil
	})
	slices.Sort(paths)
	return slices.Compact(paths)
}
