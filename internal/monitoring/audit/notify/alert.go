package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// The states of an alarm, as the journal and the receivers spell them.
const (
	stateFiring   = "begins"
	stateResolved = "ends"
)

// failoverLifetime is how long the alert for a failover stays firing. Alertmanager does not route an alert that
// has already ended.
const failoverLifetime = 5 * time.Minute

// Alert is an alarm that fired or resolved, or an event.
type Alert struct {
	ID       string    `json:"id"`   // the same when firing and resolved, from any sender
	Name     string    `json:"name"` // the alarm's code, or the kind of the event
	Subject  string    `json:"subject"`
	Service  string    `json:"service,omitempty"`
	Host     string    `json:"host,omitempty"` // empty for a cluster-wide alarm
	Severity string    `json:"severity"`
	State    string    `json:"state"` // begins, ends, or what happened
	Detail   string    `json:"detail,omitempty"`
	Began    time.Time `json:"began"`
	Ends     time.Time `json:"ends"` // in a year for a firing alarm

	ServiceState      control.ServiceState `json:"service_state,omitempty"`        // when the alarm began, or its cause changed
	ServiceStateAtEnd control.ServiceState `json:"service_state_at_end,omitempty"` // when the alarm ended

	control.AlarmFields

	Advice  string `json:"advice,omitempty"`  // what to do about the alarm
	Updated bool   `json:"updated,omitempty"` // the alarm was sent before, and new evidence has changed its advice

	ServiceDescription string `json:"service_description,omitempty"`
	NodeDescription    string `json:"node_description,omitempty"`
	SiteDescription    string `json:"site_description,omitempty"`

	Drill  bool     `json:"drill,omitempty"`  // caused by a drill, not by a fault
	Active []string `json:"active,omitempty"` // nodes that announce the service of a resolved alarm

	event    control.Event
	recordID uint64       // of an event's journal record; zero for an alarm
	source   sourceRecord // the journal record that the alert tells of
	maxText  int          // byte limit of Text; zero for none

	mergedFields []control.AlarmFields // of the other alarms that share this alert's line
}

// sourceRecord identifies a record in the journal. It is zero for an alert without one.
type sourceRecord struct {
	node string
	id   uint64
}

func (a Alert) isAlarm() bool { return a.event.Kind == "alarm" }

func (a Alert) drillMark() string {
	if a.Drill {
		return "[DRILL] "
	}
	return ""
}

// currentState returns the latest state of the alert's service, or "".
func (a Alert) currentState() control.ServiceState {
	if a.State == stateResolved {
		return a.ServiceStateAtEnd
	}
	return a.ServiceState
}

// Text returns the alert as one line without control characters. A firing alarm or a failover ends with its fields
// and its advice. If the line is too long for the receiver, the evidence is cut and that ending stays.
func (a Alert) Text() string {
	text := printable(a.drillMark() + strings.TrimSpace(a.statement()))
	ending := a.ending()
	switch {
	case a.maxText == 0:
		return text + ending
	case len(ending) > a.maxText/2:
		return truncate(text+ending, a.maxText)
	default:
		return truncate(text, a.maxText-len(ending)) + ending
	}
}

// ending returns the fields and the advice. A resolved alarm needs neither.
func (a Alert) ending() (text string) {
	if a.State == stateResolved {
		return ""
	}
	if fields := a.fieldsText(); fields != "" {
		text = " | " + fields
	}
	if a.Advice != "" {
		text += " | What to do: " + printable(a.Advice)
	}
	return text
}

// statement says what has happened.
func (a Alert) statement() string {
	at := ""
	if a.Host != "" {
		at = " at " + a.Host
	}
	if description := a.Description(); description != "" {
		at += " (" + description + ")"
	}
	state := ""
	if current := a.currentState(); current != "" {
		state = fmt.Sprintf("%s is %s; ", a.Service, current)
	}
	if a.isAlarm() && a.State == stateResolved {
		text := fmt.Sprintf("RESOLVED: %s, after %s", a.Subject, formatDuration(a.Ends.Sub(a.Began)))
		if len(a.Active) > 0 {
			text += ", active on " + strings.Join(a.Active, " and ")
		}
		return text + "; " + state + "was " + a.Name + at
	}
	verb := a.State
	if a.Updated {
		verb = "continues with new advice"
	}
	return fmt.Sprintf("%s: %s %s %s%s: %s%s", a.Severity, a.Name, a.Subject, verb, at, state, a.Detail)
}

// Message is a batch of alerts.
type Message struct {
	Cluster string  `json:"cluster"`
	Sender  string  `json:"sender"` // the sending node
	Alerts  []Alert `json:"alerts"`
}

// Text returns one line for each alert, and one for the same alarm on several nodes.
func (m Message) Text() string {
	var texts []string
	for _, l := range linesOf(m.Alerts) {
		texts = append(texts, l.Text())
	}
	return strings.Join(texts, "\n")
}

// alertID returns the ID of an event's alert. It is the same on every node, which deduplicates cluster-wide
// alarms.
func alertID(e *control.Event) string {
	switch {
	case e.Kind != "alarm":
		return fmt.Sprintf("%s %s at %s %d", e.Kind, e.Subject, e.Node, e.Time.UnixMicro())
	case e.Drill: // a separate ID keeps a drill from hiding the same alarm for a real fault
		return "drill " + e.Code + " " + e.Subject
	case isSameOnAllNodes(e):
		return e.Code + " " + e.Subject
	default:
		return e.Code + " " + e.Subject + " at " + e.Node
	}
}

// isSameOnAllNodes reports whether an alarm is one fault, whichever nodes raise it. A narrow link is not cluster-wide only because some
// nodes may not notice it.
func isSameOnAllNodes(e *control.Event) bool {
	return control.Shared(e.Code) || (e.Alarm != nil && e.Alarm.Cause == alarm.CauseNarrowLink)
}

func (n *Notifier) newAlert(e *control.Event) Alert {
	a := Alert{
		ID: alertID(e), Name: e.Kind, Subject: e.Subject, Service: e.Service, Host: e.Node, Severity: "info",
		State: e.What, Detail: e.Detail, Began: e.Time, Ends: e.Time, Drill: e.Drill, ServiceState: e.ServiceState, event: *e,
	}
	if e.Kind == "alarm" {
		a.setAlarm(e)
	}
	if e.Kind == control.EventFailover {
		a.Severity = "warning"
		a.Ends = e.Time.Add(failoverLifetime)
		if e.Alarm != nil {
			a.AlarmFields = *e.Alarm
		}
	}
	n.describe(&a)
	return a
}

// setAlarm sets the fields that only the alert of an alarm has, from the alarm's event.
func (a *Alert) setAlarm(e *control.Event) {
	raised := e.AsAlarm()
	a.Name = raised.Code
	a.Severity = raised.Severity
	a.AlarmFields = raised.AlarmFields
	a.Advice = raised.Advice
	switch {
	case raised.Code == control.AlarmCannotServe: // the receivers of the affected node's site get it, whichever node raises it
		a.Host = raised.AffectedNode
	case isSameOnAllNodes(e):
		a.Host = ""
	}
}

func (n *Notifier) matchesFilters(a *Alert) bool {
	levels := []string{"info", "warning", "critical"}
	hasSeverity := a.event.Kind == "alarm" || a.event.Kind == control.EventFailover
	severityMatches := !hasSeverity || slices.Index(levels, a.Severity) >= slices.Index(levels, n.conf.Severity)
	serviceMatches := len(n.conf.Services) == 0 || slices.Contains(n.conf.Services, a.Service)
	siteMatches := len(n.conf.Sites) == 0 || a.Host == "" || slices.Contains(n.conf.Sites, n.Sites[a.Host])
	return severityMatches && serviceMatches && siteMatches
}
