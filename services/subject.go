package services

import "strings"

// SubjectKind is the type of thing that a Subject names.
type SubjectKind string

// The kinds of subject.
const (
	SubjectCluster SubjectKind = "cluster" // has no name
	SubjectNode    SubjectKind = "node"
	SubjectSite    SubjectKind = "site"
	SubjectService SubjectKind = "service"
	SubjectGroup   SubjectKind = "group"
)

// Subject is what an operator override, a drill or a simulated failure is about:
// cluster, node:NAME, site:NAME, service:NAME[@NODE] or group:NAME[@NODE].
type Subject struct {
	Kind   SubjectKind
	Name   string
	OnNode bool // a service or group is limited to Node
	Node   string
}

// ParseSubject splits a subject. It validates neither the kind nor the names.
func ParseSubject(text string) Subject {
	kind, name, _ := strings.Cut(text, ":")
	s := Subject{Kind: SubjectKind(kind), Name: name}
	if s.NamesServices() {
		s.Name, s.Node, s.OnNode = strings.Cut(name, "@")
	}
	return s
}

// ParseTarget splits the target of a switch, which is NODE or site:NAME.
func ParseTarget(text string) Subject {
	if s := ParseSubject(text); s.Kind == SubjectSite && s.Name != "" {
		return s
	}
	return Subject{Kind: SubjectNode, Name: text}
}

// NamesServices reports that the subject is a service or a group.
func (s Subject) NamesServices() bool { return s.Kind == SubjectService || s.Kind == SubjectGroup }

// String returns the subject as an operator writes it.
func (s Subject) String() string {
	switch {
	case s.OnNode:
		return string(s.Kind) + ":" + s.Name + "@" + s.Node
	case s.Name == "":
		return string(s.Kind)
	default:
		return string(s.Kind) + ":" + s.Name
	}
}
