package notify

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"rhid/internal/sys/prose"
)

// printable joins lines, and spells out control characters so that they cannot forge a log line or drive a terminal.
func printable(text string) string {
	var out strings.Builder
	for _, r := range text {
		switch {
		case r == '\n' || r == '\t':
			out.WriteByte(' ')
		case unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control):
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}

// truncate limits text to maxBytes, at a character boundary.
func truncate(text string, maxBytes int) string { return prose.Abbreviate(text, maxBytes, "...") }

func formatDuration(d time.Duration) string {
	switch {
	case d < 10*time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	default:
		return fmt.Sprintf("%.1f h", d.Hours())
	}
}
