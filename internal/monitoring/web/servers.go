package web

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
)

// serverQuery is the page's latest list of servers. All clients share it, and a page does not wait for a node that hangs.
type serverQuery struct {
	last    *control.Servers // nil before the first answer
	askedAt time.Time
	answer  chan control.Servers // nil unless a query is in flight
}

func (q *serverQuery) latest(ctx context.Context, src Source) control.Servers {
	if time.Since(q.askedAt) > reportLifetime {
		*q = serverQuery{}
	}
	if q.answer == nil && time.Since(q.askedAt) >= peerQueryInterval {
		answer := make(chan control.Servers, 1)
		q.answer = answer
		q.askedAt = time.Now()
		go func() {
			servers, _ := src.Servers(context.WithoutCancel(ctx), nil) //nolint:errcheck // the page then lacks the section
			answer <- servers
		}()
	}
	if q.answer != nil {
		select {
		case servers := <-q.answer:
			q.last = &servers
			q.answer = nil
		case <-time.After(time.Until(q.askedAt.Add(firstResponseWait))):
		}
	}
	if q.last == nil {
		return control.Servers{}
	}
	return *q.last
}

// serverList is the servers that match the search. Those that are not up everywhere come first.
type serverList struct {
	Listed     []serverRow
	Omitted    int
	Unanswered []string
}

type serverRow struct{ *control.Server }

func listServers(all control.Servers, find string) serverList {
	var odd, usual []serverRow
	for i := range all.Servers {
		s := &all.Servers[i]
		switch {
		case !matchesSearch(fmt.Sprintln(s.Services, s.Title(), s.Address), find):
		case slices.ContainsFunc(s.Nodes, func(at control.ServerAt) bool { return at.State != checks.ServerUp }):
			odd = append(odd, serverRow{s})
		default:
			usual = append(usual, serverRow{s})
		}
	}
	rows := slices.Concat(odd, usual)
	listed := min(len(rows), maxServices)
	return serverList{Listed: rows[:listed], Omitted: len(rows) - listed, Unanswered: all.Unanswered}
}

// ActivePlaces names where the server is not a backup.
func (r serverRow) ActivePlaces() string {
	if places, _ := r.ActiveIn(); places != nil && r.Name != "" {
		return strings.Join(places, ", ")
	}
	return "–"
}
