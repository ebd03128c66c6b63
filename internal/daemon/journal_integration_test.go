//go:build integration

package daemon

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/audit/journal"
)

// records are those of one node in the journal of another.
func (f *fleet) records(at, of string) ([]journal.Record, error) {
	all, err := journal.Read(filepath.Join(f.dir, at, "journal"), func(r *journal.Record) bool { return r.Node == of && r.Kind != "journal" })
	for i := range all {
		all[i].N, all[i].Prev = 0, ""
	}
	return all, err
}

// TestAuditorsQuestion: who moved the service last night, on what evidence, and what did
// clients see? Every host has the same answer, also that of a host that has died since.
func TestAuditorsQuestion(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t, sharing(srv.Addr().String()), "a1", "a2", "b1")
	f.start(f.names...)
	f.holders("a1")
	f.announced("a1")
	f.intend("b1", control.Intent{Kind: "drain", Subject: "node:a1", Why: "CHG1"})
	f.holders("a2")
	f.announced("a2")
	f.nodes["a2"].kill()
	f.holders("b1")
	// The router knows that b1 holds it before the others do.
	for _, at := range []string{"a1", "b1"} {
		f.eventually(at+" has the answer", func() error { return f.lacks(at, "a1", "a2", "b1") })
	}
	for _, of := range f.names {
		f.eventually("a1 and b1 have the same record of "+of, func() error {
			a, aerr := f.records("a1", of)
			b, berr := f.records("b1", of)
			if d := cmp.Diff(a, b); d != "" || len(a) == 0 {
				return errors.Join(aerr, berr, errors.New("not so: "+d))
			}
			return nil
		})
	}
	for _, at := range []string{"a1", "b1"} {
		if c, err := journal.Verify(filepath.Join(f.dir, at, "journal")); err != nil || len(c.Problems) > 0 {
			t.Errorf("%s: %+v, %v", at, c, err)
		}
	}
}

// announced waits until a1 and b1 have it in their journals that a node has read its route
// back. A router has that route before, and the next node may be as quick.
func (f *fleet) announced(of string) {
	f.t.Helper()
	for _, at := range []string{"a1", "b1"} {
		f.eventually("the takeover by "+of+" is in the journal of "+at, func() error {
			all, err := f.records(at, of)
			if err == nil && !slices.ContainsFunc(all, func(r journal.Record) bool { return r.Kind == "route" && r.What == "announced" }) {
				err = errors.New("it is not")
			}
			return err
		})
	}
}

// lacks says what is missing in a node's answer: the evidence, or who held the service,
// one after the other.
func (f *fleet) lacks(at string, want ...string) error {
	all, err := journal.Read(filepath.Join(f.dir, at, "journal"), func(*journal.Record) bool { return true })
	if err != nil {
		return err
	}
	for _, e := range []journal.Record{
		{Event: control.Event{Node: "b1", Kind: "intent", What: "drain set", Detail: "CHG1"}},
		{Event: control.Event{Node: "a1", Kind: "service", What: "withdraw"}},
		{Event: control.Event{Node: "a1", Kind: "route", What: "withdrawn", Detail: "withdrawn everywhere"}},
		{Event: control.Event{Node: "b1", Kind: "node", What: "dead"}},
	} {
		if !slices.ContainsFunc(all, func(r journal.Record) bool {
			return r.Node == e.Node && r.Kind == e.Kind && r.What == e.What && strings.Contains(r.Detail, e.Detail)
		}) {
			return fmt.Errorf("nothing says that %s: %s %s (%s)", e.Node, e.Kind, e.What, e.Detail)
		}
	}
	held, err := f.nodes[at].client.Held(f.t.Context(), time.Hour)
	var got []string
	for _, h := range held {
		if h.From.IsZero() {
			f.t.Errorf("%s says that %s holds it for ever", at, h.Node)
		}
		if h.Node != "" && h.Rank == 0 && (len(got) == 0 || got[len(got)-1] != h.Node) { // one that hands over has a worse rank
			got = append(got, h.Node)
		}
	}
	got = got[max(0, len(got)-len(want)):] // at the start another one may have been ready first
	if d := cmp.Diff(want, got); d != "" || err != nil {
		return errors.Join(err, fmt.Errorf("%s\n%+v", d, held))
	}
	return nil
}
