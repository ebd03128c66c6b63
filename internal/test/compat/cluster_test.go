package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"text/template"

	"rhid/internal/test/router"
)

// Each cluster has its own loopback subnet, so the ports can be fixed. They match rhid.yaml.tmpl.
const (
	bgpPort = 19179
	webPort = "19152"
)

// Patterns for what differs in each run.
const (
	recordedDir = `/tmp/rhid\d+/n1`
	anySubnet   = `\b127\.\d+\.\d+\.`
)

const operatorToken = "compat-operator-0123456789abcdef0123456789"

// testCluster is rhid daemons on loopback, with a BGP router and the servers that they check.
type testCluster struct {
	t           *testing.T
	nodes       []*node
	subnet      string // the addresses without their last number
	router      netip.Addr
	vaultServer *httptest.Server // of the service with all_down: keep
}

type node struct {
	Name, Address, Dir string

	t       *testing.T
	flags   []string // more flags of rhid run
	process *exec.Cmd
}

// nextSubnet gives each cluster of this process another subnet. It begins at a random one, to avoid those of other processes.
var nextSubnet = func() func() string {
	var last atomic.Int32
	last.Store(100<<8 + rand.Int32N(150<<8))
	return func() string {
		number := last.Add(1)
		return fmt.Sprintf("127.%d.%d.", number>>8, number&0xff)
	}
}()

// newCluster configures the nodes n1, n2, ... without starting them.
func newCluster(t *testing.T, size int) *testCluster {
	t.Helper()
	return newClusterFrom(t, "testdata/rhid.yaml.tmpl", size)
}

func newClusterFrom(t *testing.T, configTemplate string, size int) *testCluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "rhid") // t.TempDir is too long for a socket path
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	c := &testCluster{t: t, vaultServer: httptest.NewServer(http.NotFoundHandler())}
	t.Cleanup(c.vaultServer.Close)

	subnet := nextSubnet()
	c.subnet = subnet
	c.router = netip.MustParseAddr(subnet + "100")
	settings := router.Settings{ASN: 65000, Address: c.router, Port: bgpPort}
	for i := 1; i <= size; i++ {
		name := fmt.Sprint("n", i)
		n := &node{t: t, Name: name, Address: fmt.Sprint(subnet, i), Dir: filepath.Join(dir, name)}
		c.nodes = append(c.nodes, n)
		settings.Hosts = append(settings.Hosts, router.Host{Name: name, Address: netip.MustParseAddr(n.Address), ASN: 65010})
	}
	bgpRouter, err := router.Start(t.Context(), settings)
	check(t, err)
	t.Cleanup(func() { check(t, bgpRouter.Stop(context.Background())) })

	config, err := template.ParseFiles(configTemplate)
	check(t, err)
	key := mustRun(t, "keys generate")
	for _, n := range c.nodes {
		var text strings.Builder
		check(t, config.Execute(&text, map[string]any{
			"Dir": n.Dir, "Nodes": c.nodes, "Router": settings.Address,
			"Server": server.Listener.Addr(), "VaultServer": c.vaultServer.Listener.Addr(),
		}))
		writeFile(t, n.Dir+"/rhid.yaml", text.String())
		writeFile(t, n.Dir+"/gossip.keys", key)
		writeFile(t, n.Dir+"/operator.token", operatorToken)
		check(t, os.Mkdir(n.Dir+"/state", 0o750))
	}
	return c
}

// runInParallel is t.Parallel for a test that has created all its clusters and started no node.
// A recording stays sequential, because some fixtures are made from others.
func (c *testCluster) runInParallel() {
	if !recording() {
		c.t.Parallel()
	}
}

// reportTo makes the cluster and its nodes use a subtest of the test that has created them.
func (c *testCluster) reportTo(t *testing.T) {
	c.t = t
	for _, n := range c.nodes {
		n.t = t
	}
}

// forEachCluster is forEachRelease with a new cluster for each release, in parallel with all other tests. It creates
// the clusters beforehand, because the start of a BGP router writes global variables that running routers read.
func forEachCluster[C interface{ reportTo(*testing.T) }](
	t *testing.T, fixture string, create func(*testing.T) C, test func(t *testing.T, c C, path string),
) {
	t.Helper()
	if recording() {
		forEachRelease(t, fixture, func(t *testing.T, path string) { test(t, create(t), path) })
		return
	}
	clusters := map[string]C{}
	for _, path := range fixturePaths(t, fixture) {
		clusters[path] = create(t)
	}
	t.Parallel()
	forEachRelease(t, fixture, func(t *testing.T, path string) {
		t.Parallel()
		c := clusters[path]
		c.reportTo(t)
		test(t, c, path)
	})
}

// clusterOf returns newCluster for one size.
func clusterOf(size int) func(*testing.T) *testCluster {
	return func(t *testing.T) *testCluster { return newCluster(t, size) }
}

// start starts all nodes and waits until n1 announces the first service.
func (c *testCluster) start() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.start()
	}
	waitFor(c.t, "n1 to announce", func() bool { return c.nodes[0].status().Services[0].Verdict == "announce" })
}

func (n *node) start() {
	n.t.Helper()
	args := []string{"run", "--config", n.Dir + "/rhid.yaml", "--node", n.Name, "--log-level", "warn"}
	n.process = startProcess(n.t, nil, append(args, n.flags...)...)
	n.awaitAnswer()
}

func (n *node) awaitAnswer() {
	n.t.Helper()
	waitFor(n.t, n.Name+" to answer", func() bool {
		code, _ := n.request("control GET /v1/status")
		return code == http.StatusOK
	})
}

func (n *node) stop() {
	n.t.Helper()
	check(n.t, n.process.Process.Signal(syscall.SIGTERM))
	check(n.t, n.process.Wait())
}

func (n *node) kill() { kill(n.process) }

func (n *node) mustRun(command string) {
	n.t.Helper()
	mustRun(n.t, command+" --socket "+n.Dir+"/control.sock")
}

// request sends "LISTENER METHOD PATH [BODY]". The status code is 0 if nothing answers.
func (n *node) request(line string) (code int, body string) {
	n.t.Helper()
	words := append(strings.SplitN(line, " ", 4), "")
	host := net.JoinHostPort(n.Address, webPort)
	network := "unix"
	address := n.Dir + "/" + words[0] + ".sock"
	if words[0] == "web" {
		network = "tcp"
		address = host
	}
	client := http.Client{Timeout: timeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial(network, address) },
	}}
	request, err := http.NewRequest(words[1], "http://"+host+words[2], strings.NewReader(words[3]))
	check(n.t, err)
	request.Header.Set("Authorization", "Bearer "+operatorToken)
	response, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		return response.StatusCode, ""
	}
	content, err := io.ReadAll(response.Body)
	check(n.t, err)
	return response.StatusCode, string(content)
}

type status struct {
	Config struct {
		Digest     string
		LastError  string `json:"last_error"`
		RollbackAt string `json:"rollback_at"`
	}
	Services []struct {
		Name, Verdict, Fitness string
		Holders                []struct{ Exported int }
		Recovery               []map[string]any
	}
	Cluster struct {
		Certainty string
		Intents   []map[string]any
		Nodes     []struct {
			Name      string
			PublicKey string `json:"public_key"`
		}
	}
}

func (n *node) status() (s status) {
	n.t.Helper()
	code, body := n.request("control GET /v1/status")
	if code != http.StatusOK {
		n.t.Fatalf("status of %s: %d %s", n.Name, code, body)
	}
	check(n.t, json.Unmarshal([]byte(body), &s))
	return s
}
