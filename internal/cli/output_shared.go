package cli

import (
	"regexp"
	"slices"
	"strings"
)

// sharedLines collects the subjects of which the same is said, so that it can be printed once.
type sharedLines struct {
	texts    []string // in the order in which they were first added
	subjects map[string][]string
}

func (s *sharedLines) add(text, subject string) {
	if s.subjects == nil {
		s.subjects = map[string][]string{}
	}
	if s.subjects[text] == nil {
		s.texts = append(s.texts, text)
	}
	if !slices.Contains(s.subjects[text], subject) {
		s.subjects[text] = append(s.subjects[text], subject)
	}
}

// joinEqualChanges gives one line to a change that is the same for several services, nodes, sites or health checks, as
// after an edit of the defaults: "services.{atm, pos}.failback.delay: 1m -> 5s".
func joinEqualChanges(changes []string) []string {
	const placeholder = "\x00"
	setting := regexp.MustCompile(`^((?:services|nodes|sites|checks)\.)([^. :]+)(\..*)$`)
	effect := regexp.MustCompile(`^(check )(\S+)( changes| ends| is new)$`)
	var shared sharedLines
	for _, change := range changes {
		parts := setting.FindStringSubmatch(change)
		if parts == nil {
			parts = effect.FindStringSubmatch(change)
		}
		if parts == nil {
			shared.add(change, "")
		} else {
			shared.add(parts[1]+placeholder+parts[3], parts[2])
		}
	}
	lines := make([]string, len(shared.texts))
	for i, text := range shared.texts {
		names := strings.Join(shared.subjects[text], ", ")
		if len(shared.subjects[text]) > 1 {
			names = "{" + names + "}"
		}
		lines[i] = strings.Replace(text, placeholder, names, 1)
	}
	return lines
}
