//go:build integration

package wan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/services"
)

const statusInterval = 250 * time.Millisecond

// monitor polls the status of every node, and prints a timeline if the test fails.
type monitor struct {
	mu         sync.Mutex
	status     map[string]*control.Status // of the nodes that answer
	announcers []string                   // in the order in which they began to announce
	alarms     map[string]bool            // all that were raised
	ignored    string                     // the code of an alarm that is expected
	timeline   []string
	lastCause  string // of the latest announcement; a summary of failures leaves the timeline out
}

func startMonitor(t *testing.T, nodes []*lab.Node) *monitor {
	t.Helper()
	m := &monitor{status: map[string]*control.Status{}, alarms: map[string]bool{}}
	var polling sync.WaitGroup
	for _, node := range nodes { // a paused daemon must not hold up the others
		polling.Go(func() {
			for tick := time.Tick(statusInterval); t.Context().Err() == nil; <-tick {
				m.poll(node)
			}
		})
	}
	t.Cleanup(func() {
		if polling.Wait(); t.Failed() {
			t.Log("the last announcement came from", m.lastCause)
			slices.Sort(m.timeline)
			t.Logf("== timeline\n%s", strings.Join(m.timeline, "\n"))
		}
	})
	return m
}

func (m *monitor) poll(node *lab.Node) {
	var status *control.Status // nil while rhid is not running
	if answer, ok := labcluster.TryStatus(node); ok {
		status = &answer
		// Every node is polled, and its peers only repeat its alarms later.
		status.Alarms = slices.DeleteFunc(status.Alarms, func(a control.Alarm) bool { return a.Node != "" })
	}
	if previous := m.update(node.Name, status); describe(previous) != describe(status) {
		m.record(node.Name, describe(status))
	}
}

func (m *monitor) update(host string, status *control.Status) (previous *control.Status) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if previous, m.status[host] = m.status[host], status; status == nil {
		return previous
	}
	if isAnnouncing(status) && !isAnnouncing(previous) {
		m.announcers = append(m.announcers, host)
		m.lastCause = fmt.Sprintf("%s (%s), beside", host, status.Services[0].Reason.Code)
		for _, other := range hosts() {
			if s := m.status[other]; s != nil && other != host {
				m.lastCause += fmt.Sprintf(" %s (%s, %s)", other, s.Services[0].Fitness, s.Services[0].Reason.Code)
			}
		}
	}
	status.Alarms = slices.DeleteFunc(status.Alarms, func(a control.Alarm) bool { return a.Code == m.ignored })
	for _, alarm := range status.Alarms {
		m.alarms[fmt.Sprintf("%s on %s (%s)", alarm.Code, host, alarm.Detail)] = true
	}
	return previous
}

func (m *monitor) ignore(code string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ignored = code
}

func isAnnouncing(s *control.Status) bool {
	return s != nil && (s.Services[0].Verdict == services.Announce || s.Services[0].Verdict == services.Hold)
}

func describe(s *control.Status) string {
	if s == nil {
		return "not running"
	}
	alarms := make([]string, len(s.Alarms))
	for i, alarm := range s.Alarms {
		alarms[i] = alarm.Code
	}
	service := &s.Services[0]
	return fmt.Sprintf("%v, %v, alarms %v, %s: %s", service.Verdict, service.Fitness, alarms, service.Reason.Code, service.Reason.Evidence)
}

func (m *monitor) record(source, event string) { m.recordAt(time.Now(), source, event) }

func (m *monitor) recordAt(at time.Time, source, event string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.timeline = append(m.timeline, at.Format("15:04:05.00 ")+source+": "+event)
}

func (m *monitor) nodesWhere(matches func(*control.Status) bool) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(hosts(), func(host string) bool { return m.status[host] == nil || !matches(m.status[host]) })
}

// history returns the new announcers and the alarms since the last reset.
func (m *monitor) history() (announcers, alarms []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.announcers), slices.Sorted(maps.Keys(m.alarms))
}

func (m *monitor) reset() {
	m.record("test", "steady state")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.announcers = nil
	clear(m.alarms)
}
