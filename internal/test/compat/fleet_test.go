package compat

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	// packagedDir is a node's directory as its own processes see it, and as recorded rollouts name it.
	packagedDir = "/etc/rhid"
	// fleetKey is the gossip key, which rollouts carry.
	fleetKey = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n"
)

// enterHost is a script for new mount and UTS namespaces. It gives a command the host name $1, and
// the working directory at the packaged paths.
const enterHost = `hostname "$1"; shift
for dir in /etc /var/lib /run; do mount -n -t tmpfs tmpfs $dir; done
mkdir /etc/rhid /var/lib/rhid
mount -n --bind . /etc/rhid
mount -n --bind state /var/lib/rhid
mkdir -p -m 700 agent /var/lib/rhid-rollout
mount -n --bind agent /var/lib/rhid-rollout
exec "$@"`

// rolloutCase is one run of rhid rollout. Each starts from the result of the previous one.
type rolloutCase struct {
	name, flags string
	// prepare changes the hosts, and returns the operator's configuration.
	prepare func(f *fleet) string
}

// templateFile is a data file, which is beside the operator's configuration if that names it.
const templateFile = "alert.tmpl"

// rolloutCases use every operation and every role of the protocol. Their files have no base, so undoing an earlier case needs --yes.
func rolloutCases() []rolloutCase {
	pair := func(f *fleet) string {
		return regexp.MustCompile(`  - \{name: n3.*\n|n3, `).ReplaceAllString(f.config, "") + "include: [checks.yaml]\n"
	}
	return []rolloutCase{
		{"remove", "--yes", pair},
		{"restart", "", func(f *fleet) string { return pair(f) + "journal: {max_age: 1000h}\n" }},
		{"upgrade", "--restart", func(f *fleet) string { return pair(f) + "journal: {max_age: 1000h}\n" }},
		{"roll-back", "", func(f *fleet) string { // of a file that was edited on n1, where its check fails
			edited := strings.Replace(pair(f), "gossip.keys, interval", "ready, interval", 1) + "journal: {max_age: 1000h}\n"
			writeFile(f.t, f.hosts[0].Dir+"/rhid.yaml", f.localise(f.hosts[0], edited))
			writeFile(f.t, f.hosts[1].Dir+"/ready", "")
			return edited
		}},
		{"add", "--yes", func(f *fleet) string {
			check(f.t, os.Remove(f.hosts[2].Dir+"/gossip.keys"))
			return f.config + "journal: {max_age: 1000h}\n"
		}},
		{"copy", "", func(f *fleet) string { // to a stopped node; the others are unchanged
			f.systemctl(f.hosts[2], "stop rhid")
			writeFile(f.t, f.hosts[2].Dir+"/rhid.yaml", f.localise(f.hosts[2], f.config))
			return f.config + "journal: {max_age: 1000h}\n"
		}},
		{"skip", "--skip n3 --why CHG-1 --yes", func(f *fleet) string {
			return strings.Replace(f.config, "delay: 1s", "delay: 2s", 1) + "journal: {max_age: 1000h}\n"
		}},
		{"data", "--why CHG-2 --yes", func(f *fleet) string { // no drill runs, so the webhook is never called
			webhook := fmt.Sprintf(`{url: "http://%s:%d/", template_file: %s/%s}`, f.router, serverPort, packagedDir, templateFile)
			return f.config + "journal: {max_age: 1000h}\nnotify: [{name: chat, events: [drill], webhook: " + webhook + "}]\n"
		}},
	}
}

// fleet is a cluster of three, with the test as their systemd.
type fleet struct {
	*testCluster
	hosts  []*host
	config string // the first one, with packagedDir

	// installed is the rhid of daemons and agents, which run in namespaces. If it is empty, they
	// are this tree's, and use the nodes' directories directly.
	installed string
}

type host struct {
	*node
	environment []string // with its systemctl

	mu      sync.Mutex
	running bool
	starts  int
}

func newFleet(t *testing.T, installed string) *fleet {
	f := &fleet{testCluster: newClusterFrom(t, "testdata/fleet/rhid.yaml.tmpl", 3), installed: installed}
	f.config = strings.ReplaceAll(readFile(t, f.nodes[0].Dir+"/rhid.yaml"), f.nodes[0].Dir, packagedDir)
	for _, n := range f.nodes {
		h := &host{node: n}
		h.environment = standIn(t, "systemctl", func(call invocation) { f.systemctl(h, call.arguments) })
		writeFile(t, n.Dir+"/rhid.yaml", f.localise(h, f.config))
		writeFile(t, n.Dir+"/gossip.keys", fleetKey)
		f.hosts = append(f.hosts, h)
	}
	return f
}

// newTreeFleet returns a fleet with this tree's daemons and agents, or with the release's when recording.
func newTreeFleet(t *testing.T) *fleet { return newFleet(t, *recordBinary) }

// localise adapts a text of any run to a host of this one.
func (f *fleet) localise(h *host, text string) string {
	if f.installed == "" {
		text = strings.ReplaceAll(text, packagedDir, h.Dir)
	}
	return regexp.MustCompile(anySubnet).ReplaceAllLiteralString(text, f.subnet)
}

// command runs the installed rhid on a host, or else the program own.
func (f *fleet) command(h *host, own string, args ...string) *exec.Cmd {
	cmd := exec.Command(own, args...)
	if f.installed != "" {
		enter := []string{"--map-root-user", "--mount", "--uts", "sh", "-ec", enterHost, "sh", h.Name, f.installed}
		cmd = exec.Command("unshare", append(enter, args...)...)
	}
	cmd.Dir = h.Dir
	cmd.Env = append(slices.Clone(h.environment), binaryVariable+"="+binary(f.t))
	return cmd
}

func (f *fleet) systemctl(h *host, arguments string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	verb, _, _ := strings.Cut(arguments, " ")
	if h.running && slices.Contains([]string{"stop", "disable", "restart"}, verb) {
		h.stop()
		h.running = false
	}
	if !h.running && slices.Contains([]string{"start", "enable", "restart"}, verb) {
		config := f.localise(h, packagedDir+"/rhid.yaml")
		h.process = startCommand(f.t, f.command(h, binary(f.t), "run", "--config", config, "--node", h.Name, "--log-level", "error"))
		h.awaitAnswer()
		h.running = true
		h.starts++
	}
}

func (h *host) state() (running bool, starts int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.running, h.starts
}

// agentProcess is a running rhid rollout-agent.
type agentProcess struct {
	cmd      *exec.Cmd
	requests io.WriteCloser
	replies  *bufio.Reader
}

func (f *fleet) startAgent(h *host) *agentProcess {
	cmd := f.command(h, testBinary(f.t), "rollout-agent")
	requests, err := cmd.StdinPipe()
	check(f.t, err)
	replies, err := cmd.StdoutPipe()
	check(f.t, err)
	return &agentProcess{startCommand(f.t, cmd), requests, bufio.NewReader(replies)}
}

// runCases starts the cluster. For each case, it calls rollOut with the
// case's directory below dir and the operator's configuration, and verifies the result on the hosts.
func (f *fleet) runCases(dir string, rollOut func(c rolloutCase, dir, config string)) {
	for _, h := range f.hosts {
		f.systemctl(h, "start rhid")
	}
	for _, c := range rolloutCases() {
		config := c.prepare(f)
		f.awaitRest()
		rollOut(c, dir+"/"+c.name, config)
		if !f.t.Failed() {
			f.observeHosts().verify(f.t, dir+"/"+c.name+"/hosts.txt")
		}
		if f.t.Failed() {
			f.t.Fatalf("rollout %q failed", c.name)
		}
	}
}

// awaitRest waits until the running nodes are ready, and n1 alone announces.
func (f *fleet) awaitRest() {
	waitFor(f.t, "the cluster to be at rest", func() bool {
		return !slices.ContainsFunc(f.hosts, func(h *host) bool {
			if running, _ := h.state(); !running {
				return false
			}
			s := h.status()
			return s.Cluster.Certainty != "settled" || s.Services[0].Fitness != "ready" || (s.Services[0].Verdict == "announce") != (h.Name == "n1")
		})
	})
}

// observeHosts lists the daemons' states, and the files that rollouts install and archive.
func (f *fleet) observeHosts() facts {
	found := facts{}
	for _, h := range f.hosts {
		running, starts := h.state()
		found.addf("%s runs: %t, after %d starts", h.Name, running, starts)
		if running {
			waitFor(f.t, "the drains to be cleared on "+h.Name, func() bool { return len(h.status().Cluster.Intents) == 0 })
			config := h.status().Config
			found.addf("%s runs its file: %t", h.Name, config.Digest == configDigest(f.t, h.Dir+"/rhid.yaml"))
			found.addf("%s awaits a confirmation: %t", h.Name, config.RollbackAt != "")
		}
		files := map[string]string{}
		templates, err := filepath.Glob(h.Dir + "/" + templateFile)
		check(f.t, err)
		for _, path := range slices.Concat(glob(f.t, h.Dir+"/*.yaml"), templates, []string{h.Dir + "/gossip.keys"}) {
			files[path] = readFile(f.t, path)
		}
		if _, err := os.Stat(h.Dir + "/agent/archive"); err == nil {
			for name, content := range readTree(f.t, h.Dir+"/agent/archive") {
				files["/var/lib/rhid-rollout/archive/"+name] = content
			}
		}
		found.addf("%s has %d files", h.Name, len(files))
		neutral := strings.NewReplacer(h.Dir, packagedDir, f.subnet, "127.0.0.")
		for path, content := range files {
			found.addf("%s has %s with hash %.8x", h.Name, neutral.Replace(path), sha256.Sum256([]byte(neutral.Replace(content))))
		}
	}
	return found
}
