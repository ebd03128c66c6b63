package notify

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/checks/host"
	"rhid/internal/api/control"
)

// This file tries a receiver's command in shadow mode, so that one which cannot run is found before the node goes live.

// trial is what a shadow remembers of its calls. A reload forgets it.
type trial struct {
	roles    map[string]string // with which a script was last called, by service
	failures map[string]error  // by service and role. A failure of one role stands while the other role works.
}

// tryCommand repeats what keepalived has already told its script, so that the script's files stay true, and keeps it off the network.
// Any other command would take a call for an alert, so it is only looked up.
func (n *Notifier) tryCommand(ctx context.Context) {
	if n.trial.roles == nil {
		n.trial = trial{roles: map[string]string{}, failures: map[string]error{}}
	}
	roles := map[string]string{}
	if n.isKeepalived() {
		roles = n.ShadowRoles()
	} else if n.conf.Exec != nil {
		roles[""] = "any"
	}
	for _, service := range slices.Sorted(maps.Keys(roles)) {
		role := roles[service]
		if n.trial.roles[service] == role {
			continue
		}
		err := n.tryRole(ctx, service, role)
		if _, hasRun := errors.AsType[rejectedError](err); err != nil && !hasRun {
			n.health.setResult(err)
			return
		}
		n.trial.roles[service] = role
		n.trial.failures[service+" "+role] = err
	}
	var first error
	for _, call := range slices.Sorted(maps.Keys(n.trial.failures)) {
		if err := n.trial.failures[call]; err != nil && first == nil {
			first = fmt.Errorf("its command would fail once rhid is live: %w", err)
		}
	}
	n.health.setResult(first)
}

func (n *Notifier) tryRole(ctx context.Context, service, role string) error {
	ctx, cancel := context.WithTimeout(ctx, n.conf.Timeout)
	defer cancel()
	if !n.isKeepalived() {
		const lookUp = `test -x "$(command -v "$0")" || { echo cannot run it: not found, or permission denied >&2; exit 127; }`
		return n.explainResult(host.Run(ctx, []string{"/bin/sh", "-c", lookUp, n.conf.Exec.Command[0]}, nil))
	}
	a := n.newAlert(&control.Event{Time: time.Now(), Node: n.Self, Kind: "service", Subject: service, Service: service, What: "shadow"})
	if !n.matchesFilters(&a) {
		return nil
	}
	result, err := n.runHook(ctx, host.Try, []string{"INSTANCE", service, role, "100"}, append(n.environment(&a), "RHID_SHADOW=1"))
	n.Log.Info("tried a notify script", "receiver", n.conf.Name, "service", service, "role", role, "result", result)
	return err
}
