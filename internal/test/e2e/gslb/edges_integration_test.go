//go:build integration

package gslb

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/internal/test/testfile"
)

// These are the sorted addresses of ebank in the topology edges.
const (
	bothSites    = "198.51.100.10 2001:db8:1::10 2001:db8:2::10 203.0.113.10"
	onlyShanghai = "198.51.100.10 2001:db8:2::10"
)

// edges is a cluster for DNS steering alone, whose sites are behind edge routers.
type edges struct {
	*labcluster.Cluster
	t       *testing.T
	daemons map[string]*lab.Proc
}

// buildEdges starts the network, the web servers and the name servers. A server fails the test if another host connects to it.
func buildEdges(t *testing.T) *edges {
	t.Helper()
	e := &edges{Cluster: labcluster.Start(t, "testdata/edges.clab.yml", "bj", "sh"), t: t, daemons: map[string]*lab.Proc{}}
	keys := testfile.Read(t, testfile.Root(t), "lab/containerlab/gslb/gossip.keys")
	for _, host := range e.Hosts {
		host.WriteFile("/etc/rhid/gossip.keys", keys)
		host.Must("chmod", "600", "/etc/rhid/gossip.keys")
		listener, err := host.Listen(":443")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		go func() {
			for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
				if from := conn.RemoteAddr().String(); !strings.HasPrefix(from, "10.0.0.") {
					t.Errorf("the server on %s has got a connection from %s", host.Name, from)
				}
				conn.Close()
			}
		}()
		host.Start("rhid-dns", "rhid", "dns")
	}
	return e
}

// startDaemons waits until the service has a state on both nodes, and both sites are in use.
func (e *edges) startDaemons(want control.ServiceState) {
	e.t.Helper()
	for _, host := range e.Hosts {
		e.daemons[host.Name] = host.StartRhid("/etc/rhid/rhid.yaml")
	}
	e.awaitCalm(want)
}

func (e *edges) awaitCalm(want control.ServiceState) {
	e.t.Helper()
	e.Await("both sites in use, without an alarm", waitLimit, func(s control.Status) bool {
		isSteered := s.DNS.Current && len(s.DNS.Names) == 1 && !s.DNS.Names[0].NeedsAttention()
		return isSteered && s.Services[0].State == want && len(s.Alarms) == 0
	})
	e.awaitAnswers(bothSites)
}

// drop makes a router drop the forwarded packets that an nftables expression matches.
func (e *edges) drop(router, match string) (undo func()) {
	e.t.Helper()
	e.Node(router).Must("nft", "table inet fault { chain forward { type filter hook forward priority 0; "+match+" drop; }; }")
	return func() { e.Node(router).Must("nft", "delete table inet fault") }
}

// dig returns the sorted addresses that each of the two name servers gives out.
func (e *edges) dig() (answers [2]string) {
	e.t.Helper()
	for i, server := range []string{"203.0.113.53", "198.51.100.53"} {
		out, _ := e.Node("internet").Run("dig", "+short", "+time=1", "@"+server, "ebank."+zone, "A", "ebank."+zone, "AAAA")
		answers[i] = strings.Join(slices.Sorted(strings.FieldsSeq(out)), " ")
	}
	return answers
}

func (e *edges) awaitAnswers(want string) {
	e.t.Helper()
	var got [2]string
	if _, ok := lab.Poll(waitLimit, func() bool { got = e.dig(); return got == [2]string{want, want} }); !ok {
		e.t.Fatalf("the name servers give %q, want %q\n%s", got, want, e.report("sh", "status"))
	}
}

// expectAnswers fails the test if a name server gives other addresses at any moment of a period.
func (e *edges) expectAnswers(what string, period time.Duration, want string) {
	e.t.Helper()
	for end := time.Now().Add(period); time.Now().Before(end); <-time.After(50 * time.Millisecond) {
		if got := e.dig(); got != [2]string{want, want} {
			e.t.Fatalf("%s: the name servers give %q, want %q\n%s", what, got, want, e.report("sh", "events"))
		}
	}
}

// report returns what a command prints, whatever its exit status.
func (e *edges) report(node, command string) string {
	return e.Node(node).Must("sh", "-c", "rhid "+command+" 2>&1; true")
}

func (e *edges) awaitAlarms(want ...string) {
	e.t.Helper()
	e.Await("only the alarms "+strings.Join(want, ", "), waitLimit, func(s control.Status) bool {
		var got []string
		for _, a := range s.Alarms {
			got = append(got, a.Code+" "+a.What)
		}
		slices.Sort(got)
		return slices.Equal(slices.Compact(got), want)
	})
}

// acceptanceDrills runs the drills of the acceptance page's section on DNS steering, with a shorter length, and returns their reports.
func (e *edges) acceptanceDrills() (reports string) {
	e.t.Helper()
	page := testfile.Read(e.t, testfile.Root(e.t), "docs/how-to/acceptance.md")
	_, section, _ := strings.Cut(page, "## DNS steering alone")
	drills := regexp.MustCompile(`(?m)^    rhid (drill site:.*)$`).FindAllStringSubmatch(section, -1)
	if len(drills) != 2 {
		e.t.Fatalf("the acceptance page has %d drills for DNS steering, want 2", len(drills))
	}
	for _, drill := range drills {
		reports += e.report("bj", strings.Replace(drill[1], "--for 15s", "--for 2s", 1))
		e.awaitAnswers(bothSites)
	}
	e.t.Log(reports)
	return reports
}

func TestAcceptanceRunPassesForDNSAlone(t *testing.T) {
	t.Parallel()
	e := buildEdges(t)
	e.startDaemons(control.StateUp)
	e.t.Log(e.Node("bj").Rhid("doctor"), e.Node("bj").Rhid("explain", "name:ebank", "-o", "wide"))
	if passed := strings.Count("\n"+e.acceptanceDrills(), "\nRTO of 10s met"); passed != 2 {
		t.Errorf("%d drills have met the RTO, want 2", passed)
	}
	e.awaitCalm(control.StateUp)
	e.Node("bj").Rhid("doctor")
}

func TestFilterAgainstAddressProbesChangesNoAnswer(t *testing.T) {
	t.Parallel()
	e := buildEdges(t)
	e.drop("internet", "") // The clients are on that router itself, so only the nodes' packets are forwarded.
	e.startDaemons(control.StateUnverified)
	e.expectAnswers("a filter", 6*time.Second, bothSites)
	e.awaitAlarms()
	for _, command := range []string{"status", "status names", "explain name:ebank", "explain web"} {
		if out := e.report("bj", command); !strings.Contains(out, "unverified") {
			t.Errorf("rhid %s does not say unverified:\n%s", command, out)
		}
	}
	if reports := e.acceptanceDrills(); strings.Count(reports, "RTO of 10s unverified") != 2 {
		t.Error("the drills are not unverified")
	}
}

func TestSiteWithoutWayOutAccusesNobody(t *testing.T) {
	t.Parallel()
	e := buildEdges(t)
	e.startDaemons(control.StateUp)
	for _, blocked := range []string{"ct state new", "meta l4proto tcp ct state new"} {
		repair := e.drop("edge-bj", `iifname "eth1" `+blocked)
		e.expectAnswers("no way out for "+blocked, 8*time.Second, bothSites)
		e.awaitAlarms(control.AlarmDNSNoWayOut + " beijing")
		repair()
		e.expectAnswers("the repair", 3*time.Second, bothSites)
		e.awaitCalm(control.StateUp)
	}
}
