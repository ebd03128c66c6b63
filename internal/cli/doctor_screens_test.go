package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/operate/doctor"
)

const twoSites = `cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
sites:
  - {name: east, routers: [{name: r1, address: 10.1.0.2, asn: 65001}, {name: r2, address: 10.1.0.3, asn: 65001}]}
  - {name: west, routers: [{name: r3, address: 10.2.0.2, asn: 65002}]}
nodes:
  - {name: e1, site: east, address: 10.1.0.11}
  - {name: e2, site: east, address: 10.1.0.12}
  - {name: w1, site: west, address: 10.2.0.11}
  - {name: w2, site: west, address: 10.2.0.12}
services:
  - {name: atm, vips: [10.255.0.10/32], check: {type: interface, device: lo}}
  - {name: pos, vips: [10.255.0.20/32], check: {type: interface, device: lo}}
`

// incident is what the daemon of e1 knows.
type incident struct {
	first  string // the start of the screen
	faulty string // the nodes that a command may name
	faults int    // the number of findings on the screen, if it is not 1

	// Each line of alarms is CODE[/CAUSE] WHAT [by=REPORTER] [about=NODE] [involves=NODE,...]: DETAIL. SVC stands for each service.
	alarms string
	// nodes has the nodes that are not alive, as NAME=LIVENESS, and those that differ, as NAME=version or NAME=file.
	nodes    string
	found    []control.Finding // by the hosts' checks
	unprobed bool              // no path probe confirms a route
}

func hostFinding(node, code, cause, evidence, correction string) control.Finding {
	return control.Finding{Severity: control.SeverityProblem, Code: code, Cause: cause, Node: node, Evidence: evidence, Correction: correction}
}

func noListeners(nodes ...string) (all []control.Finding) {
	for _, node := range nodes {
		for i, service := range []string{"atm", "pos"} {
			evidence := fmt.Sprintf("nothing listens on 10.255.0.%d0:443, so service %s would refuse its clients here", i+1, service)
			all = append(all, hostFinding(node, "no-listener", "", evidence, "ss -ltnp"))
			all[len(all)-1].Service = service
		}
	}
	return all
}

func unexamined(nodes ...string) (all []control.Finding) {
	for _, node := range nodes {
		all = append(all, doctor.Unexamined(errors.New("timeout")))
		all[len(all)-1].Node = node
	}
	return all
}

func hostIncidents() map[string]incident {
	const deadProxy = ": check SVC is down: HAProxy does not run\n"
	stoppedFRR := hostFinding("w1", "ospf-adjacency", "not-running", "ospfd is not running", "systemctl status frr")
	stoppedFRR.Router = "ospfd"
	fullTable := hostFinding("e1", "conntrack", "conntrack-full", "the conntrack table is 100 % full",
		"sysctl -w net.netfilter.nf_conntrack_max=9")
	fullTable.Severity = control.SeverityWarning
	return map[string]incident{
		"dead-proxy": {
			first: "PROBLEM cannot-serve on w1: HAProxy", faulty: "w1", found: noListeners("w1"),
			alarms: "cannot-serve/proxy-down SVC@w1" + deadProxy,
		},
		"dead-proxy-before-its-alarm": {first: "PROBLEM no-listener on e1", faulty: "e1", found: noListeners("e1")},
		"dead-proxies-everywhere": {
			first: "PROBLEM cannot-serve on e1, e2, w1, w2: HAProxy", found: noListeners("e1", "e2", "w1", "w2"),
			alarms: "no-holder/checks-fail SVC: its health checks fail on every running node\n" +
				"cannot-serve/proxy-down SVC@e1" + deadProxy + "cannot-serve/proxy-down SVC@e2" + deadProxy +
				"cannot-serve/proxy-down SVC@w1" + deadProxy + "cannot-serve/proxy-down SVC@w2" + deadProxy,
		},
		"dead-proxy-beside-a-lost-router": {
			first: "PROBLEM cannot-serve on w1: HAProxy", faulty: "w1", faults: 2,
			alarms: "cannot-serve/proxy-down SVC@w1" + deadProxy + "neighbour-down r3 by=w1: connection refused",
		},
		"dead-servers": {
			first: "PROBLEM degraded on e1, e2", faulty: "e1 e2",
			alarms: `few-holders pos involves=e1,e2,w1,w2: 1 of 2 nodes announce it
				degraded SVC: check SVC: only backup servers are up
				degraded SVC by=e2: check SVC: only backup servers are up`,
		},
		"stopped-frr": {
			first: "PROBLEM ospf-adjacency on w1", faulty: "w1", found: []control.Finding{stoppedFRR},
			alarms: `cannot-serve SVC@w1: ospfd is not running
				neighbour-down ospfd by=w1: ospfd is not running`,
		},
		"firewall-slip": {
			first: "PROBLEM stepped-down on e2", faulty: "e2",
			alarms: `standby-blocked/host-firewall SVC@e2: port 443: its firewall drops it
				stepped-down/host-firewall pos@e2: e2 is only a last resort: port 443: 0 of 93 new connections completed`,
		},
		"half-dead-bond": {
			first: "PROBLEM stepped-down on e2: A node's link", faulty: "e2", found: unexamined("e2"),
			alarms: `standby-blocked/lossy-link SVC@e2: its link loses half of the flows
				stepped-down/lossy-link pos@e2: e2 is only a last resort: its link loses half of the flows
				neighbour-down r1 by=e2: hold timer expired
				udp-lost e2 by=w1 about=e2: it answers over TCP but not over UDP`,
		},
		"full-conntrack-table-here": {
			first: "PROBLEM conntrack on e1", faulty: "e1", found: append(unexamined("e2", "w1", "w2"), fullTable),
			alarms: `stepped-down/conntrack-full atm@e1: e1 is only a last resort
				standby-blocked/conntrack-full SVC@e1: its conntrack table is full
				degraded pos: check pos: slow`,
		},
	}
}

func networkIncidents() map[string]incident {
	const westIsLost = `node-dead/site-lost w1 about=w1: site west is lost: w1, w2 have stopped responding
		node-dead/site-lost w2 about=w2: site west is lost: w1, w2 have stopped responding
		few-holders pos involves=e1,e2,w1,w2: 1 of 2 nodes announce it
		`
	return map[string]incident{
		"dead-host": {
			first: "PROBLEM node-dead on e2", faulty: "e2", nodes: "e2=dead", unprobed: true,
			alarms: `node-dead e2 about=e2: stopped responding
				no-standby atm involves=e2: no node is left to take over`,
		},
		"stopped-node": {first: "PROBLEM node-absent on e2", faulty: "e2", nodes: "e2=left", unprobed: true},
		"lost-site": {
			first: "PROBLEM node-dead on w1, w2: site west", nodes: "w1=dead w2=dead", unprobed: true,
			alarms: westIsLost + "no-holder/site-lost atm: no router has a route of any node",
		},
		"lost-site-from-inside": {
			first: "PROBLEM site-routers for site east", nodes: "w1=dead w2=dead", unprobed: true,
			alarms: westIsLost + `no-holder/site-lost SVC: no router has a route of any node
				cannot-serve SVC@e1: no BGP session
				cannot-serve SVC@e2: no BGP session
				neighbour-down r1: hold timer expired
				neighbour-down r2: hold timer expired
				neighbour-down r1 by=e2: hold timer expired
				neighbour-down r2 by=e2: hold timer expired`,
		},
		"lost-router": {
			first: "PROBLEM neighbour-down for router r1",
			alarms: `neighbour-down r1: hold timer expired
				neighbour-down r1 by=e2: hold timer expired
				wanted-not-actual atm: r1 has no session`,
		},
		"cut-off-here": {
			first: "PROBLEM isolated on e1", faulty: "e1", nodes: "e2=dead w1=dead w2=dead", unprobed: true,
			found: []control.Finding{hostFinding("e1", "ospf-adjacency", "no-adjacency", "no neighbour is heard", "rhid config router")},
			alarms: westIsLost + `node-dead e2 about=e2: stopped responding
				isolated e1: several nodes are configured, but no other node answers
				neighbour-down/no-adjacency ospfd: it has lost its last OSPF neighbour`,
		},
		"rebooted-with-a-closed-firewall": {
			first: "PROBLEM isolated on e1", faulty: "e1", nodes: "e2=unknown w1=unknown w2=unknown", unprobed: true,
			alarms: "isolated e1: several nodes are configured, but no other node answers",
		},
		"stranger": {
			first: "PROBLEM vip-stranger for vip 10.255.0.10/32",
			alarms: `vip-unreachable atm: announced, but probes get no answer
				stepped-down atm@e1: e1 is only a last resort
				vip-stranger 10.255.0.10/32: router r1 has this VIP from AS 65099
				vip-stranger 10.255.0.10/32 by=e2: router r1 has this VIP from AS 65099`,
		},
	}
}

// fromEveryPeer returns an alarm of e1 about each of its peers.
func fromEveryPeer(code, detail string) (lines string) {
	for _, peer := range []string{"e2", "w1", "w2"} {
		lines += fmt.Sprintf("%s %s about=%[2]s: %s\n", code, peer, detail)
	}
	return lines
}

func disagreements() map[string]incident {
	const undecryptable, onlyTCP = "no gossip key of this node decrypts its messages", "it answers over TCP but not over UDP"
	const alone = "isolated e1: several nodes are configured, but no other node answers\n"
	return map[string]incident{
		"old-key-here": {
			first: "PROBLEM wrong-key on e1: no other node accepts", faulty: "e1", nodes: "e2=unknown w1=unknown w2=unknown", unprobed: true,
			alarms: alone + fromEveryPeer("wrong-key", undecryptable),
		},
		"old-key-there": {
			first: "PROBLEM wrong-key on e2", faulty: "e2", nodes: "e2=dead", unprobed: true,
			alarms: "node-dead e2 about=e2: stopped responding\nwrong-key e2 about=e2: " + undecryptable +
				"\nwrong-key e2 by=w1 about=e2: " + undecryptable,
		},
		"old-key-without-a-majority": {
			first: "PROBLEM wrong-key on e1, e2, w1", nodes: "w1=unknown w2=unknown",
			alarms: "wrong-key w1 about=w1: " + undecryptable,
		},
		"other-cluster-here": {
			first: "PROBLEM wrong-cluster on e1", faulty: "e1", nodes: "e2=unknown w1=unknown w2=unknown",
			alarms: alone + fromEveryPeer("wrong-cluster", `it sends for cluster "bank"`),
		},
		"udp-dropped-here": {
			first: "PROBLEM udp-lost on e1", faulty: "e1",
			alarms: fromEveryPeer("udp-lost", onlyTCP) + "udp-lost e1 by=w1 about=e1: " + onlyTCP,
		},
		"udp-dropped-between-sites": {
			first: "PROBLEM udp-lost on e1, e2, w1, w2",
			alarms: "udp-lost w1 about=w1: " + onlyTCP + "\nudp-lost w2 about=w2: " + onlyTCP +
				"\nudp-lost w1 by=e2 about=w1: " + onlyTCP + "\nudp-lost w2 by=e2 about=w2: " + onlyTCP,
		},
		"clock-there": {
			first: "WARNING clock-off on w1", faulty: "w1",
			alarms: `clock-off w1 about=w1: its clock is 1h off this node's
				clock-off w1 by=e2 about=w1: its clock is 1h off this node's
				clock-off w1 by=w1 about=w1: the clock of this node differs from those of 3 of 3 others`,
		},
		"stale-file-here":  {first: "PROBLEM digest-differs on e1:", faulty: "e1", nodes: "e2=file w1=file w2=file"},
		"stale-file-there": {first: "PROBLEM digest-differs on w1:", faulty: "w1", nodes: "w1=file"},
		"old-version-here": {first: "WARNING version-differs on e1:", faulty: "e1", nodes: "e1=version"},
	}
}

func (c *incident) status(cfg *config.Config) *control.Status {
	status := &control.Status{Node: "e1", Cluster: &control.Cluster{}, Config: control.ConfigState{File: defaultConfig}}
	for i := range cfg.Nodes {
		conf := &cfg.Nodes[i]
		n := control.Node{Name: conf.Name, Site: conf.Site, Address: conf.Address.String(), Liveness: "alive", Version: "0.9.0"}
		switch state := option(c.nodes, n.Name); state {
		case "version":
			n.Version = "0.8.0"
		case "file":
			n.ConfigDiffers = "its configuration differs from this node's in services"
		default:
			n.Liveness = cmp.Or(state, n.Liveness)
		}
		status.Cluster.Nodes = append(status.Cluster.Nodes, n)
	}
	for _, service := range []string{"atm", "pos"} {
		if c.unprobed {
			unverified := control.Paths{{State: control.PathUnverified}}
			status.Services = append(status.Services, control.Service{Name: service, Holders: []control.Holder{{Node: "e1"}}, Paths: unverified})
		}
		for line := range strings.Lines(c.alarms) {
			if strings.Contains(line, "SVC") || service == "atm" {
				status.Alarms = append(status.Alarms, parseAlarm(strings.ReplaceAll(line, "SVC", service)))
			}
		}
	}
	for i := range status.Alarms {
		status.Alarms[i].Upgrade()
	}
	control.LinkAlarms(status.Alarms, status.Node)
	return status
}

// option returns the value of KEY=VALUE among the words of a text.
func option(text, key string) string {
	for word := range strings.FieldsSeq(text) {
		if value, found := strings.CutPrefix(word, key+"="); found {
			return value
		}
	}
	return ""
}

func parseAlarm(line string) control.Alarm {
	head, detail, _ := strings.Cut(strings.TrimSpace(line), ": ")
	words := strings.Fields(head)
	code, cause, _ := strings.Cut(words[0], "/")
	a := control.Alarm{Code: code, What: words[1], Node: option(head, "by"), Detail: detail,
		Cause:         alarm.Cause(cause),
		AffectedNode:  option(head, "about"),
		InvolvedNodes: strings.Fields(strings.ReplaceAll(option(head, "involves"), ",", " "))}
	if service, _, _ := strings.Cut(a.What, "@"); service == "atm" || service == "pos" {
		a.Service = service
	}
	return a
}

// The screens are recorded without the catalogue's advice, so that rewording an alarm does not change them. -update writes them again.
func TestDoctorBeginsWithTheCause(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(twoSites), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, incidents := range []map[string]incident{hostIncidents(), networkIncidents(), disagreements()} {
		for name, c := range incidents {
			t.Run(name, func(t *testing.T) {
				d := control.Diagnosis{Node: "e1", Running: true, Nodes: []string{"e1"}, Findings: doctor.Cluster(c.status(cfg), cfg, c.found)}
				doctor.Conclude(&d)
				c.checkCommands(t, &d, cfg)
				hideCataloguesAdvice(&d)
				var screen strings.Builder
				printDiagnosis(page{Writer: &screen, columns: columns}, &d)
				faults := strings.Count(screen.String(), "PROBLEM ") + strings.Count(screen.String(), "WARNING ")
				if !strings.HasPrefix(screen.String(), c.first) || faults != max(1, c.faults) {
					t.Errorf("want %d findings, beginning with %q:\n%s", max(1, c.faults), c.first, &screen)
				}
				compareScreen(t, filepath.Join("testdata", "doctor", name+".txt"), screen.String())
			})
		}
	}
}

func (c *incident) checkCommands(t *testing.T, d *control.Diagnosis, cfg *config.Config) {
	t.Helper()
	for i := range d.Findings {
		f := &d.Findings[i]
		if (f.Follows == "") == (f.Correction == "") {
			t.Errorf("want a command for each cause, and none for an effect: %+v", f)
		}
		for j := range cfg.Nodes {
			node := &cfg.Nodes[j]
			isNamed := strings.Contains(f.Correction, node.Name) || strings.Contains(f.Correction, node.Address.String())
			if isNamed && !slices.Contains(strings.Fields(c.faulty), node.Name) {
				t.Errorf("%q names the healthy node %s", f.Correction, node.Name)
			}
		}
	}
}

func hideCataloguesAdvice(d *control.Diagnosis) {
	for i := range d.Findings {
		f := &d.Findings[i]
		f.Advice = strings.Replace(f.Advice, alarm.Plain(alarm.Lookup(f.Code).For(alarm.Cause(f.Cause)).English.Advice), "(the alarm's)", 1)
	}
}

func compareScreen(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if diff := gocmp.Diff(string(want), got); err != nil || diff != "" {
		t.Errorf("%v (-recorded +got):\n%s", err, diff)
	}
}
