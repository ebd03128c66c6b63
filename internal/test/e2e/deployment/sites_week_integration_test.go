//go:build integration

package deployment

import (
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
)

// This file has the week's steps in which a site still runs, but can no longer serve by itself.

const (
	// backupServerWait is the longest wait of a client whose site's servers refuse, while those of the other site work.
	backupServerWait = 1600 * time.Millisecond
	// lastNodeWait is the longest wait that docs/reference/failure-cases.md gives for the last node of a site.
	lastNodeWait = 15 * time.Second
	// aloneTime lets a site's last node see new connections complete. It only begins to watch them when its site peer has gone.
	aloneTime = 10 * time.Second
)

// loseServersOfSite has all of Beijing's servers refuse. Its proxies must use Shanghai's at once, and its services must then move there.
// Only the terminals of the dead servers may be lost: neither those in Shanghai, nor those that have connected through the backups.
func (d *deployment) loseServersOfSite() {
	moves := d.foreseeFailure("site:beijing")
	if len(moves) != len([]bankService{atm, pos, esign}) {
		d.T.Fatalf("the plan for Beijing has the moves %+v, want those of atm, pos and esign", moves)
	}
	d.expected.proxyHidesFault = true
	d.allowLossesAt("lb-bj-1", "lb-bj-2")
	for _, node := range slices.Backward(d.nodes()) { // Each host has its own stand-in for the servers.
		d.Lab.Node(node).Must("nft", `table ip dead { chain input { type filter hook input priority -1;
			ip daddr 10.9.1.0/24 tcp dport 9000 reject with tcp reset; }; }`)
	}
	injected := time.Now()
	d.logf("the fault has begun at %s", injected.Format("15:04:05.00"))
	time.Sleep(backupServerWait)
	d.connectTerminals()
	for _, move := range moves {
		s := d.service(move.Service)
		if !s.hasNewTerminalsInBeijing() {
			d.T.Errorf("%s has left Beijing before a terminal could connect through the backups", s.name)
		}
	}
	for _, move := range moves {
		planned := time.Duration(move.Recovery.RefusingServers.TotalMS) * time.Millisecond
		d.expected.outageLimits[move.Service] = min(backupServerWait, planned)
		d.awaitAnswersFrom(d.service(move.Service), move.After...)
		d.logf("%s is served by %v after %v; the plan's wait is %v", move.Service, move.After, time.Since(injected), planned)
	}
	time.Sleep(pageWait - time.Since(injected))
	if !d.hasAlarm(operatorHost, control.AlarmDegraded) {
		d.T.Error("no alarm reports the dead servers")
	}
	d.logf("before the repair:\n%s", d.Hosts[operatorHost].Ask("rhid status"))
	d.consultDoctor(diagnosis{code: control.AlarmServerDown, about: "server:atm/atm-1"}, "lb-sh-1", operatorHost)
	for _, node := range d.nodes() {
		d.Lab.Node(node).Must("nft", "delete table ip dead")
	}
	d.awaitNoAlarm(control.AlarmDegraded)
	d.failBack()
}

// hasNewTerminalsInBeijing reports whether the latest terminals of Beijing's branch are connected to a node there.
func (s *watchedService) hasNewTerminalsInBeijing() bool {
	const branch = "client-bj"
	for _, group := range slices.Backward(s.terminals) {
		if group.branch == branch {
			return group.Result().Held[s.seenFrom(branch).main] > 0
		}
	}
	return false
}

// awaitNoAlarm waits until rhid has noticed a repair.
func (d *deployment) awaitNoAlarm(code string) {
	if _, ok := lab.Poll(faultWait, func() bool { return !d.hasAlarm(operatorHost, code) }); !ok {
		d.T.Errorf("the alarm %s still stands %v after the repair", code, faultWait)
	}
}

// failLastNodeOfSite stops one of Beijing's nodes in a planned way, and has the other's firewall lose the port of esign.
// No probe reaches that node any more, so it must notice the fault by its clients, and leave them to Shanghai.
func (d *deployment) failLastNodeOfSite() {
	const stopped, last, witness = "lb-bj-1", "lb-bj-2", "lb-sh-1"
	d.allowLossesAt(stopped)
	d.Enter(operatorHost, "rhid drain node:"+stopped+" --wait 1m", hostlab.AnyOutput)
	d.Must(stopped, "systemctl stop rhid")
	time.Sleep(aloneTime)

	d.expectMove(esign.name, []string{esign.main})
	d.expected.outageLimits[esign.name] = lastNodeWait
	for _, group := range d.service(esign.name).terminals { // The manual says that they are reset.
		group.mayLose = group.Result().Held[last] > 0
	}
	d.closePort(last, esign)
	injected := time.Now()
	d.logf("the fault has begun at %s", injected.Format("15:04:05.00"))
	d.awaitAnswersFrom(d.service(esign.name), esign.main)
	time.Sleep(pageWait)
	if !d.hasAlarm(witness, control.AlarmSteppedDown) {
		d.T.Errorf("%s lacks the alarm %s", witness, control.AlarmSteppedDown)
	}
	d.logf("before the repair:\n%s", d.Hosts[witness].Ask("rhid status"))
	want := faultOn(control.AlarmSteppedDown, last)
	want.alsoDown = []string{stopped}
	d.consultDoctor(want, witness, last)

	d.Must(d.Desk, d.push()+" --overwrite")
	d.Enter(witness, "rhid failback --wait 2m", hostlab.AnyOutput)
	d.awaitAnswersFrom(d.service(esign.name), esign.homes()...)
	d.Must(stopped, "systemctl start rhid")
	d.Enter(operatorHost, "rhid status | grep -o '"+healthySignal+"'", healthySignal)
	d.Enter(operatorHost, "rhid undrain node:"+stopped, hostlab.AnyOutput)
	d.failBack()
}
