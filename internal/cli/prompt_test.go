package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/operate/rollout"
	"rhid/services"
)

// The troubles of a troubledPair.
const (
	blockedStandby = "b is blocked"
	fullStandby    = "b is full"
	shortenedFile  = "the file lacks atm"
)

// troubledPair is a fakePair with one trouble, which counts the changes that it is asked for.
type troubledPair struct {
	fakePair

	trouble string
	changes atomic.Int32
}

func (p *troubledPair) Status(ctx context.Context) (control.Status, error) {
	s, err := p.fakePair.Status(ctx)
	s.Config.ConfirmRemovals = true
	s.Cluster.Nodes[1].Site = "y"
	s.Groups = []control.Group{{Name: "payments", Services: []string{"atm"}}}
	s.Services[0].Roles = map[string]control.Role{"a": control.RoleActive, "b": control.RoleStandby}
	if p.trouble == blockedStandby {
		s.Services[0].Readiness = []control.Readiness{{Node: "b", State: control.StandbyBlocked}}
	}
	return s, err
}

func (p *troubledPair) Foresee(ctx context.Context, failures []string) (services.Outlook, error) {
	effect := services.Effect{Service: "atm", After: []string{"b"}}
	if slices.Contains(failures, "node:b") {
		effect.After = []string{"a"}
	} else if p.trouble == fullStandby {
		effect.NoRoom = []string{fullStandby}
	}
	outlook := services.Outlook{Services: []services.Effect{effect}}
	s, err := p.Status(ctx)
	s.AddBlockedStandbys(&outlook)
	return outlook, err
}

func (p *troubledPair) Intend(ctx context.Context, i control.Intent) error {
	p.changes.Add(1)
	return p.fakePair.Intend(ctx, i)
}

// ReloadWith refuses a removal as the daemon does.
func (p *troubledPair) ReloadWith(_ context.Context, request control.ReloadRequest) (control.ReloadResult, error) {
	if p.trouble == shortenedFile && !request.Yes {
		return control.ReloadResult{}, fmt.Errorf("%w: it removes service atm; run rhid reload --yes", control.ErrRefused)
	}
	p.changes.Add(1)
	return control.ReloadResult{}, nil
}

func (*troubledPair) StartDrill(context.Context, control.DrillRequest) (control.DrillRef, error) {
	return control.DrillRef{ID: "1"}, nil
}

func (p *troubledPair) DrillReport(context.Context, string) (control.DrillReport, error) {
	p.changes.Add(1)
	return control.DrillReport{ID: "1", Outcome: control.DrillCompleted}, nil
}

// unattendedCase is a command without a terminal. It is refused with these words unless it has --yes, or else it just runs.
type unattendedCase struct{ command, trouble, refusal string }

func unattendedCases() []unattendedCase {
	const notAccepted = "a node that would not accept them"
	return []unattendedCase{
		{"drain service:atm", "", "withdraws atm from all nodes"},
		{"drain group:payments", "", "withdraws every service of group payments from all nodes"},
		{"drain service:atm@a", "", ""},
		{"drain group:payments@a", "", ""},
		{"drain node:a", "", ""},
		{"drain site:x", "", ""},
		{"drain node:a", blockedStandby, notAccepted},
		{"drain site:x", blockedStandby, notAccepted},
		{"drain service:atm@a", blockedStandby, notAccepted},
		{"drain node:b", blockedStandby, ""},
		{"drain node:a", fullStandby, "a HAProxy that would be full"},
		{"drain node:b", fullStandby, ""},
		{"switch atm --to b", "", ""},
		{"switch atm --to a", blockedStandby, ""},
		{"switch atm --to b", blockedStandby, notAccepted},
		{"switch atm --to b --percent 30", blockedStandby, notAccepted},
		{"switch group:payments --to site:y", blockedStandby, notAccepted},
		{"failback", blockedStandby, ""},
		{"freeze", blockedStandby, ""},
		{"forget-paths", blockedStandby, ""},
		{"drill node:a --why test", "", ""},
		{"reload", "", ""},
		{"reload", shortenedFile, "removes service atm"},
	}
}

func TestCommandsWithoutATerminal(t *testing.T) {
	for _, c := range unattendedCases() {
		t.Run(c.command+", "+c.trouble, func(t *testing.T) {
			daemon := &troubledPair{trouble: c.trouble}
			args := append(strings.Fields(c.command), "--socket", serving(t, daemon), "-o", "json")
			if c.refusal != "" {
				wantRefusal(t, args, c.refusal)
				if daemon.changes.Load() != 0 {
					t.Fatal("the refused command has changed something")
				}
				args = append(args, "--yes")
			}
			var out strings.Builder
			if status := run(args, &out, &out); status != 0 || daemon.changes.Load() != 1 {
				t.Errorf("%q: exit status %d after %d changes:\n%s", args, status, daemon.changes.Load(), &out)
			}
		})
	}
}

func wantRefusal(t *testing.T, args []string, consequence string) {
	t.Helper()
	var out, errs strings.Builder
	status := run(args, &out, &errs)
	if status != exitNo || !strings.Contains(errs.String(), consequence) || !strings.Contains(errs.String(), "--yes") {
		t.Errorf("exit status %d, want %d and %q with --yes:\n%s", status, exitNo, consequence, &errs)
	}
	var report CommandReport
	if err := json.Unmarshal([]byte(out.String()), &report); err != nil || report.Succeeded {
		t.Errorf("the output is %q: %v", &out, err)
	}
}

func TestRolloutWithoutATerminal(t *testing.T) {
	losses := []string{"service pos"}
	for name, c := range map[string]struct {
		losses, flags []string
		dry, refused  bool
	}{
		"a removal":          {losses: losses, refused: true},
		"with --yes":         {losses: losses, flags: []string{"--yes"}},
		"a dry run":          {losses: losses, dry: true},
		"nothing is removed": {},
	} {
		var out strings.Builder
		cmd := newRolloutCmd()
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		cmd.SetIn(strings.NewReader("y\n")) // a pipe is no answer
		if err := cmd.ParseFlags(c.flags); err != nil {
			t.Fatal(err)
		}
		err := reviewPlan(cmd, &rollout.Plan{Losses: c.losses}, nil, c.dry)
		if (err != nil) != c.refused || (c.refused && !strings.Contains(err.Error(), "removes service pos; add --yes")) {
			t.Errorf("%s: %v\n%s", name, err, &out)
		}
	}
}

// A new command must get a case in unattendedCases, or a place in one of these lists. So must one that begins to ask.
func TestEveryCommandIsConsideredWithoutATerminal(t *testing.T) {
	const (
		// These cannot take clients off the air. They read, write files, or restore what an override has moved.
		harmless = "status explain doctor checks events audit init import config keys plan probe demo version man confirm " +
			"undrain unfreeze prepare-host"
		// These are the daemon, its helpers and its inputs, which run unattended.
		unattended = "run dns report cleanup lease-guard exec-checks rollout-agent demo-stage demo-server"
		// A push never asks: it refuses to undo a change unless it has --overwrite, and rolls back at the first harm.
		neverAsks = "push-files"
	)
	asks := map[string]bool{"rollout": true} // See TestRolloutWithoutATerminal.
	for _, name := range strings.Fields(harmless + " " + unattended + " " + neverAsks) {
		asks[name] = false
	}
	for _, c := range unattendedCases() {
		name, _, _ := strings.Cut(c.command, " ")
		asks[name] = asks[name] || c.refusal != ""
	}
	for _, cmd := range newRootCmd(testBuild).Commands() {
		if want, isListed := asks[cmd.Name()]; !isListed || takesYes(cmd) != want {
			t.Errorf("rhid %s needs a case that shows what it does without a terminal", cmd.Name())
		}
	}
}

func takesYes(cmd *cobra.Command) bool {
	return cmd.Flags().Lookup("yes") != nil || slices.ContainsFunc(cmd.Commands(), takesYes)
}
