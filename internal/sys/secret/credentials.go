package secret

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// secretName matches the end of the name of a variable, header, parameter or option that holds a credential.
const secretName = `(?:password|passwd|passphrase|pwd|secret|token|key|authorization|cookie|credentials?|signature|community|` +
	`(?:\b|_)(?:pass|pin|sig|auth))`

// word matches a credential in a text. It excludes what a shell expands, a path, and a further option.
const word = `["']?([^\s"'$/&;<` + "`" + `-][^\s"'&;<]*)`

var (
	isSecretName = regexp.MustCompile(`(?i)` + secretName + `$`)

	// inAnyText has the usual ways to write a credential. In each pattern, the first group is the credential.
	inAnyText = []*regexp.Regexp{
		regexp.MustCompile(`://[^/\s@:]*:([^/\s@$][^/\s@]*)@`),
		regexp.MustCompile(`(?i)` + secretName + `(?:["']?\s*[=:]\s*|>)(?:(?:basic|bearer) +)?` + word),
		regexp.MustCompile(`(?m)(?:^AUTH|^PASS|\bBearer) +(?:\S+ +)?` + word),
	}
	inCommand = []*regexp.Regexp{
		regexp.MustCompile(`(?i)\s--[a-z-]*` + secretName + ` +` + word),
		regexp.MustCompile(`\s(?:-u|--user|-a|--authorization)[ =]*["']?[^\s:"']+:` + word),
		regexp.MustCompile(`(?:mysql|mariadb|sshpass).*?\s-p *` + word),
		regexp.MustCompile(`\s-p["']?([a-z0-9]*[A-Z_!@#%^*+][^\s"']*|[a-z]+[0-9][^\s"']*)`),
		regexp.MustCompile(`redis-cli.*?\s-a +` + word),
		regexp.MustCompile(`ldap[a-z]+.*?\s-w *` + word),
	}

	userInURL  = regexp.MustCompile(`^[a-z]+://([^/@:]+)@`)
	cardNumber = regexp.MustCompile(`\b[2-6][0-9]{12,18}\b`)
)

// Credentials returns the pieces of the value that are recognisably secret. A file with one must be private. An ordinary request,
// path or argument has none, and neither has a reference to a file.
func (v Value) Credentials() []string {
	if !v.Kind.IsInline() {
		return nil
	}
	// The account number, the tracks of the magnetic stripe, the PIN block and the chip's data.
	isCardData := v.Kind == CardFields && slices.Contains([]string{"2", "34", "35", "36", "45", "52", "55"}, v.Key)
	isNamedSecret := v.Kind == Text && isSecretName.MatchString(v.Key) && !strings.HasPrefix(v.Text, "/")
	switch {
	case v.Text == Mask:
		return nil
	case (v.Kind == Password || isCardData || isNamedSecret) && References(v.Text) == nil:
		return []string{v.Text}
	case v.Kind == Hex && Value{Kind: Text, Text: v.decoded()}.Credentials() != nil:
		return []string{v.Text}
	}
	text := reference.ReplaceAllLiteralString(v.decoded(), "$")
	found := append(matches(inAnyText, text), slices.DeleteFunc(cardNumber.FindAllString(text, -1), failsLuhn)...)
	switch v.Kind {
	case Command:
		found = append(found, matches(inCommand, text)...)
	case URL, Path:
		found = slices.Concat(found, matches([]*regexp.Regexp{userInURL}, text), tokensInURL(text))
	default:
	}
	return slices.DeleteFunc(found, func(piece string) bool { return piece == Mask || piece == "$" })
}

func matches(patterns []*regexp.Regexp, text string) (found []string) {
	for _, pattern := range patterns {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			found = append(found, match[1])
		}
	}
	return found
}

// generated matches what has a long run of letters and digits, or is a UUID.
var generated = regexp.MustCompile(`[A-Za-z0-9]{16}|[0-9a-f]{8}(-[0-9a-f]{4}){3}`)

// tokensInURL returns the segments of the path and the values of the query that look generated, as in the URL of a chat's webhook.
func tokensInURL(text string) []string {
	if _, rest, hasHost := strings.Cut(text, "://"); hasHost {
		_, text, _ = strings.Cut(rest, "/")
	}
	pieces := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("/?&;=", r) })
	return slices.DeleteFunc(pieces, func(piece string) bool {
		isName := !strings.ContainsFunc(piece, unicode.IsDigit) && strings.ContainsFunc(piece, unicode.IsLower)
		return isName || !generated.MatchString(piece)
	})
}

// failsLuhn reports whether digits lack the check digit of a card number.
func failsLuhn(digits string) bool {
	sum := 0
	for i := range len(digits) {
		digit := int(digits[len(digits)-1-i] - '0')
		if i%2 == 1 {
			digit = digit*2/10 + digit*2%10
		}
		sum += digit
	}
	return sum%10 != 0
}

// shortestOpaque is the length from which a piece of free text may be a secret.
const shortestOpaque = 8

// harmless matches a word of a language, a long option, a path, a variable and a host name.
var harmless = regexp.MustCompile(`^(\p{Lu}?[\p{Ll}\p{Lo}]+[.!]?|--[a-z-]+|\.{0,2}/.*|\$.*|[a-z][a-z0-9-]*(\.[a-z][a-z0-9-]*)+)$`)

// opaqueWords returns the longer words of a text that are not plainly harmless. Masking the others too would garble what a script prints.
func opaqueWords(text string) []string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`=&?:@"';,<>(){}[]`, r) })
	return slices.DeleteFunc(words, func(word string) bool {
		host, _, _ := strings.Cut(strings.TrimPrefix(word, "//"), "/")
		_, err := netip.ParseAddr(host)
		return len(word) < shortestOpaque || err == nil || harmless.MatchString(word)
	})
}
