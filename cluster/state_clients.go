package cluster

import (
	"fmt"
	"net/netip"
	"time"
)

// ClientVerdict is what a node's own traffic shows about its clients, while probes of the service are lost.
type ClientVerdict string

// The verdicts.
const (
	ClientsServed     ClientVerdict = "served"     // new connections complete, or UDP requests are answered
	ClientsFailing    ClientVerdict = "failing"    // attempts arrive and none completes, or old connections get no answer
	ClientsOverloaded ClientVerdict = "overloaded" // attempts fail because the accept queue is full
	ClientsUnknown    ClientVerdict = "unknown"    // packets arrive, but no client has tried
	ClientsCutOff     ClientVerdict = "cut-off"    // nothing arrives, not even the node's own probes
)

// ClientVerdicts returns all verdicts, the worst first.
func ClientVerdicts() []ClientVerdict {
	return []ClientVerdict{ClientsFailing, ClientsOverloaded, ClientsCutOff, ClientsServed, ClientsUnknown}
}

// ClientEvidence is the verdict on one port of a VIP, with the counts behind it. It has nothing about any single client.
type ClientEvidence struct {
	VIP     netip.Prefix  `json:"vip"`
	Port    uint16        `json:"port,omitempty"` // 0 for any, if the service lists none
	UDP     bool          `json:"udp,omitempty"`
	Verdict ClientVerdict `json:"verdict"`

	Seconds   float64 `json:"seconds"`             // the period of Attempts and Completed
	Attempts  int     `json:"attempts,omitempty"`  // new connections, or UDP requests; a sample of them under high load
	Completed int     `json:"completed,omitempty"` // or answered
	Working   int     `json:"working,omitempty"`   // established connections that carry data
	Stalled   int     `json:"stalled,omitempty"`   // established connections whose client gets no answer
}

// String returns, for example, "port 8583: 0 of 14 new connections completed in 2 s; 6 old ones work".
func (e ClientEvidence) String() string {
	period := fmt.Sprintf("%g s", time.Duration(e.Seconds*float64(time.Second)).Round(100*time.Millisecond).Seconds())
	subject := fmt.Sprint("port ", e.Port)
	attempt := "new connection"
	outcome := "completed"
	switch {
	case e.Port == 0:
		subject = "all ports"
	case e.UDP:
		subject = "UDP " + subject
		attempt = "request"
		outcome = "answered"
	}
	text := fmt.Sprintf("%s: %d of %d %ss %s in %s", subject, e.Completed, e.Attempts, attempt, outcome, period)
	switch {
	case e.Verdict == ClientsCutOff:
		return fmt.Sprintf("%s: no packet arrived in %s", subject, period)
	case e.Attempts == 0:
		text = fmt.Sprintf("%s: no %s in %s", subject, attempt, period)
	}
	switch {
	case e.Working == 1:
		text += "; 1 old one works"
	case e.Working > 1:
		text += fmt.Sprintf("; %d old ones work", e.Working)
	case e.Stalled == 1:
		text += "; 1 old one gets no answer"
	case e.Stalled > 1:
		text += fmt.Sprintf("; %d old ones get no answer", e.Stalled)
	}
	if e.Verdict == ClientsOverloaded {
		text += "; the accept queue is full"
	}
	return text
}

// IsOutage reports that new clients are not served.
func (e ClientEvidence) IsOutage() bool {
	return e.Verdict == ClientsFailing || e.Verdict == ClientsOverloaded
}
