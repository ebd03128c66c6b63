package compat

import (
	"encoding/json"
	"maps"
	"regexp"
	"strings"
	"testing"
)

// TestRunningDaemon asks a two-node cluster what scripts and monitoring systems ask.
func TestRunningDaemon(t *testing.T) {
	c := newCluster(t, 2)
	c.runInParallel()
	c.vaultServer.Close()       // for a failed check and an alarm
	for _, n := range c.nodes { // No service uses this check, but rhid config check warns of it.
		const risky = "checks:\n  ssh: {type: tcp, address: \"127.0.0.1:22\"}\n"
		writeFile(t, n.Dir+"/rhid.yaml", strings.Replace(readFile(t, n.Dir+"/rhid.yaml"), "checks:\n", risky, 1))
	}
	c.start()
	n := c.nodes[0]
	n.mustRun("drain service:pos@n2 --why test --for 1h")
	writeFile(t, n.Dir+"/invalid.yaml", "no_such_key: true\n")
	n.verifyInterfaces("")
}

// TestConfirmedRemovals removes a service from a configuration with confirm_removals, first without a confirmation.
func TestConfirmedRemovals(t *testing.T) {
	c := newCluster(t, 1)
	c.runInParallel()
	n := c.nodes[0]
	config := readFile(t, n.Dir+"/rhid.yaml") + "confirm_removals: true\n"
	writeFile(t, n.Dir+"/rhid.yaml", config)
	c.start()
	writeFile(t, n.Dir+"/rhid.yaml", regexp.MustCompile(`  - \{name: vault.*\n`).ReplaceAllString(config, ""))

	f := n.observeCommands("reload $SOCKET", "reload --force $SOCKET")
	var refusal struct{ Code string }
	status, body := n.request("control POST /v1/reload")
	check(t, json.Unmarshal([]byte(body), &refusal))
	f.addf("POST /v1/reload: answers %d with code %s", status, refusal.Code)
	f.addf("without a confirmation: %d services", len(n.status().Services))
	maps.Copy(f, n.observeCommands("reload --yes $SOCKET"))
	waitFor(t, "the service to be removed", func() bool { return len(n.status().Services) == 3 })
	withLatestRelease(t, "removals.txt", f.verify)
}

// verifyInterfaces checks the metrics, and the routes and commands that are listed in
// testdata/PREFIX*.in. The fixtures have the same prefix.
func (n *node) verifyInterfaces(prefix string) {
	for _, part := range []struct {
		fixture string
		observe func() facts
	}{
		{"metrics.txt", n.observeMetrics},
		{"routes.txt", func() facts { return n.observeRoutes(readLines(n.t, "testdata/"+prefix+"routes.in")...) }},
		{"commands.txt", func() facts { return n.observeCommands(readLines(n.t, "testdata/"+prefix+"commands.in")...) }},
	} {
		withLatestRelease(n.t, prefix+part.fixture, func(t *testing.T, path string) { verifyEventually(t, path, part.observe) })
	}
}

// observeCommands lists the exit code and the JSON fields of each command.
func (n *node) observeCommands(commands ...string) facts {
	f := facts{}
	paths := strings.NewReplacer("$SOCKET", "--socket "+n.Dir+"/control.sock", "$DIR", n.Dir)
	for _, command := range commands {
		r := run(n.t, paths.Replace(command))
		f.addf("%s: exits %d", command, r.exitCode)
		if strings.Contains(command, "-o json") || strings.Contains(command, "--json") {
			f.addTypes(command+":", r.stdout)
		}
	}
	return f
}

// observeRoutes lists the status code and the JSON fields of each request.
func (n *node) observeRoutes(requests ...string) facts {
	f := facts{}
	for _, request := range requests {
		code, body := n.request(request)
		f.addf("%s: answers %d", request, code)
		if strings.Contains(request, "/v1/") && json.Valid([]byte(body)) {
			f.addTypes(request+":", body)
		}
	}
	return f
}

var (
	metricName   = regexp.MustCompile(`\brhid_\w+`)
	metricType   = regexp.MustCompile(`(?m)^# TYPE (rhid_\w+ \w+)$`)
	metricSample = regexp.MustCompile(`(?m)^(rhid_\w+)\{(.*)\}`)
	metricLabel  = regexp.MustCompile(`(\w+)="`)
)

func (n *node) observeMetrics() facts {
	f := facts{}
	_, body := n.request("web GET /metrics")
	for _, match := range metricType.FindAllStringSubmatch(body, -1) {
		f[match[1]] = true
	}
	for _, sample := range metricSample.FindAllStringSubmatch(body, -1) {
		for _, label := range metricLabel.FindAllStringSubmatch(sample[2], -1) {
			f.addf("%s has label %s", sample[1], label[1])
		}
	}
	// Some metrics need BFD or a stuck route. The web package tests that the manual lists
	// exactly the metrics that exist.
	for _, name := range metricName.FindAllString(readManual(n.t, "reference/metrics.md"), -1) {
		f.addf("%s is documented", name)
	}
	return f
}
