package cli

import (
	"io"
	"regexp"
	"strings"
	"testing"
)

func TestSwitchesAreShownWithoutValues(t *testing.T) {
	plainWatch := regexp.MustCompile(`watch +refresh every second`)
	for _, args := range [][]string{{"status", "--help"}, {"help", "status"}, {"man"}} {
		var text strings.Builder
		run(args, &text, io.Discard)
		if !plainWatch.MatchString(text.String()) || strings.Contains(text.String(), "true|false") {
			t.Errorf("rhid %s does not show --watch as users type it:\n%s", strings.Join(args, " "), &text)
		}
	}
}
