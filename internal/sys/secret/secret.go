// Package secret says what in a configuration is secret, and removes it from texts.
//
// The list of secrets is the struct tag `secret` on the configuration's keys, whose value is a Kind. Everything else is derived from
// it: what is masked when a configuration is shown, what is removed from messages, and which files must be private.
package secret

import (
	"encoding/hex"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/sys/textfile"
)

// Mask stands in place of a secret.
const Mask = "********"

// Kind says how a key holds a secret. It is empty for a key that holds none.
type Kind string

// The kinds of key.
const (
	Password   Kind = "password"   // the whole value is a secret
	Text       Kind = "text"       // free text, or a mapping of names to texts, which may contain one
	Hex        Kind = "hex"        // Text in hexadecimal digits
	Command    Kind = "command"    // a program and its arguments
	URL        Kind = "url"        // everything but the host may be a token
	Path       Kind = "path"       // the path of a request, whose query may have a token
	SQL        Kind = "sql"        // a statement, whose literals may be secret
	CardFields Kind = "card"       // the fields of an ISO 8583 message, by number
	File       Kind = "file"       // the path of a file that holds a secret
	Credential Kind = "credential" // the name of a systemd credential
)

// Value is one text of a configuration.
type Value struct {
	Kind Kind
	Key  string // in a mapping with free keys, such as headers, the entry's own key
	Text string // the items of a command are joined by spaces
}

// Values returns the texts in a configuration, or in any part of one, that are not empty. It includes those without a Kind.
func Values(config any) (all []Value) {
	walk(reflect.ValueOf(config), Value{}, func(v Value) { all = append(all, v) })
	return all
}

func walk(v reflect.Value, at Value, visit func(Value)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		walk(v.Elem(), at, visit)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if (field.IsExported() || field.Anonymous) && !value.IsZero() {
				key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
				walk(value, Value{Kind: Kind(field.Tag.Get("secret")), Key: key}, visit)
			}
		}
	case reflect.Slice:
		if at.Kind == Command {
			argv, _ := reflect.TypeAssert[[]string](v)
			walk(reflect.ValueOf(strings.Join(argv, " ")), at, visit)
			return
		}
		for i := range v.Len() {
			walk(v.Index(i), at, visit)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			walk(value, Value{Kind: at.Kind, Key: key.String()}, visit)
		}
	case reflect.String:
		if at.Text = v.String(); at.Text != "" {
			visit(at)
		}
	default:
	}
}

// IsInline reports whether a key of this kind has its secret in the configuration, unless it refers to a file.
func (k Kind) IsInline() bool { return k != "" && k != File && k != Credential }

// Files returns the paths of the files from which the value takes secrets.
func (v Value) Files() []string {
	switch {
	case v.Kind == File:
		return []string{v.Text}
	case v.Kind == Credential && textfile.CredentialsDir() != "":
		return []string{filepath.Join(textfile.CredentialsDir(), v.Text)}
	case v.Kind.IsInline():
		return References(v.Text)
	}
	return nil
}

var (
	queryValue = regexp.MustCompile(`([?&;][^=&;]*=)([^&;]+)`)
	sqlLiteral = regexp.MustCompile(`'([^']+)'`)
)

// Masked returns the value as it may be shown. The result is still valid for its key.
func (v Value) Masked() string {
	switch {
	case !v.Kind.IsInline(), v.Text != "" && v.written() == "":
		return v.Text
	case v.Kind == Hex:
		return hex.EncodeToString([]byte(Mask))
	case v.Kind != Path && v.Kind != SQL:
		return Mask
	}
	text := v.Text
	if v.Kind == SQL {
		text = sqlLiteral.ReplaceAllString(text, "'"+Mask+"'")
	} else {
		text = queryValue.ReplaceAllString(text, "${1}"+Mask)
	}
	for _, credential := range v.Credentials() {
		if len(credential) >= shortest {
			text = strings.ReplaceAll(text, credential, Mask)
		}
	}
	return text
}

// written returns the text without its references to files.
func (v Value) written() string { return reference.ReplaceAllString(v.Text, "") }

// decoded returns the text as it is sent.
func (v Value) decoded() string {
	if v.Kind != Hex {
		return v.Text
	}
	decoded, _ := hex.DecodeString(strings.Join(strings.Fields(v.Text), "")) //nolint:errcheck // validation reports it
	return string(decoded)
}

// MayBeSecret reports whether the value has anything that Masked hides, besides the name of a program.
func (v Value) MayBeSecret() bool {
	return v.Masked() != v.Text && (v.Kind != Command || strings.Contains(v.Text, " "))
}

// quotable returns the pieces of the value that no message may quote: its credentials, and whatever else is not plainly harmless.
func (v Value) quotable() []string {
	found := v.Credentials()
	text := v.decoded()
	switch v.Kind {
	case Password, Text, CardFields:
		return append(found, opaqueWords(text)...)
	case Hex:
		return slices.Concat(found, opaqueWords(text), Value{Kind: Text, Text: text}.Credentials())
	case Command:
		_, arguments, _ := strings.Cut(text, " ")
		return append(found, opaqueWords(arguments)...)
	case SQL:
		return append(found, opaqueWords(strings.Join(sqlLiteral.FindAllString(text, -1), " "))...)
	case Path:
		_, query, _ := strings.Cut(text, "?")
		return append(found, opaqueWords(query)...)
	case URL:
		return append(found, quotableOfURL(text)...)
	default:
		return nil
	}
}

func quotableOfURL(text string) []string {
	u, err := url.Parse(text)
	if err != nil {
		return []string{text}
	}
	found := opaqueWords(strings.ReplaceAll(u.RequestURI(), "/", " "))
	if len(u.RequestURI()) >= shortestOpaque {
		found = append(found, u.RequestURI())
	}
	if password, isSet := u.User.Password(); isSet {
		found = append(found, u.User.Username()+":"+password) // as basic authentication encodes it
	}
	return found
}
