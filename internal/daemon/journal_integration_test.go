//go:build integration

package daemon

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// records returns the records of node of in the journal of node at.
func (f *fleet) records(at, of string) ([]journal.Record, error) {
	all, err := readJournal(filepath.Join(f.dir, at, "journal"), func(r *journal.Record) bool { return r.Node == of && r.Kind != "journal" })
	for i := range all {
		all[i].N = 0
		all[i].Prev = ""
	}
	return all, err
}

// Every node's journal shows who moved a service, why, and which nodes were active, including the records of a node
// that has died since.
func TestJournalHistoryIsTheSameOnEveryNode(t *testing.T) {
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
	// The router sees b1's route before the other nodes learn of it.
	for _, at := range []string{"a1", "b1"} {
		f.eventually(at+" has the answer", func() error { return f.verifyHistory(at, "a1", "a2", "b1") })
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

// announced waits until the journals of a1 and b1 show that a node has read its route back. The router has the route
// earlier, so the next takeover could otherwise come first.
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

// verifyHistory returns an error if a node's journal lacks the evidence, or the wanted sequence of active nodes.
func (f *fleet) verifyHistory(at string, want ...string) error {
	all, err := readJournal(filepath.Join(f.dir, at, "journal"), func(*journal.Record) bool { return true })
	if err != nil {
		return err
	}
	for _, e := range []journal.Record{
		{Node: "b1", Kind: "intent", What: "drain set", Detail: "CHG1"},
		{Node: "a1", Kind: "service", What: "withdraw"},
		{Node: "a1", Kind: "route", What: "withdrawn", Detail: "withdrawn everywhere"},
		{Node: "b1", Kind: "node", What: "dead"},
	} {
		if !slices.ContainsFunc(all, func(r journal.Record) bool {
			return r.Node == e.Node && r.Kind == e.Kind && r.What == e.What && strings.Contains(r.Detail, e.Detail)
		}) {
			return fmt.Errorf("nothing says that %s: %s %s (%s)", e.Node, e.Kind, e.What, e.Detail)
		}
	}
	held, err := heldVia(f.t.Context(), filepath.Join(f.dir, at+".s"))
	var got []string
	for _, h := range held {
		if h.From.IsZero() {
			f.t.Errorf("%s says that %s holds it for ever", at, h.Node)
		}
		if h.Node != "" && h.Rank == 0 && (len(got) == 0 || got[len(got)-1] != h.Node) { // a node that is handing over has a worse rank
			got = append(got, h.Node)
		}
	}
	got = got[max(0, len(got)-len(want)):] // another node may have been ready first at the start
	if d := cmp.Diff(want, got); d != "" || err != nil {
		return errors.Join(err, fmt.Errorf("%s\n%+v", d, held))
	}
	return nil
}

func readJournal(dir string, passes func(*journal.Record) bool) (all []journal.Record, err error) {
	reader, err := journal.NewReader(dir, journal.Query{})
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	err = reader.Each(func(r *journal.Record) error {
		if passes(r) {
			all = append(all, *r)
		}
		return nil
	})
	return all, err
}
