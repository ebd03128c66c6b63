package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// screen is a writer that escapes terminal control characters, so that certificate names, responses and reasons cannot
// move the cursor or reverse the text direction. It writes them in the form \u001b, which has the same meaning in JSON.
// On a terminal it prints alarms in red and table headers in bold.
type screen struct {
	w        io.Writer
	terminal bool   // supports escape sequences
	mono     bool   // no colours (no-color.org)
	line     []byte // the incomplete last line

	multiline []string // arguments with a line break, which is escaped wherever a message repeats them
}

func newScreen(w io.Writer, args ...string) *screen {
	s := &screen{w: w, terminal: isTerminal(w) && os.Getenv("TERM") != "dumb", mono: os.Getenv("NO_COLOR") != ""}
	for _, arg := range args {
		if _, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(arg, "-") {
			arg = value
		}
		if strings.Contains(strings.TrimRight(arg, "\n"), "\n") {
			s.multiline = append(s.multiline, arg)
		}
	}
	return s
}

func (s *screen) Write(b []byte) (int, error) {
	text := b
	for _, arg := range s.multiline {
		text = bytes.ReplaceAll(text, []byte(arg), []byte(singleLine(arg)))
	}
	if whole := bytes.LastIndexByte(text, '\n') + 1; whole > 0 && !s.terminal { // no colours, so one write will do
		s.line = append(s.line, text[:whole]...)
		text = text[whole:]
		if err := s.flush(); err != nil {
			return 0, err
		}
	}
	for part := range bytes.Lines(text) {
		s.line = append(s.line, part...)
		if part[len(part)-1] == '\n' {
			if err := s.flush(); err != nil {
				return 0, err
			}
		}
	}
	return len(b), nil
}

const (
	red   = "\x1b[31m"
	bold  = "\x1b[1m"
	plain = "\x1b[0m"
	wipe  = "\x1b[H\x1b[2J"
)

var (
	alarmLine = regexp.MustCompile(`^(ALARM .* \[critical\]|OVER CAPACITY |rhid: )`)
	heading   = regexp.MustCompile(`^[A-Z][A-Z/-]+( +[A-Z][A-Z/-]+)+\n$`)
)

// flush flushes the current line.
func (s *screen) flush() error {
	text := escapeControls(s.line)
	s.line = s.line[:0]
	colour := ""
	switch {
	case !s.terminal || s.mono: // no colours
	case alarmLine.MatchString(text):
		colour = red
	case heading.MatchString(text):
		colour = bold
	}
	if colour != "" {
		text = colour + strings.TrimSuffix(text, "\n") + plain + "\n"
	}
	_, err := io.WriteString(s.w, text)
	return err
}

func escapeControls(line []byte) string {
	if !slices.ContainsFunc(line, func(c byte) bool { return c > '~' || (c < ' ' && c != '\n') }) {
		return string(line)
	}
	var out strings.Builder
	for len(line) > 0 {
		r, size := utf8.DecodeRune(line)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, line[0])
		case isTerminalControl(r):
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			out.Write(line[:size])
		}
		line = line[size:]
	}
	return out.String()
}

// isTerminalControl reports whether a terminal interprets r instead of showing it: control characters other than
// newline and tab, bidirectional controls, and the line and paragraph separators.
func isTerminalControl(r rune) bool {
	return (r != '\n' && r != '\t' && unicode.IsControl(r)) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
}

func wipeScreen(w io.Writer) {
	if s, ok := w.(*screen); ok && s.terminal {
		io.WriteString(s.w, wipe) //nolint:errcheck,gosec // the next write reports the error
	}
}
