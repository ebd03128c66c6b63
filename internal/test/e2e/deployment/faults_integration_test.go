//go:build integration

package deployment

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
	"rhid/services"
)

// The waits in the table of docs/getting-started/failures.md. For a silent host it says "about 1 s", and `rhid plan` is more exact.
const (
	deadProxyWait  = 3 * time.Second
	silentHostWait = 1400 * time.Millisecond
	lostSiteWait   = 3 * time.Second
)

const (
	// pageWait is longer than any critical alert needs to reach the pager. A fault lasts that long, so that a needless page would come.
	pageWait = 25 * time.Second
	// deadServerWait is the time in which a silent server's terminals are closed: HAProxy's tcp-ut of 30 s, and their next request.
	deadServerWait = 33 * time.Second
	// standbyFaultWait is the time in which docs/how-to/standbys.md promises to report a blocked standby.
	standbyFaultWait = 40 * time.Second
)

// fault is a failure that rhid should end by itself.
type fault struct {
	subject string   // for `rhid plan`
	nodes   []string // whose connections are lost
	wait    time.Duration
	alarm   string
	// inside is what doctor must find on the first of the nodes. On a healthy node, it must find the alarm.
	inside diagnosis

	estimate func(*services.Recovery) services.Outage // selects the plan's estimate for this kind of fault
	inject   func()
}

func failedCheck(r *services.Recovery) services.Outage { return r.FailedCheck }

func silentHost(r *services.Recovery) services.Outage { return r.SilentHost }

// failOver injects a fault, and returns when new terminals have connected to the successors, and a page would have come.
func (d *deployment) failOver(f fault) {
	moves := d.foreseeFailure(f.subject)
	if len(moves) == 0 {
		d.T.Fatalf("the plan for %s moves nothing", f.subject)
	}
	d.allowLossesAt(f.nodes...)
	f.inject()
	injected := time.Now()
	d.logf("the fault has begun at %s", injected.Format("15:04:05.00"))
	for _, move := range moves {
		d.expected.outageLimits[move.Service] = min(f.wait, time.Duration(f.estimate(move.Recovery).TotalMS)*time.Millisecond)
		d.expected.detours[move.Service] = move.After
		d.awaitAnswersFrom(d.service(move.Service), move.After...)
	}
	d.connectTerminals()
	time.Sleep(pageWait - time.Since(injected))
	if !d.hasAlarm(moves[0].After[0], f.alarm) {
		d.T.Errorf("the successor lacks the alarm %s", f.alarm)
	}
	d.logf("before the repair:\n%s", d.Hosts[moves[0].After[0]].Ask("rhid status"))
	healthy := slices.DeleteFunc(d.nodes(), func(node string) bool { return slices.Contains(f.nodes, node) })
	d.consultDoctor(faultOn(f.alarm, f.nodes...), healthy[0])
	d.consultDoctor(f.inside, f.nodes[0])
}

func (d *deployment) hasAlarm(node, code string) bool {
	return slices.ContainsFunc(d.Hosts[node].Status().Alarms, func(a control.Alarm) bool { return a.Code == code })
}

func (d *deployment) failBack() {
	d.logf("the fault is repaired at %s", time.Now().Format("15:04:05.00"))
	d.Enter(operatorHost, "rhid status | grep -o '"+healthySignal+"'", healthySignal)
	d.Enter(operatorHost, "rhid failback --wait 2m", hostlab.AnyOutput)
}

func (d *deployment) killProxy() {
	node := counter.main
	d.expected.instantTakeover = true
	d.failOver(fault{
		subject: "node:" + node, nodes: []string{node}, wait: deadProxyWait, alarm: control.AlarmCannotServe, estimate: failedCheck,
		inside: faultOn(control.AlarmCannotServe, node),
		inject: func() { d.Must(node, "systemctl stop haproxy") }, // systemd would restart a proxy that was killed
	})
	d.Must(node, "systemctl start haproxy")
	d.failBack()
}

// closePort deletes the firewall's rule for a service.
func (d *deployment) closePort(node string, s bankService) {
	d.Must(node, fmt.Sprintf("sed -i '/dport 800%d /d' /etc/nftables.conf && systemctl reload nftables", s.number))
}

// loseServer silences one of atm's two servers in Beijing. HAProxy must close its terminals, so that they can connect to the other.
// It moves nothing, and is in no report. Only the active node has lost the server, so doctor must name that node.
func (d *deployment) loseServer() {
	d.allowLossesAt(atm.main)
	recovery := d.plannedMoves("service:atm@" + atm.main)[0].Recovery
	d.expected.outageLimits[atm.name] = time.Duration(recovery.SilentServers.TotalMS) * time.Millisecond
	d.expected.proxyHidesFault = true
	d.expected.nodesSeeOtherwise = true
	options := lab.TerminalOptions{Held: 8, RequestEvery: 500 * time.Millisecond, Timeout: 2 * deadServerWait}
	terminals := d.Lab.Node(d.branches[0]).StartTerminals(atm.address(), options)
	d.Must(atm.main, "nft 'add table ip dead; add chain ip dead out { type filter hook output priority 0; }; "+
		"add rule ip dead out ip daddr 10.9.1.11 drop'")
	time.Sleep(deadServerWait)
	result := terminals.Result()
	d.logf("the terminals: %v", result)
	if len(result.Lost) == 0 || len(result.Lost) == options.Held {
		d.T.Errorf("want the terminals of one server closed within %v, got %v", deadServerWait, result)
	}
	d.Lab.Node(d.branches[0]).CountNewConnections(atm.address(), options.Held) // They reconnect.
	if later := terminals.Stop(); len(later.Lost) > len(result.Lost) {
		d.T.Errorf("more terminals were lost after %v: %v", deadServerWait, later)
	}
	status := d.awaitStatus("lb-sh-1", "the other nodes of its site reach it")
	d.logf("before the repair:\n%s%s", status, d.Hosts[atm.main].Ask("rhid status servers"))
	d.consultDoctor(faultOn(control.AlarmServerDown, atm.main), atm.main, "lb-sh-1")
	d.Must(atm.main, "nft delete table ip dead")
}

// blockStandby closes a port at the first standby. That must be reported without a page, and a drain must pass the standby over.
func (d *deployment) blockStandby() {
	const standby = "lb-bj-2"
	d.closePort(standby, atm)
	d.awaitBlockedStandby()
	reported := time.Now()
	d.consultDoctor(faultOn(control.AlarmStandbyBlocked, standby), operatorHost, standby)
	d.Enter(operatorHost, "rhid drain node:"+atm.main+" --wait 1m", hostlab.AnyOutput)
	if successors := d.predictedNodes(d.service(atm.name), d.branches[0]); slices.Contains(successors, standby) {
		d.T.Errorf("the plan moves %s to %v", atm.name, successors)
	}
	d.Enter(operatorHost, "rhid undrain node:"+atm.main+" --wait 2m", hostlab.AnyOutput)
	time.Sleep(pageWait - time.Since(reported))
	d.Must(d.Desk, d.push()+" --overwrite")
}

func (d *deployment) awaitBlockedStandby() {
	for began := time.Now(); !d.hasAlarm(operatorHost, control.AlarmStandbyBlocked); time.Sleep(time.Second) {
		if time.Since(began) > standbyFaultWait {
			d.T.Errorf("no alarm reports the blocked standby within %v", standbyFaultWait)
			return
		}
	}
	d.logf("an alarm reports the blocked standby")
}

// closePortsEverywhere is a fault that no move cures, so it must page. The terminals go on working.
// A second outage, while the first one lasts, must page as fast.
func (d *deployment) closePortsEverywhere() {
	const timeBetween = 30 * time.Second
	atmClosed := d.closePortEverywhere(atm)
	d.logf("the first outage has paged: %q", d.pager.acknowledge())
	time.Sleep(timeBetween)
	if pages := d.pager.acknowledge(); len(pages) > 0 {
		d.T.Errorf("the first outage has paged again: %q", pages)
	}
	counterClosed := d.closePortEverywhere(counter)
	d.logf("before the repair:\n%s", d.Hosts[operatorHost].Ask("rhid status"))
	d.consultDoctor(faultOn(control.AlarmClientsFailing, slices.Sorted(slices.Values(d.nodes()))...), operatorHost)
	// The active nodes are repaired first. A service would rightly move to a standby that rhid-push-files had reached earlier.
	for _, s := range []bankService{atm, counter} {
		d.Must(s.main, fmt.Sprintf("nft add rule inet filter input tcp dport 800%d accept", s.number))
		d.awaitAnswersFrom(d.service(s.name), s.main)
	}
	d.Must(d.Desk, d.push()+" --overwrite")
	d.failBack()
	d.expected.outageLimits[atm.name] = time.Since(atmClosed) // "until you act"
	d.expected.outageLimits[counter.name] = time.Since(counterClosed)
}

// closePortEverywhere closes a service's port, at its active node last, and waits for the page.
func (d *deployment) closePortEverywhere(s bankService) (closed time.Time) {
	for _, node := range d.nodes() {
		if node != s.main {
			d.closePort(node, s)
		}
	}
	closed = time.Now()
	d.closePort(s.main, s)
	d.awaitPage(pageWait)
	return closed
}

// loseHost lets a host lose its power, and restores it from a backup as the jobs page says.
func (d *deployment) loseHost() {
	const node = "lb-bj-2"
	backUp, restore := d.cut(d.job("Back up and restore"), "<!-- "+node+" is lost -->")
	d.follow(backUp)
	d.follow(d.job("Renew the gossip key")) // The backup's key is then out of date.
	d.failOver(fault{
		subject: "node:" + node, nodes: []string{node}, wait: silentHostWait, alarm: control.AlarmNodeDead, estimate: silentHost,
		inside: faultOn(control.AlarmIsolated, node),
		inject: func() {
			d.Lab.Blackhole(node + ":eth1")
			d.Lab.Blackhole(node + ":eth2")
		},
	})
	d.workWithout(node)
	d.replaceHost(node)
	d.Lab.Unblackhole(node + ":eth1")
	d.Lab.Unblackhole(node + ":eth2")
	d.Lab.WaitFor("the new host to accept a login", faultWait, func() bool { // An ARP request may just have gone unanswered.
		_, err := d.Run(d.Desk, "ssh "+node+" true")
		return err == nil
	})
	d.follow(restore)
	d.Must(d.Desk, d.push())
	d.failBack()
}

// workWithout does jobs while a host is dead. The first repairs a firewall,
// on a node that comes after the dead one in the list. Each job must work, or name the dead host.
func (d *deployment) workWithout(dead string) {
	const nightShift, broken = "lb-sh-1", "lb-sh-2"
	const rollout = "rhid rollout --sudo --from " + nightShift
	d.closePort(broken, atm)
	for line, want := range map[string]string{
		d.push() + " --overwrite":                      "not updated: " + dead + ";",
		"ssh " + nightShift + " sudo rhid keys rotate": dead,
		rollout + " --dry-run":                         "--skip " + dead,
	} {
		if out, err := d.Run(d.Desk, line); err == nil || !strings.Contains(err.Error(), want) {
			d.T.Errorf("%s must fail and say %q, but: %v\n%s", line, want, err, out)
		}
	}
	d.Must(broken, "nft list table inet filter | grep -q 'dport 8001 '")
	d.Must(d.Desk, rollout+" --skip "+dead)
}

// replaceHost boots a host that has only the operator's account and the old host keys. The lab keeps the host's network namespace,
// so the old host first removes what a reboot would.
func (d *deployment) replaceHost(name string) {
	old := d.Hosts[name]
	old.Run(`systemctl stop --no-block rhid; systemctl kill --signal KILL rhid; systemctl stop rhid frr haproxy
		rhid cleanup; nft delete table inet filter; cd /; tar -czf /root/ssh.tgz etc/ssh etc/hosts`)
	sshKeys := testfile.Read(d.T, old.File("/root"), "ssh.tgz")
	if err := unix.Kill(old.Pid, unix.SIGKILL); err != nil {
		d.T.Fatal(err)
	}
	h := hostlab.BootWithSSH(d.whole, d.Lab, d.deb, name)[name]
	testfile.Write(d.T, h.File("/root/ssh.tgz"), sshKeys, 0o600)
	h.Run("tar -C / -xzf /root/ssh.tgz")
	h.AdmitOperator(d.Hosts[d.Desk], "NOPASSWD: ALL")
	h.ForbidRootLogin()
	h.StartHAProxy()
	d.Hosts[name] = h
}

// loseSite silences all lines of Beijing's routers. The site's nodes go on running, and hear only each other.
func (d *deployment) loseSite() {
	routers := []*lab.Node{d.Lab.Node("tor-bj"), d.Lab.Node("tor-bj2")}
	d.failOver(fault{
		subject: "site:beijing", wait: lostSiteWait, alarm: control.AlarmNodeDead, estimate: silentHost,
		nodes:  slices.DeleteFunc(d.nodes(), func(node string) bool { return !strings.HasPrefix(node, "lb-bj-") }),
		inside: diagnosis{code: "site-routers", about: "site:beijing"},
		inject: func() {
			for _, router := range routers {
				router.Must("nft", `add table inet lost
					add chain inet lost in { type filter hook prerouting priority 0; policy drop; }
					add chain inet lost out { type filter hook postrouting priority 0; policy drop; }`)
			}
		},
	})
	for _, router := range routers {
		router.Must("nft", "delete table inet lost")
	}
	for _, router := range routers {
		d.network.AwaitWAN(router.Name)
	}
	d.failBack()
}
