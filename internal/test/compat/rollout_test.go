package compat

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// exchange is a line of a recorded session.jsonl: an agent's start, a ping, or a request with its reply.
type exchange struct {
	Node     string         `json:"node"`
	Greeting string         `json:"greeting,omitempty"`
	Request  map[string]any `json:"request,omitempty"`
	Reply    map[string]any `json:"reply,omitzero"`
}

func (e exchange) is(operation string) bool { return e.Request["op"] == operation }

func readSession(t *testing.T, dir string) (session []exchange) {
	for _, line := range readLines(t, dir+"/session.jsonl") {
		var e exchange
		check(t, json.Unmarshal([]byte(line), &e))
		session = append(session, e)
	}
	return session
}

// TestRolloutAgent sends the requests of a released CLI to this tree's agents, beside this tree's
// daemons. When recording, it records all rollout fixtures.
func TestRolloutAgent(t *testing.T) {
	f := newTreeFleet(t)
	f.runInParallel()
	withLatestRelease(t, "rollout", func(t *testing.T, dir string) {
		if recording() {
			f.rollOutWith(*recordBinary, dir)
			copyDir(t, f.hosts[0].Dir+"/agent/archive", dir+"/agent/archive")
			f.recordBase(filepath.Dir(dir) + "/base")
			f.recordHistory(filepath.Dir(dir) + "/history")
			return
		}
		f.runCases(dir, func(_ rolloutCase, dir, _ string) { f.replayRequests(dir) })
	})
}

func (f *fleet) replayRequests(dir string) {
	t := f.t
	agents := map[string]*agentProcess{}
	for _, e := range readSession(t, dir) {
		h := f.host(e.Node)
		if e.Greeting != "" {
			agents[e.Node] = f.startAgent(h)
			if line, err := agents[e.Node].replies.ReadString('\n'); line != e.Greeting {
				t.Fatalf("the agent greets with %q, want %q: %v", line, e.Greeting, err)
			}
			continue
		}
		agent := agents[e.Node]
		request := f.localiseRequest(h, dir, e.Request)
		var lost []string
		poll(func() bool {
			check(t, json.NewEncoder(agent.requests).Encode(request))
			if e.is("ping") {
				return true
			}
			line, err := agent.replies.ReadString('\n')
			check(t, err)
			var reply map[string]any
			check(t, json.Unmarshal([]byte(strings.ReplaceAll(line, h.Dir, packagedDir)), &reply))
			lost = replyFacts(reply).missing(replyFacts(e.Reply).sorted())
			if failure, ok := reply["error"]; ok && len(lost) > 0 {
				t.Log(failure)
			}
			return len(lost) == 0 || !e.is("status") // the CLI polls for the status too
		})
		if len(lost) > 0 {
			t.Fatalf("%s: the reply of %s to %s lacks %q", dir, e.Node, e.Request["op"], lost)
		}
	}
	for _, agent := range agents {
		check(t, agent.requests.Close())
		check(t, agent.cmd.Wait())
	}
}

func (f *fleet) host(name string) *host {
	return f.hosts[slices.IndexFunc(f.hosts, func(h *host) bool { return h.Name == name })]
}

// localiseRequest replaces the paths and addresses in a request, and the digest and hashes that depend on them.
func (f *fleet) localiseRequest(h *host, dir string, request map[string]any) any {
	var localise func(key string, value any) any
	localise = func(key string, value any) any {
		switch value := value.(type) {
		case map[string]any:
			for key, field := range value {
				value[key] = localise(key, field)
			}
			if files, ok := value["files"].([]any); ok && key == "record" {
				value["hash"] = revisionHash(f.t, files)
			}
		case []any:
			for i, item := range value {
				value[i] = localise(key, item)
			}
		case string:
			return f.localiseField(h, dir, key, value)
		}
		return value
	}
	return localise("", request)
}

// revisionHash returns the hash that releases store with the files of a revision. An agent takes any other for damage.
func revisionHash(t *testing.T, files []any) string {
	sum := sha256.New()
	for _, file := range files {
		content, err := base64.StdEncoding.DecodeString(file.(map[string]any)["content"].(string))
		check(t, err)
		fmt.Fprintf(sum, "%d %s", len(content), content)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

func (f *fleet) localiseField(h *host, dir, key, value string) string {
	switch {
	case key == "content":
		content, err := base64.StdEncoding.DecodeString(value)
		check(f.t, err)
		return base64.StdEncoding.EncodeToString([]byte(f.localise(h, string(content))))
	case key == "digest" && value != "":
		local := f.t.TempDir()
		for _, path := range glob(f.t, dir+"/*.yaml") {
			writeFile(f.t, filepath.Join(local, filepath.Base(path)), f.localise(h, readFile(f.t, path)))
		}
		return configDigest(f.t, local+"/rhid.yaml")
	}
	return f.localise(h, value)
}

// decisiveField matches the fields of a reply whose values steer the CLI, and are the same in each run.
var decisiveField = regexp.MustCompile(
	`^\.restart$|^\.host\.(path|files\[\]\.path)$|\.status\.(node|state|config\.file|services\[\]\.(name|fitness))$`)

// unneededField matches the fields of a reply that the release's agent sends, and its CLI does without.
var unneededField = regexp.MustCompile(`^\.host\.(current_text|takes_pushes|tells_outages)$`)

// replyFacts lists the decisive values of a reply, and the types of its other fields. Those of
// the status have their own fixtures.
func replyFacts(reply map[string]any) facts {
	f := facts{}
	f.addf("fails: %t", reply["error"] != nil)
	f.addf("is unchanged: %t", reply["note"] == "unchanged")
	f.addf("needs a restart: %t", reply["restart"] == true)
	walkScalars("", reply, false, func(path string, value any) {
		if decisiveField.MatchString(path) {
			f.addf("%s = %v", path, value)
		} else if !strings.Contains(path, ".status.") && !unneededField.MatchString(path) {
			f.addf("%s %T", path, value)
		}
	})
	return f
}

// TestRolloutCLI gives this tree's CLI the replies of released agents. It must send the recorded
// requests, and no others.
func TestRolloutCLI(t *testing.T) {
	if recording() {
		return
	}
	t.Parallel()
	withLatestRelease(t, "rollout", func(t *testing.T, dir string) {
		var rollouts sync.WaitGroup // they mostly wait
		for _, c := range rolloutCases() {
			dir := dir + "/" + c.name
			session := readSession(t, dir)
			login := func(node string, ssh invocation) { replayReplies(t, dir, session, node, ssh) }
			source := t.TempDir() // The rollout writes a base there.
			copyDir(t, dir, source)
			rollouts.Go(func() { runRollout(t, binary(t), c, source, dir, login) })
		}
		rollouts.Wait()
	})
}

func replayReplies(t *testing.T, dir string, session []exchange, node string, ssh invocation) {
	rest := slices.DeleteFunc(slices.Clone(session), func(e exchange) bool { return e.Node != node || e.is("ping") })
	if len(rest) == 0 {
		t.Errorf("%s: unexpected login to %s", dir, node)
		return
	}
	fmt.Fprint(ssh.stdout, rest[0].Greeting)
	last := rest[0]
	rest = rest[1:]
	for requests := json.NewDecoder(ssh.stdin); ; {
		var got exchange
		if requests.Decode(&got.Request) != nil {
			break
		}
		if got.is("ping") {
			continue
		}
		if repeated := got.is("status") && last.is("status"); !repeated && len(rest) > 0 {
			last = rest[0]
			rest = rest[1:]
		}
		if lost := requestFacts(got.Request).missing(requestFacts(last.Request).sorted()); len(lost) > 0 {
			t.Errorf("%s: the request %q to %s lacks %q", dir, got.Request["op"], node, lost)
			return
		}
		check(t, json.NewEncoder(ssh.stdout).Encode(last.Reply))
	}
	if len(rest) > 0 {
		t.Errorf("%s: %s was not sent %q", dir, node, rest[0].Request["op"])
	}
}

// variableField matches the fields of a request that depend on chance, the time or the user.
var variableField = regexp.MustCompile(`^\.(salt|last_ns|change\.who)$|\.record\[\d+\]\.(time|who)$`)

func requestFacts(request map[string]any) facts {
	f := facts{}
	walkScalars("", request, true, func(path string, value any) {
		if request["op"] == "preview" && path == ".text" { // the layout of a resolved configuration may change
			value = value != ""
		}
		if variableField.MatchString(path) {
			value = value != ""
		}
		f.addf("%s = %#v", path, value)
	})
	return f
}

var remoteCommand = regexp.MustCompile(` -- 127\.\d+\.\d+\.(\d) rhid rollout-agent$`)

// runRollout rolls out the rhid.yaml in source, and verifies the result with the fixture in dir. login stands in for ssh.
func runRollout(t *testing.T, cli string, c rolloutCase, source, dir string, login func(node string, ssh invocation)) {
	_, exitCode := execRollout(t, cli, c, source, login)
	facts{fmt.Sprint("exits ", exitCode): true}.verify(t, dir+"/result.txt")
}

// execRollout is runRollout without a fixture. It returns the output and the exit code.
func execRollout(t *testing.T, cli string, c rolloutCase, source string, login func(node string, ssh invocation)) (string, int) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, cli, strings.Fields("rollout rhid.yaml "+c.flags)...)
	cmd.Dir = source
	cmd.Env = standIn(t, "ssh", func(ssh invocation) {
		if match := remoteCommand.FindStringSubmatch(ssh.arguments); match != nil {
			login("n"+match[1], ssh)
		} else {
			t.Errorf("unexpected command: ssh %s", ssh.arguments)
		}
	})
	output, err := cmd.CombinedOutput()
	if _, ok := errors.AsType[*exec.ExitError](err); !ok {
		check(t, err)
	}
	t.Logf("rollout %q:\n%s", c.name, output)
	return string(output), cmd.ProcessState.ExitCode()
}

// rollOutWith runs the cases with a real CLI and the installed agents.
func (f *fleet) rollOutWith(cli, dir string) {
	f.runCases(dir, func(c rolloutCase, dir, config string) {
		source := f.t.TempDir()
		writeFile(f.t, source+"/rhid.yaml", config)
		writeFile(f.t, source+"/checks.yaml", "checks: {spare: {type: interface, device: lo}}\n")
		if strings.Contains(config, templateFile) {
			writeFile(f.t, source+"/"+templateFile, `{"text": "a drill"}`+"\n")
		}
		f.rollOutOnce(cli, c, source, dir)
		if recording() {
			copyDir(f.t, source, dir)
		}
	})
}

// rollOutOnce is runRollout with the installed agents. When recording, it saves their session in dir.
func (f *fleet) rollOutOnce(cli string, c rolloutCase, source, dir string) {
	var r recorder
	runRollout(f.t, cli, c, source, dir, func(node string, ssh invocation) { r.connect(f.t, node, ssh, f.startAgent(f.host(node))) })
	if recording() {
		r.save(f.t, dir+"/session.jsonl")
	}
}

// recorder keeps the exchanges of a rollout, with one ping for each agent and the last of repeated polls.
type recorder struct {
	mu      sync.Mutex
	session []exchange
}

func (r *recorder) add(e exchange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.is("ping") && slices.ContainsFunc(r.session, func(old exchange) bool { return old.Node == e.Node && old.is("ping") }) {
		return
	}
	for i, old := range slices.Backward(r.session) {
		if old.Node == e.Node && old.is("status") && e.is("status") {
			r.session = slices.Delete(r.session, i, i+1)
		}
		if !old.is("ping") {
			break
		}
	}
	r.session = append(r.session, e)
}

// connect passes the lines between a CLI and an agent unchanged, until the agent ends.
func (r *recorder) connect(t *testing.T, node string, ssh invocation, agent *agentProcess) {
	pending := make(chan exchange, 1)
	go func() {
		defer agent.requests.Close()
		for line, err := ssh.stdin.ReadBytes('\n'); err == nil; line, err = ssh.stdin.ReadBytes('\n') {
			e := exchange{Node: node}
			if json.Unmarshal(line, &e.Request) == nil && e.is("ping") {
				r.add(e)
			} else {
				pending <- e
			}
			_, _ = agent.requests.Write(line) // the CLI notices an agent's end
		}
	}()
	greeting, err := agent.replies.ReadString('\n')
	check(t, err)
	r.add(exchange{Node: node, Greeting: greeting})
	fmt.Fprint(ssh.stdout, greeting)
	for line, err := agent.replies.ReadString('\n'); err == nil; line, err = agent.replies.ReadString('\n') {
		e := <-pending
		check(t, json.Unmarshal([]byte(line), &e.Reply))
		r.add(e)
		fmt.Fprint(ssh.stdout, line)
	}
	check(t, agent.cmd.Wait())
}

func (r *recorder) save(t *testing.T, path string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text strings.Builder
	for _, e := range r.session {
		check(t, json.NewEncoder(&text).Encode(e))
	}
	writeFile(t, path, text.String())
}

// TestRolloutState starts a daemon and an agent on the files that released agents archived. They are for the
// operator, so both must leave them as they are.
func TestRolloutState(t *testing.T) {
	if recording() {
		return
	}
	forEachCluster(t, "rollout", newTreeFleet, func(t *testing.T, f *fleet, dir string) {
		h := f.hosts[0]
		h.restoreFolders(dir)
		f.systemctl(h, "start rhid")
		f.askFirstHost(binary(t), "config fetch --dir "+t.TempDir())
		f.systemctl(h, "stop rhid")
		archive := "/agent/archive"
		if _, err := os.Stat(dir + archive); err != nil {
			archive = "/state/rollout" // before 0.6.0
		}
		if diff := cmp.Diff(readTree(t, dir+archive), readTree(t, h.Dir+archive)); diff != "" {
			t.Errorf("the archive has changed (-recorded +now):\n%s", diff)
		}
	})
}
