package compat

import (
	"context"
	"encoding/asn1"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// These tests configure what is off by default: DNS steering, groups, keep_connections, SNMPv3
// and the last good configuration. The ports match features/rhid.yaml.tmpl.
const (
	dnsPort    = "19053"
	serverPort = 19080
	trapPort   = 19162
)

// featureCluster is two nodes in two sites, with a receiver for their traps.
type featureCluster struct {
	*testCluster
	server string

	mu    sync.Mutex
	boots int // snmpEngineBoots of the first trap
}

func newFeatureCluster(t *testing.T) *featureCluster {
	c := &featureCluster{testCluster: newClusterFrom(t, "testdata/features/rhid.yaml.tmpl", 2)}
	for _, n := range c.nodes {
		n.flags = []string{"--last-good", "--last-good-dir", n.Dir + "/state"}
		writeFile(t, n.Dir+"/clients.csv", "10.8.0.0/16,north,telecom\n10.9.0.0/16,south,unicom\n2001:db8:8::/48,south,telecom\n")
	}
	c.server = netip.AddrPortFrom(c.router, serverPort).String()
	listener, err := net.Listen("tcp", c.server)
	check(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.NotFoundHandler(), ReadTimeout: timeout}}
	server.Start()
	t.Cleanup(server.Close)

	traps, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(c.router, trapPort)))
	check(t, err)
	t.Cleanup(func() { check(t, traps.Close()) })
	go c.receiveTrap(traps)
	return c
}

// receiveTrap reads the boot counter from the unencrypted header of a trap (RFC 3414, section 2.4).
func (c *featureCluster) receiveTrap(traps net.Conn) {
	var message struct {
		Version  int
		Header   asn1.RawValue
		Security []byte
	}
	var security struct {
		Engine []byte
		Boots  int
	}
	packet := make([]byte, 1<<16)
	size, err := traps.Read(packet)
	if err == nil {
		_, err = asn1.Unmarshal(packet[:size], &message)
	}
	if err == nil {
		_, err = asn1.Unmarshal(message.Security, &security)
	}
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.boots = security.Boots
	}
}

// TestFeatures asks a cluster during a drill and a traffic shift, and checks the state files
// that it writes into an empty directory. When recording, these become the fixture of TestFeatureState.
func TestFeatures(t *testing.T) {
	c := newFeatureCluster(t)
	c.runInParallel()
	n := c.nodes[0]
	if recording() {
		// rhid raises a lower counter to the hours since 1970, which would hide a lost file.
		writeFile(t, n.Dir+"/state/snmp-engine.json", `{"boots": 100000000}`)
	}
	c.start()
	startProcess(t, nil, "dns", "--socket", n.Dir+"/dns.sock", "--log-level", "warn")
	waitFor(t, "a DNS answer", n.resolves)
	c.awaitRest()
	if recording() {
		n.mustRun("drill service:atm --for 3s --why completed")
	}

	once := n.observeCommands("switch pos --to n2 --percent 30 $SOCKET", "probe "+c.server+" --for 300ms --timeout 10s --json")
	var report strings.Builder
	drill := startProcess(t, &report, "drill", "service:atm", "--for=1h", "--rto=1m", "--why=stopped", "--json",
		"--socket", n.Dir+"/control.sock")
	waitFor(t, "the drill to start", func() bool { return n.status().Services[0].Fitness == "out" })
	n.verifyInterfaces("features/")
	maps.Copy(once, n.observeCommands("drill stop $SOCKET", "switch pos --auto $SOCKET"))
	waitFor(t, "the drill to end", func() bool {
		_, body := n.request("control GET /v1/drill")
		return strings.Contains(body, `"aborted"`)
	})
	if err := drill.Wait(); !errors.As(err, new(*exec.ExitError)) {
		check(t, err)
	}
	once.addf("a stopped drill: exits %d", drill.ProcessState.ExitCode())
	once.addTypes("a stopped drill:", report.String())

	c.awaitRest()
	maps.Copy(once, n.observeRoutes(`control POST /v1/drill {"subject":"service:atm","why":"by-route","for_ms":60000,"rto_ms":60000}`,
		"control POST /v1/drill/stop"))
	maps.Copy(once, n.observeCommands("switch group:online --to site:site-n1 --why group-pin $SOCKET"))
	waitFor(t, "the drill to be stored", func() bool {
		stored, _ := os.ReadFile(n.Dir + "/state/drills.json")
		return strings.Contains(string(stored), "by-route")
	})
	named := facts{}
	for fact := range once {
		named[strings.ReplaceAll(fact, c.server, "$SERVER")] = true
	}
	withLatestRelease(t, "features/steps.txt", named.verify)

	writeFile(t, n.Dir+"/rhid.yaml", strings.Replace(readFile(t, n.Dir+"/rhid.yaml"), "delay: 1s", "delay: 2s", 1))
	n.mustRun("reload --confirm 1h")
	withLatestRelease(t, "features/fields.txt", func(t *testing.T, path string) {
		verifyEventually(t, path, func() facts { return stateFields(t, n.Dir+"/state") })
	})
	n.kill()
	withLatestRelease(t, "features/state", func(_ *testing.T, dir string) { n.saveState(dir) })
}

// awaitRest waits until both nodes are ready for every service and know of its route, and n1
// alone announces the first.
func (c *featureCluster) awaitRest() {
	waitFor(c.t, "the cluster to be at rest", func() bool {
		for i, n := range c.nodes {
			for j, service := range n.status().Services {
				exported := len(service.Holders) > 0 && service.Holders[0].Exported > 0
				if service.Fitness != "ready" || !exported || (j == 0 && (service.Verdict == "announce") != (i == 0)) {
					return false
				}
			}
		}
		return true
	})
}

// resolves sends a query to the node's DNS server, so that its counters have samples.
func (n *node) resolves() bool {
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", net.JoinHostPort(n.Address, dnsPort))
	}}
	_, err := resolver.LookupNetIP(n.t.Context(), "ip4", "ebank.gslb.example.")
	return err == nil
}

// TestFeatureState starts n1, without its peer, on the files that TestFeatures recorded. Its own
// configuration is one that it must not use, and its client file is invalid.
func TestFeatureState(t *testing.T) {
	forEachCluster(t, "features/restored.txt", newFeatureCluster, func(t *testing.T, c *featureCluster, path string) {
		state := filepath.Dir(path) + "/state"
		n := c.nodes[0]
		n.restore(state)
		c.adaptLastGood()
		writeFile(t, n.Dir+"/clients.csv", "invalid\n")
		check(t, os.Chtimes(n.Dir+"/state/chains.json", time.Time{}, time.Unix(0, 0)))
		n.start()
		verifyEventually(t, path, func() facts { return c.restoredFeatures(state) })
	})
}

// adaptLastGood replaces what differs in each run: the directory, the subnet, and the digest of
// the unconfirmed file.
func (c *featureCluster) adaptLastGood() {
	n := c.nodes[0]
	var checked struct{ Digest string }
	check(c.t, json.Unmarshal([]byte(mustRun(c.t, "config check --node n1 -o json "+n.Dir+"/rhid.yaml")), &checked))
	text := readFile(c.t, n.Dir+"/state/last-good.json")
	for pattern, replacement := range map[string]string{
		recordedDir:               n.Dir,
		anySubnet:                 c.subnet,
		`"unconfirmed": ?"[^"]+"`: `"unconfirmed":"` + checked.Digest + `"`,
	} {
		text = regexp.MustCompile(pattern).ReplaceAllLiteralString(text, replacement)
	}
	writeFile(c.t, n.Dir+"/state/last-good.json", text)
}

// TestDNSServerState starts n1 without its dns section. Only dns-server.json then leads it
// to the DNS process, whose answers it must end.
func TestDNSServerState(t *testing.T) {
	forEachCluster(t, "dns-server", newFeatureCluster, func(t *testing.T, c *featureCluster, dir string) {
		n := c.nodes[0]
		c.start()
		startProcess(t, nil, "dns", "--socket", n.Dir+"/dns.sock", "--log-level", "warn")
		waitFor(t, "a DNS answer", n.resolves)
		n.stop()
		stored := n.Dir + "/state/dns-server.json"
		recorded := dir + "/state/dns-server.json"
		if recording() {
			writeFile(t, recorded, readFile(t, stored))
		}
		want := regexp.MustCompile(recordedDir).ReplaceAllLiteralString(readFile(t, recorded), n.Dir)
		if lost := jsonValues(t, readFile(t, stored)).missing(jsonValues(t, want).sorted()); len(lost) > 0 {
			t.Errorf("dns-server.json is written without %v", lost)
		}

		writeFile(t, stored, want)
		withoutDNS, _, _ := strings.Cut(readFile(t, n.Dir+"/rhid.yaml"), "\ndns:\n")
		writeFile(t, n.Dir+"/rhid.yaml", withoutDNS)
		writeFile(t, n.Dir+"/state/confirmed.json", `{"digest":"`+configDigest(t, n.Dir+"/rhid.yaml")+`"}`) // as a rollout does
		if !n.resolves() {
			t.Fatal("the answers have ended before the start")
		}
		n.start()
		waitFor(t, "the answers to end", func() bool { return !n.resolves() })
		waitFor(t, "the socket to be forgotten", func() bool { return !strings.Contains(readFile(t, stored), "dns.sock") })
	})
}

// restoredFeatures lists what n1 can only know from the files in the recorded directory state.
func (c *featureCluster) restoredFeatures(state string) facts {
	t := c.t
	n := c.nodes[0]
	f := n.overrides()
	decode := func(text string) (value map[string]any) {
		_ = json.Unmarshal([]byte(text), &value) // an error shows as missing facts
		return value
	}

	config := n.status().Config
	f.addf("last-good.json: runs digest %s, and reports an error: %t", config.Digest, config.LastError != "")

	var drills []struct{ Report struct{ ID string } }
	check(t, json.Unmarshal([]byte(readFile(t, state+"/drills.json")), &drills))
	for _, drill := range drills {
		r := run(t, "drill report "+drill.Report.ID+" -o json --socket "+n.Dir+"/control.sock")
		f.addf("drills.json: %s exits %d", drill.Report.ID, r.exitCode)
		f.addValues("drills.json: "+drill.Report.ID+" ", decode(r.stdout))
	}

	for _, address := range []string{"10.8.1.1", "10.9.1.1", "2001:db8:8::1"} {
		_, body := n.request("control GET /v1/names/ebank?client=" + address)
		client, _ := decode(body)["client"].(map[string]any)
		f.addf("dns-clients.json: %s is in %v, on %v", address, client["region"], client["isp"])
	}

	// No interface shows a chain while forwarding is unavailable, but rhid stores the one it uses.
	if info, err := os.Stat(n.Dir + "/state/chains.json"); err == nil && info.ModTime().Unix() != 0 {
		f.addValues("chains.json: stored again with ", decode(readFile(t, n.Dir+"/state/chains.json")))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	f.addf("snmp-engine.json: traps have boots %d", c.boots)
	return f
}
