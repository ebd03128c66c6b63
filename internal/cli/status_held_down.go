package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// This file says why a node that could serve comes after the other standbys.

// awaitsFailback reports whether only time or an operator keeps a node back, so that rhid failback ends its wait.
func awaitsFailback(o control.Obstacle) bool {
	return o.Reason.Code == services.CodeDamped || o.Reason.Code == services.CodeFailback
}

// describeHeldDown returns a sentence for each node and cause. format gets the node, its services and the first one's evidence.
func describeHeldDown(all []control.Obstacle, format string) (sentences []string) {
	const mostServices = 5
	var shared sharedLines
	first := map[string]*control.Obstacle{}
	for i := range all {
		key := all[i].Node + " " + string(all[i].Reason.Code)
		if first[key] == nil {
			first[key] = &all[i]
		}
		shared.add(key, all[i].Service)
	}
	for _, key := range shared.texts {
		o := first[key]
		sentences = append(sentences, fmt.Sprintf(format, o.Node, prose.List(shared.subjects[key], mostServices), o.Reason.Evidence))
	}
	return sentences
}

// printLongHoldDowns names the nodes that are damped, or wait for a manual fail-back. No alarm does, because they are healthy.
func printLongHoldDowns(p page, s *control.Status) {
	waiting := slices.DeleteFunc(slices.Clone(s.HeldDown), func(o control.Obstacle) bool { return !awaitsFailback(o) })
	for _, sentence := range describeHeldDown(waiting, "%s is held down for %s: %s; rhid failback ends that") {
		p.say("%s", sentence)
	}
	if len(waiting) > 0 {
		fmt.Fprintln(p)
	}
}

// warnOfSkippedNodes says why a fail-back or an undrain does not return a service to a node that the takeover order prefers.
func (w *waiter) warnOfSkippedNodes(cmd *cobra.Command) {
	status := &w.status
	if status.Services == nil { // The command has not waited.
		status = w.before
	}
	subject := newScope(status, w.subject)
	skipped := slices.DeleteFunc(slices.Clone(status.HeldDown), func(o control.Obstacle) bool {
		staysBack := w.undrain || (w.failback && !awaitsFailback(o))
		return !staysBack || !o.Preferred || !subject.hasService(o.Service) || !subject.hasNode(o.Node)
	})
	for _, sentence := range describeHeldDown(skipped, "%s does not get %s back yet: %s") {
		cmd.PrintErrln("warning:", sentence)
	}
}
