//go:build integration

package deployment

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
)

// This file judges what `rhid doctor` says during each incident.

// diagnosis is the fault that was made, as doctor's first finding must name it.
type diagnosis struct {
	code  string
	nodes []string // the faulty nodes
	about string   // what is at fault, if no node is

	alsoDown []string // the nodes that were stopped before the fault

	mayBeInvisible bool // The network or the proxy may hide the fault from every node, so that doctor finds nothing.
}

func faultOn(code string, nodes ...string) diagnosis {
	return diagnosis{code: code, nodes: nodes}
}

// dependsOnMachine reports a warning about the machine that runs the lab, which may not let systemd raise a limit.
func dependsOnMachine(f *control.Finding) bool {
	return f.Severity == control.SeverityWarning && slices.Contains([]string{"clock", "kernel", "memory-lock"}, f.Code)
}

// consultDoctor runs doctor on some nodes. Each must begin with the fault, and no command may name a healthy node or be meant for one.
// It returns the first finding of the last node.
func (d *deployment) consultDoctor(want diagnosis, asked ...string) (first control.Finding) {
	d.T.Helper()
	for _, node := range asked {
		d.logf("%s# rhid doctor\n%s", node, d.Hosts[node].Ask("rhid doctor"))
		var got control.Diagnosis
		d.decode(node, "rhid doctor -o json", &got)
		findings := slices.DeleteFunc(got.Findings, func(f control.Finding) bool {
			return f.Severity == control.SeverityInfo || dependsOnMachine(&f)
		})
		if len(findings) == 0 {
			if !want.mayBeInvisible {
				d.T.Errorf("doctor on %s finds nothing, want %+v", node, want)
			}
			continue
		}
		first = findings[0]
		namesFault := first.About == want.about && (want.about != "" || slices.Equal(first.AllNodes(), want.nodes))
		if first.Code != want.code || !namesFault {
			d.T.Errorf("doctor on %s begins with %+v, want %+v\n%s", node, first, want, d.Hosts[node].Ask("rhid status -o wide"))
		}
		for i := range findings {
			d.judgeCommand(node, &findings[i], slices.Concat(want.nodes, want.alsoDown))
		}
	}
	return first
}

var nameOrAddress = regexp.MustCompile(`[\w.-]+`)

func (d *deployment) judgeCommand(asked string, f *control.Finding, faulty []string) {
	d.T.Helper()
	if f.Correction == "" {
		return
	}
	if f.Follows != "" {
		d.T.Errorf("doctor on %s has a command for an effect: %+v", asked, f)
	}
	words := nameOrAddress.FindAllString(f.Correction, -1)
	if f.About == "" && f.RunOn == "" {
		words = append(words, f.AllNodes()...)
	}
	for _, node := range d.Hosts[asked].Status().Cluster.Nodes {
		if !slices.Contains(faulty, node.Name) && (slices.Contains(words, node.Name) || slices.Contains(words, node.Address)) {
			d.T.Errorf("doctor on %s has a command for the healthy node %s: %+v", asked, node.Name, f)
		}
	}
}

// restoreWithOldKey restores a node's state from a backup that is older than the gossip key. Doctor must find that, and
// the job must repair it. Doctor's own command is for nodes that can log in to each other.
func (d *deployment) restoreWithOldKey() {
	const node, backup = "lb-bj-2", "/root/old-state.tgz"
	d.Must(node, "tar -C / --exclude=journal -czf "+backup+" var/lib/rhid")
	d.follow(d.job("Renew the gossip key"))
	d.allowLossesAt(node)
	// Such a node takes a VIP that does not answer for a moment, so it may draw the clients of any service.
	d.expected.mayVisit = func(_ bankService, visited string, _ experience) bool { return visited == node }
	d.Enter(operatorHost, "rhid drain node:"+node+" --wait 1m", hostlab.AnyOutput)
	d.Must(node, "systemctl stop rhid && tar -C / -xzf "+backup+" && rm "+backup+" && systemctl start --no-block rhid")
	d.logf("%s has started with the old key", node)
	time.Sleep(pageWait)

	repair := d.consultDoctor(faultOn("wrong-key", node), node, operatorHost).Correction
	if !strings.HasPrefix(repair, "ssh ") {
		d.T.Fatalf("doctor has no command that repairs %s, but %q", node, repair)
	}
	d.follow(d.job("Give a node the current gossip key"))
	d.Enter(operatorHost, "rhid status | grep -o '"+healthySignal+"'", healthySignal)
	d.Enter(operatorHost, "rhid undrain node:"+node+" --wait 2m", hostlab.AnyOutput)
}
