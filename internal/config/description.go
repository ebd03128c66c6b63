package config

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"rhid/internal/config/strict"
)

const maxDescription = 200 // characters

// description verifies that a description fits on one line of a table or a syslog message.
func (v *validator) description(owner strict.Path, text string) {
	at := owner.With("description")
	length := utf8.RuneCountInString(text)
	v.refuse(length > maxDescription, at, "has %d characters; shorten it to %d", length, maxDescription)
	v.refuse(strings.ContainsFunc(text, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) }),
		at, "has a line break or control character; write it on one line, or start the block with >-")
}
