package services

import "strings"

// Change is one thing that a new configuration changes.
type Change struct {
	Kind   ChangeKind `json:"kind"`
	Path   []string   `json:"path,omitempty"` // the keys that lead to a setting; the item of a list has its name as its key
	Name   string     `json:"name,omitempty"` // of a session, health check or VIP
	Effect string     `json:"effect"`         // for people, such as "1m -> 5s" or "is new"
}

// ChangeKind says what a Change is about.
type ChangeKind string

// The kinds of Change.
const (
	ChangeSetting ChangeKind = "setting"
	ChangeSession ChangeKind = "session"
	ChangeCheck   ChangeKind = "check"
	ChangeVIP     ChangeKind = "vip"
)

// String returns the change as one line.
func (c Change) String() string {
	switch c.Kind {
	case ChangeSetting:
		return strings.Join(c.Path, ".") + ": " + c.Effect
	case ChangeSession:
		return "BGP session with " + c.Name + " " + c.Effect
	case ChangeVIP:
		return "VIP " + c.Name + " " + c.Effect
	default:
		return string(c.Kind) + " " + c.Name + " " + c.Effect
	}
}
