package control

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/prose"
)

// This file has the words of the commands that wait.

// ClockTime formats the end of a wait, which is at most minutes away, in the local time zone.
func ClockTime(t time.Time) string { return t.Local().Format(time.TimeOnly) }

// DescribeServing says who serves the services that are moving or failing. If none is, it does so for all.
func DescribeServing(all []Service) string {
	const mostServices = 5
	var unsettled, settled []string
	for i := range all {
		if s := &all[i]; s.isMoving() || s.Delivered().Fails() {
			unsettled = append(unsettled, s.describeServing())
		} else {
			settled = append(settled, s.describeServing())
		}
	}
	if unsettled == nil {
		return prose.List(settled, mostServices)
	}
	return prose.List(unsettled, mostServices)
}

func (s *Service) isMoving() bool {
	isElected := func(h Holder) bool { return slices.Contains(s.Election.Elected, h.Node) }
	isAwaited := s.Election != nil && (len(s.Election.Returning) > 0 ||
		len(s.Holders) != len(s.Election.Elected) || slices.ContainsFunc(s.Holders, func(h Holder) bool { return !isElected(h) }))
	return isAwaited || len(s.Handovers) > 0 || s.Shift != nil
}

// describeServing names the nodes at which the service is shown to work. Without such evidence it names the announcers.
func (s *Service) describeServing() string {
	var nodes []string
	for _, e := range s.Evidence {
		if e.State == StateUp {
			nodes = append(nodes, e.Nodes...)
		}
	}
	note := ""
	switch {
	case s.Delivered().Fails():
		note = " (clients fail)"
	case nodes == nil && len(s.Holders) > 0:
		note = " (unverified)"
		for _, h := range s.Holders {
			nodes = append(nodes, h.Node)
		}
	}
	if nodes == nil { // This node may only have lost contact with the active one.
		return s.Name + " by no known node" + note
	}
	slices.Sort(nodes)
	return s.Name + " by " + strings.Join(slices.Compact(nodes), " and ") + note
}
