// Package alarm is the catalogue of alarms. It has one Row for each code, which says how serious the alarm is, what
// can cause it, and what an operator should do about it. Status, the page, doctor, metrics and notifications all read
// these rows, and the tables of docs/reference/alarms.md are generated from them.
//
// A new alarm needs a row in one of the files rows_*.go, and the code that raises it. A critical alarm also needs a
// Prometheus rule. The package does no I/O, and imports no other package of rhid.
package alarm

import (
	"slices"
	"strings"
)

// Row describes the alarms of one code. A row must state every field but Links and Variants, even where the value
// is the zero value, so that no property of an alarm is left to a default. A test enforces that.
type Row struct {
	Code     string
	Severity Severity
	Scope    Scope
	// Headline is the condition that the alarm gives its service on the status page.
	Headline Condition
	// FromDrift means that nodes with different configurations can cause the alarm on healthy hosts.
	FromDrift bool
	// Follows lists the alarms that can be the cause of this one, in the order in which they are tried. Only a critical
	// alarm can be the cause of a critical alarm, so that a receiver of critical alarms always hears of an outage.
	Follows []Rule

	// Grade and Command make the alarm's finding in `rhid doctor`.
	Grade   Grade
	Command Command

	English, Chinese Text
	// Links are the pages of the manual that say more, relative to the folder docs.
	Links []string

	// Variants give more specific advice for the alarms whose evidence shows a cause.
	Variants []Variant
}

// Severity says whether clients are affected. A fault that makes clients fail raises a critical alarm, besides any warnings.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // clients fail, or another host takes their traffic
	Warning  Severity = "warning"  // clients are served, but something needs repair
	Info     Severity = "info"
)

// Rank orders the severities. The most serious has the highest rank.
func (s Severity) Rank() int { return slices.Index([]Severity{Info, Warning, Critical}, s) }

// Scope says which nodes raise an alarm.
type Scope string

// The scopes.
const (
	ClusterWide Scope = "cluster" // all nodes raise the alarm together, and it counts once
	OneNode     Scope = "node"    // only one node can detect the alarm, and tells the others
)

// Text describes an alarm in one language. Its only markup is backquotes around commands and settings; see Plain.
type Text struct {
	Title   string // a few words
	Meaning string // full sentences that say what has happened
	Advice  string // full sentences that say what to do, and need no other row to be understood
}

// Plain returns a text of the catalogue for a terminal, an SMS or a web page, with quotation marks for its backquotes.
func Plain(text string) string { return strings.ReplaceAll(text, "`", `"`) }

// Section is a group of rows, which has one table in the manual.
type Section struct {
	English, Chinese string // the heading
	Rows             []Row
}

// Sections returns the whole catalogue in the order of the manual.
func Sections() []Section {
	return []Section{
		{English: "Traffic loss", Chinese: "流量损失", Rows: trafficRows()},
		{English: "Reduced redundancy", Chinese: "冗余降低", Rows: redundancyRows()},
		{English: "Configuration and host", Chinese: "配置与主机", Rows: hostRows()},
		{English: "Gossip and authentication", Chinese: "Gossip 与认证", Rows: gossipRows()},
	}
}

// Rows returns every row in the order of the manual.
func Rows() []Row {
	var all []Row
	for _, section := range Sections() {
		all = append(all, section.Rows...)
	}
	return all
}

var rowsByCode = indexRows() //nolint:gochecknoglobals // a constant table

func indexRows() map[string]Row {
	index := map[string]Row{}
	for _, row := range Rows() {
		index[row.Code] = row
	}
	return index
}

// Lookup returns the row of a code. The caller must not modify the row's slices.
//
// A code without a row comes from a node that runs a newer release. It gets the row of a warning, so that it still shows.
func Lookup(code string) Row {
	if row, known := rowsByCode[code]; known {
		return row
	}
	return Row{
		Code: code, Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
		Follows: nil,
		Grade:   GradeWarning, Command: "rhid status # on the node that raises it, whose release knows this alarm",
		English: Text{
			Title:   code,
			Meaning: "A node that runs a newer release of rhid has raised an alarm that this release does not know.",
			Advice:  "Run `rhid status` on the node that has raised the alarm. Its newer release has the advice.",
		},
		Chinese: Text{
			Title:   code,
			Meaning: "运行较新版本 rhid 的节点发出了本版本不认识的告警。",
			Advice:  "在发出告警的节点上执行 `rhid status`，较新的版本会给出处理办法。",
		},
	}
}
