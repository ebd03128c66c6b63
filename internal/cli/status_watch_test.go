package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"rhid/internal/api/control"
)

// lateSource fails the first request for its status, answers the second, and ends the command at the third.
type lateSource struct {
	control.Source
	requests *atomic.Int32
	end      func()
}

func (s lateSource) Status(context.Context) (control.Status, error) {
	switch s.requests.Add(1) {
	case 1:
		return control.Status{}, errors.New("not yet")
	case 3:
		s.end()
	}
	return control.Status{Node: "lb"}, nil
}

func TestWatchPrintsAStreamOfJSON(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	socket := serving(t, lateSource{requests: new(atomic.Int32), end: cancel})
	cmd := newStatusCmd()
	var stdout, stderr bytes.Buffer
	cmd.SetOut(&stdout)
	cmd.SetErr(&stderr)
	cmd.SetArgs([]string{"--watch", "-o", "json", "--socket", socket})
	if err := cmd.ExecuteContext(ctx); err != nil {
		t.Fatal(err)
	}
	var first control.Status
	if err := json.NewDecoder(&stdout).Decode(&first); err != nil || first.Node != "lb" {
		t.Errorf("the first object is %+v: %v", first, err)
	}
	if !strings.Contains(stderr.String(), "not yet") {
		t.Errorf("standard error has %q", stderr.String())
	}
}
