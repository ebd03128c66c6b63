//go:build integration

// Package migration follows docs/getting-started/pilot.md and docs/how-to/migration.md with the real keepalived, ExaBGP and FRR.
package migration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	configFile   = "/tmp/rhid.yaml"
	keyFile      = "/var/lib/rhid/gossip.keys"
	passwordFile = "/etc/rhid/bgp.password"
	routedVIP    = "10.255.0.10"
	port         = ":9100"
	patience     = 40 * time.Second
)

// pair has a service on port 9100 of both nodes, and its health on port 8080.
type pair struct {
	*labcluster.Cluster
	t        *testing.T
	lb1, lb2 *lab.Node
	health   map[*lab.Node]*lab.Server
	daemons  map[*lab.Node]*lab.Proc
}

func newPair(t *testing.T) *pair {
	t.Helper()
	c := labcluster.Start(t, "testdata/migration.clab.yml", "lb1", "lb2")
	p := &pair{c, t, c.Node("lb1"), c.Node("lb2"), map[*lab.Node]*lab.Server{}, map[*lab.Node]*lab.Proc{}}
	key := p.lb1.Rhid("keys", "generate")
	for _, n := range p.Hosts {
		n.Serve(port)
		p.health[n] = n.ServeHTTP(":8080")
		n.WriteFile(keyFile, key)
		n.WriteFile(passwordFile, "secret")
		n.Must("chmod", "600", keyFile, passwordFile)
	}
	return p
}

// importFiles converts the files of lb1 and lb2, and installs the result unedited.
func (p *pair) importFiles(program string, files [2]string, flags ...string) string {
	p.t.Helper()
	config := p.translate(program, files, flags...)
	p.install(config)
	return config
}

// translate returns what rhid import prints for the files of lb1 and lb2.
func (p *pair) translate(program string, files [2]string, flags ...string) string {
	p.t.Helper()
	p.lb1.WriteFile("/tmp/lb1.conf", files[0])
	p.lb1.WriteFile("/tmp/lb2.conf", files[1])
	p.lb1.Must(slices.Concat([]string{
		"sh", "-c", `rhid import "$@" >/tmp/imported.yaml`, "sh", // a TODO is also reported on standard error
		program, "/tmp/lb1.conf", "/tmp/lb2.conf", "--node", "lb1=10.1.0.11", "--node", "lb2=10.1.0.12", "--port", port[1:],
	}, flags)...)
	return p.lb1.Must("cat", "/tmp/imported.yaml")
}

func (p *pair) install(config string) {
	p.t.Helper()
	for _, n := range p.Hosts {
		n.WriteFile(configFile, config)
		n.Rhid("config", "check", "--node", n.Name, configFile)
	}
}

func (p *pair) configureRouter(text string) {
	p.t.Helper()
	router := p.Node("router")
	router.WriteFile("/tmp/merge.conf", text)
	router.Must("vtysh", "-f", "/tmp/merge.conf")
}

func (p *pair) addRhidToRouter(flags ...string) {
	p.t.Helper()
	p.Node("router").Must("sh", "-c", "pgrep -x bfdd || /usr/lib/frr/bfdd -d")
	args := append([]string{"config", "router", configFile, "--for", "frr", "--secrets", "--router-wide"}, flags...)
	p.configureRouter(p.lb1.Rhid(args...))
}

func (p *pair) startShadows() {
	p.t.Helper()
	for _, n := range p.Hosts {
		p.daemons[n] = n.StartRhid(configFile, "--node", n.Name, "--last-good", "--shadow")
	}
}

func (p *pair) goLive(n *lab.Node) {
	p.t.Helper()
	n.StopRhid(p.daemons[n], patience)
	p.daemons[n] = n.StartRhid(configFile, "--node", n.Name, "--last-good")
}

// waitAgreement waits until both shadows say this of the only service.
func (p *pair) waitAgreement(want control.Agreement, would, actual string) {
	p.t.Helper()
	for _, n := range p.Hosts {
		p.Await(fmt.Sprintf("%q with %s elected and %s seen", want, would, actual), patience, func(s control.Status) bool {
			return slices.ContainsFunc(s.Shadow.Services, func(got control.ShadowService) bool {
				return got.Agreement == want && strings.Join(got.Would, " ") == would && strings.Join(got.Actual, " ") == actual
			})
		}, n)
	}
}

func (p *pair) waitStandby(n *lab.Node) {
	p.t.Helper()
	p.Await("a standby", patience, func(s control.Status) bool { return s.Services[0].Standbys == 1 }, n)
}

func (p *pair) startClient(vip string) *lab.Prober {
	return p.Node("client").Probe(vip+port, 50*time.Millisecond)
}

// waitServed waits until new connections of a client end at a node.
func (p *pair) waitServed(client *lab.Prober, by *lab.Node) {
	p.t.Helper()
	before := client.Result().Who[by.Name]
	p.WaitFor("a client served by "+by.Name, patience, func() bool { return client.Result().Who[by.Name] > before+3 })
}

// network is all that rhid could change on the nodes.
func (p *pair) network() map[string]string {
	all := map[string]string{}
	for _, n := range p.Hosts {
		all[n.Name] = n.Must("sh", "-ec", "ip -br link; ip -o address; ip route show table all; ip rule; nft list ruleset")
	}
	return all
}

func (p *pair) wantNetwork(before map[string]string) {
	p.t.Helper()
	if diff := cmp.Diff(before, p.network()); diff != "" {
		p.t.Errorf("the shadows changed the hosts (-before +after):\n%s", diff)
	}
}

// output returns both streams of a command, and whether it succeeded.
func output(n *lab.Node, command string) (text string, ok bool) {
	text, err := n.Run("sh", "-c", command+" 2>&1")
	return text, err == nil
}

// wantOutput ignores how the output is wrapped and aligned.
func (p *pair) wantOutput(n *lab.Node, command string, wantOK bool, parts ...string) {
	p.t.Helper()
	text, ok := output(n, command)
	flat := strings.Join(strings.Fields(text), " ")
	if ok != wantOK || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(flat, part) }) {
		p.t.Errorf("%s: want success %t and %q, got %t:\n%s", command, wantOK, parts, ok, text)
	}
}
