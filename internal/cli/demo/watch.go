package demo

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/announce/bgp/router"
)

// watcher prints every change of the router's table, and lets the script wait for one.
type watcher struct {
	router *router.Router
	out    io.Writer
	start  time.Time

	mu      sync.Mutex
	rows    map[string]string // route attributes, by prefix and node
	at      time.Time         // of the newest change
	changed chan struct{}     // closed and replaced at every change
}

// run follows the table until ctx ends.
func (w *watcher) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.router.Changes():
		}
		w.compare(w.router.Paths(), time.Now())
	}
}

func (w *watcher) compare(paths []router.Path, now time.Time) {
	rows := map[string]string{}
	for _, p := range paths {
		rows[p.Prefix.String()+" from "+p.From] = p.Attributes()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var lines []string
	for k, v := range rows {
		switch old, ok := w.rows[k]; {
		case !ok:
			lines = append(lines, fmt.Sprintf("+ %s: %s", k, v))
		case old != v:
			lines = append(lines, fmt.Sprintf("~ %s: %s", k, v))
		}
	}
	for k := range w.rows {
		if _, ok := rows[k]; !ok {
			lines = append(lines, "- "+k)
		}
	}
	if len(lines) == 0 {
		return
	}
	slices.Sort(lines)
	for _, l := range lines {
		fmt.Fprintf(w.out, "  %8.3fs  router  %s\n", now.Sub(w.start).Seconds(), l)
	}
	w.rows = rows
	w.at = now
	close(w.changed)
	w.changed = make(chan struct{})
}

// wait returns when the table first had the wanted holders, or an error after limit.
func (w *watcher) wait(ctx context.Context, what string, want holders) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for {
		w.mu.Lock()
		ok := want.matches(w.rows)
		at := w.at
		changed := w.changed
		w.mu.Unlock()
		if ok {
			return at, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		}
	}
}

// announcersOf names the hosts that announce a prefix, in alphabetical order.
func announcersOf(rows map[string]string, prefix string) string {
	var names []string
	for k := range rows {
		if name, ok := strings.CutPrefix(k, prefix+" from "); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}
