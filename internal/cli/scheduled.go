package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// drillStagger separates the scheduled drills of two nodes. It is far longer than the news of a drill takes to spread.
const drillStagger = 2 * time.Second

// reportSkip ends a command with --scheduled that does nothing. That is a failure only if the daemon could not be asked.
func reportSkip(cmd *cobra.Command, reason string, err error) error {
	if err == nil {
		cmd.PrintErrln("skipped:", reason)
	}
	return err
}

// reasonToSkipDrill says why a scheduled drill must not start, or returns "". The timers of all nodes fire together, so
// each node waits longer than the one before it, and gives way to a drill that has begun meanwhile.
func reasonToSkipDrill(cmd *cobra.Command) (string, error) {
	c := client(cmd)
	ctx := cmd.Context()
	status, err := c.Status(ctx)
	if err != nil {
		return "", err
	}
	earlier, err := c.DrillReport(ctx, "")
	if err != nil && !errors.Is(err, control.ErrNotFound) {
		return "", err
	}
	place := slices.IndexFunc(clusterOf(&status).Nodes, func(n control.Node) bool { return n.Name == status.Node })
	select {
	case <-time.After(time.Duration(place) * drillStagger):
	case <-ctx.Done():
		return "", ctx.Err()
	}
	latest, err := c.DrillReport(ctx, "")
	if err != nil && !errors.Is(err, control.ErrNotFound) {
		return "", err
	}
	if latest.ID != earlier.ID || latest.Outcome == control.DrillRunning {
		return fmt.Sprintf("another drill has started: %s, of %s", latest.ID, latest.Subject), nil
	}
	if status, err = c.Status(ctx); err != nil {
		return "", err
	}
	return disturbance(&status), nil
}

// disturbance names a fault or an operator's work that a scheduled drill must not add to, or returns "".
func disturbance(s *control.Status) string {
	if reason := overrideInForce(s, "freeze", "drain", control.KindShift); reason != "" {
		return reason
	}
	for i := range s.Alarms {
		// The alarms of a drill can outlast it for a moment, and one that follows another is less telling than its cause.
		if a := &s.Alarms[i]; !a.Drill && a.Follows == "" && a.Severity != string(alarm.Info) && !isAboutOneStandby(a.Code) {
			return fmt.Sprintf("there is an alarm: %s: %s", a.ID(), a.Detail)
		}
	}
	for _, n := range clusterOf(s).Nodes {
		if n.Liveness != "alive" {
			return fmt.Sprintf("node %s is not running", n.Name)
		}
	}
	return ""
}

// isAboutOneStandby reports whether an alarm stands until a standby is repaired. The rotation passes over that standby,
// and the others still need their drills.
func isAboutOneStandby(code string) bool {
	lasting := []string{control.AlarmDrillFailed, control.AlarmSteppedDown, control.AlarmStandbyBlocked, control.AlarmRouteRefused}
	return slices.Contains(lasting, code)
}

// overrideInForce describes an operator override of one of the kinds, or returns "".
func overrideInForce(s *control.Status, kinds ...string) string {
	for _, i := range clusterOf(s).Intents {
		if slices.Contains(kinds, i.Kind) {
			return "an operator override is in force: " + intentText(&i)
		}
	}
	return ""
}
