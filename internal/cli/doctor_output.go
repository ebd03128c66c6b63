package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/api/control"
)

// printDiagnosis prints each fault once, with its effects. The findings of the severity info are true of a healthy
// cluster too, so only the wide output has them.
func printDiagnosis(p page, d *control.Diagnosis) {
	counts := map[control.FindingSeverity]int{}
	for _, f := range distinctFaults(d.Findings) {
		counts[f.Severity]++
		if f.Severity != control.SeverityInfo || p.wide() {
			printFinding(p, &f, d.Findings)
		}
	}
	scope := "examined " + cmp.Or(strings.Join(d.Nodes, ", "), "no host")
	if !d.Running {
		scope += " without a daemon; run it again after the start"
	}
	if notes := counts[control.SeverityInfo]; notes > 0 && !p.wide() {
		scope += "; -o wide adds " + count(notes, "note")
	}
	p.say("%s, %s; %s", count(counts[control.SeverityProblem], "problem"), count(counts[control.SeverityWarning], "warning"), scope)
}

// distinctFaults returns the findings that no other explains. Those that several hosts have in the same words become one.
func distinctFaults(all []control.Finding) (faults []control.Finding) {
	for _, f := range all {
		if f.Follows != "" {
			continue
		}
		i := slices.IndexFunc(faults, func(have control.Finding) bool {
			sameWords := have.Evidence == f.Evidence && have.Correction == f.Correction
			return f.Alarm == "" && have.Code == f.Code && have.Severity == f.Severity && sameWords
		})
		if i < 0 {
			faults = append(faults, f)
		} else {
			faults[i].Nodes = append(findingNodes(&faults[i]), f.Node)
		}
	}
	return faults
}

func findingNodes(f *control.Finding) []string {
	if len(f.Nodes) == 0 {
		return []string{f.Node}
	}
	return f.Nodes
}

func printFinding(p page, f *control.Finding, all []control.Finding) {
	p.say("%s %s on %s: %s", strings.ToUpper(string(f.Severity)), f.Code, strings.Join(findingNodes(f), ", "), f.Evidence)
	for i := range all {
		if effect := &all[i]; effect.Follows != "" && effect.Follows == f.Alarm {
			p.say("  - %s on %s: %s", effect.Code, strings.Join(findingNodes(effect), ", "), effect.Evidence)
		}
	}
	if f.Advice != "" {
		p.say("  Advice: %s", f.Advice)
	}
	if f.Correction != "" { // on one line, so that it can be pasted
		fmt.Fprintf(p, "    %s\n", singleLine(f.Correction))
	}
	fmt.Fprintln(p)
}
