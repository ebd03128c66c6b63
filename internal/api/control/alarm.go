package control

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"rhid/internal/api/alarm"
)

// Alarm is a condition that needs an operator's attention. Code decides by its fields; Detail and Advice are for people.
type Alarm struct {
	Code    string    `json:"code"` // docs/reference/alarms.md lists them
	What    string    `json:"what"`
	Service string    `json:"service,omitempty"` // the affected service, if any
	Node    string    `json:"node,omitempty"`    // the node that raised it, unless that is this one
	Since   time.Time `json:"since,omitzero"`
	Detail  string    `json:"detail"`
	Drill   bool      `json:"drill,omitempty"` // caused by a drill alone

	// Onset is when the fault behind a critical alarm began, if a failover may still end it. Only a Status has it.
	Onset time.Time `json:"onset,omitzero"`

	AlarmFields

	// LinkAlarms sets the remaining fields.
	Severity string `json:"severity,omitempty"` // critical, warning or info
	Follows  string `json:"follows,omitempty"`  // the ID of the leading alarm that explains it: code, what, and "on" its node
	Advice   string `json:"advice,omitempty"`   // what to do, in plain English
}

// ID names an alarm among those of one status.
func (a *Alarm) ID() string {
	if a.Node == "" {
		return a.Code + " " + a.What
	}
	return a.Code + " " + a.What + " on " + a.Node
}

// Row returns the catalogue's row for the alarm's code and cause.
func (a *Alarm) Row() alarm.Row { return alarm.Lookup(a.Code).For(a.Cause) }

// describe sets the fields that come from the catalogue.
func (a *Alarm) describe() {
	row := a.Row()
	a.Severity = string(row.Severity)
	a.Advice = alarm.Plain(row.English.Advice)
}

// AlarmFields are the facts of an alarm besides its code and subject. The alarm, its journal records and its notifications
// all embed this type, so a new field is declared only here.
type AlarmFields struct {
	Cause         alarm.Cause `json:"cause,omitempty"`          // which of the code's possible faults the evidence shows
	AffectedNode  string      `json:"affected_node,omitempty"`  // the node that it is about, if it singles one out
	InvolvedNodes []string    `json:"involved_nodes,omitempty"` // other nodes whose failure would explain it
	Router        string      `json:"router,omitempty"`         // the router or local routing daemon that it is about
	Ports         []int       `json:"ports,omitempty"`          // the TCP ports that fail; of probes-filtered, those whose probes are dropped
}

// FieldTexts returns every field by its JSON name, for receivers that take only text. Spaces separate the items of a
// list, and a field that is not set is empty.
func (f AlarmFields) FieldTexts() map[string]string {
	texts := map[string]string{}
	for field, value := range reflect.ValueOf(f).Fields() {
		var items []string
		if value.Kind() == reflect.Slice {
			for i := range value.Len() {
				items = append(items, fmt.Sprint(value.Index(i)))
			}
		} else if !value.IsZero() {
			items = append(items, fmt.Sprint(value))
		}
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		texts[name] = strings.Join(items, " ")
	}
	return texts
}

// AsAlarm returns the alarm that an event of the kind alarm records, with its severity and advice. Node and Since stay empty.
func (e *Event) AsAlarm() Alarm {
	a := Alarm{Code: e.Code, What: e.Subject, Service: e.Service, Detail: e.Detail, Drill: e.Drill}
	if e.Alarm != nil {
		a.AlarmFields = *e.Alarm
	} else {
		a.Upgrade()
	}
	a.describe()
	return a
}

// The severities of alarms, as JSON and metrics spell them.
const (
	Critical = string(alarm.Critical)
	Warning  = string(alarm.Warning)
	Info     = string(alarm.Info)
)

// Severity returns the severity that the catalogue gives a code.
func Severity(code string) string { return string(alarm.Lookup(code).Severity) }

// Shared reports whether the catalogue has a code as cluster-wide: all nodes raise it together, and it counts as one alarm.
func Shared(code string) bool { return alarm.Lookup(code).Scope == alarm.ClusterWide }
