package readback

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestStoppedProcesses(t *testing.T) {
	stopped := func(name string, ipv4, ipv6 bool) Alone {
		return Alone{Name: name, IPv4: ipv4, IPv6: ipv6, Reason: NotRunning}
	}
	for _, tt := range []struct {
		name string
		from []string
		errs map[string]error
		want []Alone
	}{
		{"no socket", []string{FRR}, map[string]error{"ospfd": syscall.ENOENT}, []Alone{stopped("ospfd", true, false)}},
		{"zebra", []string{FRR}, map[string]error{"zebra": syscall.ECONNREFUSED}, []Alone{stopped("zebra", true, true)}},
		{"no permission", []string{FRR}, map[string]error{"ospfd": syscall.EACCES}, nil},
		{"full backlog", []string{FRR}, map[string]error{"ospfd": syscall.EAGAIN}, nil},
		{"the other daemon exports", []string{FRR, BIRD}, map[string]error{"BIRD": syscall.ENOENT}, nil},
		{"the other daemon exports IPv4", []string{FRR, BIRD}, map[string]error{"BIRD": syscall.ENOENT, "ospf6d": syscall.ENOENT},
			[]Alone{stopped("BIRD", false, true), stopped("ospf6d", false, true)}},
	} {
		r := New(Settings{From: tt.from}, slog.New(slog.DiscardHandler))
		for _, d := range r.Daemons {
			for _, p := range d.processes {
				if err := tt.errs[p.name]; err != nil {
					p.lost(&net.OpError{Op: "dial", Err: err})
				}
			}
		}
		if diff := cmp.Diff(tt.want, r.Alone(), cmpopts.EquateEmpty(), cmpopts.IgnoreFields(Alone{}, "Since")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestExitIsNoticedBetweenPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go new(daemon).serve(theirs)
		r := New(Settings{From: []string{FRR}, Interval: time.Minute}, slog.New(slog.DiscardHandler))
		ospfd := r.Daemons[0].processes[0]
		dials := 0
		ospfd.dial = func(context.Context) (net.Conn, error) {
			if dials++; dials > 1 {
				return nil, syscall.ECONNREFUSED
			}
			return ours, nil
		}
		go ospfd.run(t.Context())
		synctest.Wait()
		if got := r.Alone(); len(got) != 0 {
			t.Fatalf("while it runs: %+v", got)
		}
		_ = theirs.Close()
		<-time.After(2 * fastPollInterval)
		if got := r.Alone(); len(got) != 1 || got[0].Reason != NotRunning || !ospfd.answerFor(vip).Stale {
			t.Errorf("after its exit: %+v, %+v", got, ospfd.answerFor(vip))
		}
		<-time.After(deadInterval)
		if ospfd.answerFor(vip).Stale {
			t.Error("its LSAs are taken to outlive the dead interval")
		}
	})
}

func TestBIRDCountsOnlyExternalWithdrawals(t *testing.T) {
	got := birdAdjacencies(adjacencies{}, nil, []string{
		" 0001  10.1.1.1        10.1.1.1         80000002  3600    1a2b",
		" 0007  10.255.0.10     10.1.1.1         80000001  3600    3c4d",
		" 0007  10.255.0.11     10.1.1.1         80000001    12    5e6f",
		" 4005  0.0.0.1         10.1.1.1         80000001  3600    7a8b",
	})
	if got.unacked != 2 {
		t.Errorf("%d withdrawals await acknowledgement, want 2", got.unacked)
	}
}

func TestStubAreaFromTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, answer := startReadback(t, &daemon{adjacencies: strings.Replace(neighbours(0), `"optionsCounter":2`, `"optionsCounter":0`, 1)})
		if a, alone := answer(), r.Alone(); !a.Stub || len(alone) != 1 || alone[0].Reason != StubArea || alone[0].Since.IsZero() {
			t.Errorf("%+v, %+v", a, alone)
		}
	})
}

func TestOnlyStubAreasAreCounted(t *testing.T) {
	frr := parseOspf6dAreas(" Area 0\n Area 1[Stub]\n Area 0.0.0.2[Stub, No Summary]\n Area 3[NSSA]\n")
	if diff := cmp.Diff(map[string]AreaType{"1": AreaStub, "0.0.0.2": AreaStub, "3": AreaNSSA}, frr); diff != "" {
		t.Errorf("ospf6d (-want +got):\n%s", diff)
	}
	if got := birdStubNeighbours([]string{
		"\tArea: 0.0.0.1 (1) ", "\t\tStub:\tYes", "\t\tNumber of neighbors:\t3", "\t\tNumber of adjacent neighbors:\t2",
		"\tArea: 0.0.0.2 (2) ", "\t\tStub:\tNo", "\t\tNSSA:\tYes", "\t\tNumber of adjacent neighbors:\t5",
	}); got != 2 {
		t.Errorf("BIRD has %d neighbours in stub areas, want 2", got)
	}
}
