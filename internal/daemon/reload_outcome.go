package daemon

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// Limits of the changes in one journal entry.
const (
	maxChangeRunes  = 200
	maxSummaryBytes = 1500
)

// finishReload journals the outcome and answers the requests.
func (x *reloader) finishReload(r *preparedReload, err error) {
	event := control.Event{Kind: "daemon", Subject: x.model().Self.Name, What: "reloaded", Who: requesters(x.reading)}
	var result control.ReloadResult
	if err != nil {
		x.lastErr = err.Error()
		event.What = "reload-refused"
		event.Code = control.AlarmConfig
		event.Detail = x.lastErr
		if event.Who != "" {
			event.Detail += " (by " + event.Who + ")"
		}
		x.journal.requests.Refused(event.Who, event)
		err = fmt.Errorf("%w: %w", errReload, err)
	} else {
		x.lastErr = ""
		result = x.commitReload(r)
		result.Warnings = r.warnings
		for _, warning := range result.Warnings {
			x.log.Warn("a router's prefix limit needs raising", "detail", warning)
		}
		event.Detail = x.describeReload(r, result)
		result.Warnings = append(result.Warnings, x.warnOfSecrets(r.m.Config)...)
		x.journal.add(event)
	}
	for _, q := range x.reading {
		if q.result != nil {
			*q.result = result
		}
		if q.done != nil {
			q.done <- err
		}
	}
}

// warnOfSecrets logs what is wrong with the files of secrets, and returns the same lines.
func (x *reloader) warnOfSecrets(cfg *config.Config) (lines []string) {
	secrets := cfg.Written.Secrets
	for _, finding := range slices.Concat(secrets.Unusable, secrets.Exposed, secrets.Warnings) {
		x.log.Warn("a secret needs attention", "detail", finding.Error())
		lines = append(lines, finding.Error())
	}
	return lines
}

// commitReload schedules the rollback of an applied configuration, or keeps it as the last good one.
func (x *reloader) commitReload(r *preparedReload) control.ReloadResult {
	result := control.ReloadResult{Failing: r.forecast.describeRegressions()}
	for _, q := range x.reading {
		if q.ConfirmWithin > 0 {
			x.scheduleRollback(r.from.Config, q.ConfirmWithin)
		}
	}
	switch m := x.model(); {
	case x.rollback != nil:
		result.RollbackAt = x.rollback.at
		x.lastGood.save(x.rollback.to, m.Digest)
	case m.Digest == r.from.Digest: // repeating a bad reload does not make it good
	case len(result.Failing) == 0:
		x.lastGood.save(m.Config, "")
	default:
		x.lastGood.confirm(m.Config)
	}
	return result
}

func (x *reloader) describeReload(r *preparedReload, result control.ReloadResult) string {
	text := x.model().Digest + " by " + requesters(x.reading)
	if x.reloadForced() {
		text += ", forced"
	}
	if !result.RollbackAt.IsZero() {
		text += ", to be confirmed by " + result.RollbackAt.Format(time.RFC3339)
	}
	// Warnings come first: the reloads that cause them have more changes than an entry holds.
	return text + ": " + summarizeChanges(slices.Concat(result.Warnings, r.changes, result.Failing))
}

func requesters(requests []request) string {
	var names []string
	for _, q := range requests {
		name := q.Who
		if q.done == nil {
			name = "SIGHUP"
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

func summarizeChanges(changes []string) string {
	if len(changes) == 0 {
		return "no setting changed"
	}
	var parts []string
	size := 0
	for i, change := range changes {
		if runes := []rune(change); len(runes) > maxChangeRunes {
			change = string(runes[:maxChangeRunes]) + "…"
		}
		size += len(change)
		if size > maxSummaryBytes {
			parts = append(parts, fmt.Sprintf("and %d more", len(changes)-i))
			break
		}
		parts = append(parts, change)
	}
	return strings.Join(parts, "; ")
}
