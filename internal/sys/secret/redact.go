package secret

import (
	"cmp"
	"encoding/base64"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/sys/textfile"
)

const (
	// shortest keeps a secret such as "1" from masking half of every message.
	shortest = 4

	// cutMark follows a quotation that was shortened, perhaps in the middle of a secret.
	cutMark = "…"
)

// Redactor removes the secrets of a configuration from texts that may quote them. A nil Redactor changes nothing.
type Redactor struct {
	forms []string // the secrets and their usual encodings, longest first
}

// NewRedactor returns a Redactor for the values and for the files that they name, or nil if they have no secret. It leaves out
// the files that cannot be read.
func NewRedactor(values []Value, readFile func(string) ([]byte, error)) *Redactor {
	var secrets, paths, forms []string
	for _, v := range values {
		paths = append(paths, v.Files()...)
		secrets = append(secrets, v.quotable()...)
	}
	if readFile != nil {
		slices.Sort(paths)
		for _, path := range slices.Compact(paths) {
			secrets = append(secrets, linesOf(path, readFile)...)
		}
	}
	for _, secret := range secrets {
		if secret = strings.TrimSpace(secret); len(secret) >= shortest {
			forms = append(forms, encodingsOf(secret)...)
		}
	}
	if forms == nil {
		return nil
	}
	slices.SortFunc(forms, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return &Redactor{forms: slices.Compact(forms)}
}

// linesOf returns the lines of a file as rhid uses them, and as they are stored, which is what a script may print.
func linesOf(path string, readFile func(string) ([]byte, error)) (found []string) {
	stored, _ := readFile(path)           //nolint:errcheck // what this process cannot read, it cannot give away
	decoded, _ := textfile.Decode(stored) //nolint:errcheck // rhid does not use a file that it cannot decode
	for line := range strings.Lines(string(stored) + "\n" + string(decoded)) {
		if !strings.HasPrefix(line, "-----") {
			found = append(append(found, line), opaqueWords(line)...)
		}
	}
	return found
}

func encodingsOf(secret string) []string {
	quoted := strconv.Quote(secret)
	asUTF8 := string([]rune(secret)) // JSON and the journal replace each invalid byte
	forms := []string{secret, asUTF8, quoted[1 : len(quoted)-1], url.QueryEscape(secret), base64.RawStdEncoding.EncodeToString([]byte(secret))}
	if unescaped, err := url.QueryUnescape(secret); err == nil && len(unescaped) >= shortest {
		forms = append(forms, unescaped)
	}
	return forms
}

// Redact returns the text without the secrets.
func (r *Redactor) Redact(text string) string {
	if r == nil {
		return text
	}
	for _, form := range r.forms {
		text = strings.ReplaceAll(text, form, Mask)
	}
	if !strings.Contains(text, cutMark) {
		return text
	}
	pieces := strings.Split(text, cutMark)
	for i, piece := range pieces[:len(pieces)-1] {
		quotation := strings.TrimSuffix(piece, `"`)
		pieces[i] = r.maskEnd(quotation) + piece[len(quotation):]
	}
	return strings.Join(pieces, cutMark)
}

// maskEnd masks the start of a secret with which a text ends.
func (r *Redactor) maskEnd(text string) string {
	longest := 0
	for _, form := range r.forms {
		for n := min(len(form), len(text)); n >= shortest && n > longest; n-- {
			if strings.HasSuffix(text, form[:n]) {
				longest = n
			}
		}
	}
	if longest == 0 {
		return text
	}
	return text[:len(text)-longest] + Mask
}

// Error returns err with a message that has no secret. It wraps err.
func (r *Redactor) Error(err error) error {
	if r == nil || err == nil {
		return err
	}
	return &redactedError{text: r.Redact(err.Error()), cause: err}
}

type redactedError struct {
	text  string
	cause error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.cause }

var credentialsInURL = regexp.MustCompile(`(://)[^/\s@]+(@)|(/[^\s?"]*\?[^\s="]*=)[^\s"]+()`)

// RedactUnknown masks what is secret by its form: the login and the query of a URL, and card numbers. It is for stored texts,
// which may quote the secrets of an earlier configuration.
func RedactUnknown(text string) string {
	text = credentialsInURL.ReplaceAllString(text, "$1$3"+Mask+"$2$4")
	return cardNumber.ReplaceAllStringFunc(text, func(digits string) string {
		if failsLuhn(digits) {
			return digits
		}
		return Mask
	})
}
