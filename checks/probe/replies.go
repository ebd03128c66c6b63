package probe

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

const quitWait = 200 * time.Millisecond // for the reply to QUIT, which does not affect the result

// This file has the command and reply format of SMTP and FTP (RFC 5321 4.2, RFC 959 4.2).

// command sends a line and reads the reply. Messages name only the verb, because the rest may be a password.
func (s *session) command(line string, want ...int) (int, string) {
	verb, _, _ := strings.Cut(line, " ")
	s.send([]byte(line + "\r\n"))
	return s.reply("to "+verb, want...)
}

// reply reads a reply, joins its lines, and fails the session unless its code is in want. about describes
// the reply in messages.
func (s *session) reply(about string, want ...int) (code int, text string) {
	if s.failed != nil {
		return 0, ""
	}
	var lines []string
	for more := true; more; {
		line, err := s.in.ReadString('\n')
		if err != nil {
			s.failed = s.readFailure(err, "reply "+about)
			return 0, ""
		}
		line = strings.TrimRight(line, "\r\n")
		n, rest, continued, ok := splitReply(line)
		switch {
		case code == 0 && !ok:
			s.fail(checks.CauseAnswer, "the reply %s is not %s: %s", about, s.protocol, checks.Quoted(line))
			return 0, ""
		case code == 0:
			code = n
		case !ok || n != code: // FTP allows any text in a continuation line
			rest = line
			continued = true
		}
		lines = append(lines, rest)
		more = continued
	}
	text = strings.Join(lines, "\n")
	if !slices.Contains(want, code) {
		s.fail(checks.CauseAnswer, "answered %d %s %s, wanted %d", code, quotedLine(text), about, want[0])
	}
	return code, text
}

// quotedLine quotes the first line of a target's text for a message.
func quotedLine(text string) string {
	return checks.Quoted(checks.OneLine([]byte(text), checks.QuoteLimit))
}

// quit sends QUIT, so that the server logs no aborted connection.
func (s *session) quit() {
	if s.failed != nil && s.failed.Cause == checks.CauseAnswer {
		_, _ = s.bounded.Write([]byte("QUIT\r\n")) // QUIT is required after an error reply too (RFC 5321, 4.1.1.10)
	}
	if s.failed == nil && s.conn.SetDeadline(time.Now().Add(quitWait)) == nil {
		s.command("QUIT", 221)
		s.failed = nil
	}
}

// splitReply parses a reply line. more is set if further lines follow.
func splitReply(line string) (code int, rest string, more, ok bool) {
	head := line
	rest = ""
	if len(line) > 3 {
		head = line[:3]
		rest = line[4:]
		more = line[3] == '-'
		if !more && line[3] != ' ' {
			return 0, "", false, false
		}
	}
	code, err := strconv.Atoi(head)
	return code, rest, more, err == nil && code >= 100 && code <= 599
}

// hasControlChars reports whether text has control characters, which a command must not contain.
func hasControlChars(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}
