package cli

import (
	"slices"
	"strings"

	"rhid/services"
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
func joinEqualChanges(changes []services.Change) []string {
	var shared sharedLines
	withoutSubject := map[string]services.Change{}
	for _, change := range changes {
		change.Path = slices.Clone(change.Path)
		var subject string
		if field := subjectOf(&change); field != nil {
			subject = *field
			*field = ""
		}
		shared.add(change.String(), subject)
		withoutSubject[change.String()] = change
	}
	lines := make([]string, len(shared.texts))
	for i, text := range shared.texts {
		change := withoutSubject[text]
		if field := subjectOf(&change); field != nil {
			*field = strings.Join(shared.subjects[text], ", ")
			if len(shared.subjects[text]) > 1 {
				*field = "{" + *field + "}"
			}
		}
		lines[i] = change.String()
	}
	return lines
}

// subjectOf returns the field of a change that names its service, node, site or health check, or nil.
func subjectOf(change *services.Change) *string {
	switch {
	case change.Kind == services.ChangeCheck:
		return &change.Name
	case len(change.Path) > 2 && slices.Contains([]string{"services", "nodes", "sites", "checks"}, change.Path[0]):
		return &change.Path[1]
	default:
		return nil
	}
}
