//go:build integration

package packaging

import (
	"cmp"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

var update = flag.Bool("update", false, "write the actual output into the README and the tutorial")

const startPage = "../docs/getting-started/start.md"

const startWait = time.Minute // for a query to print what the page shows

// TestStartPage runs the commands of docs/getting-started/start.md on Debian hosts without rhid, and
// compares their output with the page, ignoring times. -update writes the output into the page.
func TestStartPage(t *testing.T) {
	t.Parallel()
	deb := one(t, filepath.Join(buildPackages(t, "package"), "*.deb"))
	startTutorial(t, deb, "lb-bj-1", "lb-bj-2", "lb-sh-1").readPage(startPage, 20)
}

// startTutorial starts the machines of the page. The topology's own load balancers are left out, because the page configures HAProxy.
func startTutorial(t *testing.T, deb string, hosts ...string) *reader {
	t.Helper()
	skip := func(_, line string) bool { return strings.HasPrefix(line, "haproxy ") }
	r := &reader{t: t, lab: lab.Start(t, "testdata/start/start.clab.yml", lab.Options{Skip: skip}), update: *update}
	r.bootProxies(deb, hosts...)
	return r
}

// bootProxies boots hosts that run HAProxy as Debian installs it, and lets them find each other by name.
// Each host reaches a stand-in of its own for the servers in 10.9.0.0/22, so that an answer names the host that it came through.
func (r *reader) bootProxies(deb string, names ...string) {
	r.t.Helper()
	r.hosts = bootWithSSH(r.t, r.lab, deb, names...)
	for _, h := range r.hosts {
		h.network.Must("ip", "route", "add", "local", "10.9.0.0/22", "dev", "lo")
		if r.hasEchoServers {
			h.network.Serve(":9000")
		} else {
			h.network.ServeHTTP(":9000")
		}
		h.startHAProxy()
	}
	// Operators log in by the management link eth2, where there is one.
	var addresses strings.Builder
	for name, h := range r.hosts {
		fmt.Fprintln(&addresses, cmp.Or(h.addressOn("eth2"), h.addressOn("eth1")), name)
	}
	for _, h := range r.hosts {
		h.run(fmt.Sprintf("echo '%s' >>/etc/hosts", &addresses))
	}
}

// addressOn returns the host's IPv4 address on a device, or "".
func (h *host) addressOn(device string) string {
	address, _, _ := strings.Cut(h.ask("ip -4 -br address | awk '$1 ~ /^"+device+"(@|$)/ {print $3}'"), "/")
	return address
}

// startHAProxy starts Debian's unit. That needs /dev/log and a directory in /run, which a whole boot would make.
func (h *host) startHAProxy() {
	h.t.Helper()
	h.run("systemctl start systemd-journald-dev-log.socket; systemd-tmpfiles --create haproxy.conf; systemctl start haproxy")
}

// reader follows the page's instructions.
type reader struct {
	t      *testing.T
	lab    *lab.Lab
	hosts  map[string]*host // the machines with systemd and sshd
	prefix string           // where rhid is installed on the others
	update bool
	typed  int
	varies *regexp.Regexp       // what differs between runs besides times; may be nil
	rhid   map[string]*lab.Proc // by host

	hasEchoServers bool                                   // The servers hold terminals' connections, and do not speak HTTP.
	foresee        func(host, line string) (check func()) // runs before each command, and its result after it; may be nil
}

var prompt = regexp.MustCompile(`(?s)^([a-z0-9-]+)[#$] (.*)$`)

// scriptName finds the path in a script's first comment.
var scriptName = regexp.MustCompile(`^#!/bin/sh\n# (/root/\S+)`)

// readPage runs a page that has at least so many commands.
func (r *reader) readPage(path string, commands int) {
	r.t.Helper()
	got := r.read(text(r.t, ".", path))
	if r.update {
		writeFile(r.t, path, got, 0o644)
	}
	if r.typed < commands {
		r.t.Errorf("%d commands were found in %s", r.typed, path)
	}
}

// read runs the page and returns it with the actual output.
func (r *reader) read(page string) string {
	var out []string
	blocks := strings.Split(page, "```")
	for i, b := range blocks {
		switch kind, text, _ := strings.Cut(b, "\n"); {
		case i%2 == 0:
		case kind == "yaml":
			writeFile(r.t, r.hosts["lb-bj-1"].file("/root/rhid.yaml"), text, 0o644)
		case kind == "diff fragment":
			r.hosts["lb-bj-1"].patch(text)
		case kind == "sh" && scriptName.MatchString(text):
			writeFile(r.t, r.hosts["lb-bj-1"].file(scriptName.FindStringSubmatch(text)[1]), text, 0o644)
		case kind == "console":
			b = "console\n" + r.console(text)
		}
		out = append(out, b)
	}
	return strings.Join(out, "```")
}

// console runs the commands of a block in order.
func (r *reader) console(text string) string {
	var out strings.Builder
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i := 0; i < len(lines); {
		command := lines[i]
		for strings.HasSuffix(command, `\`) {
			i++
			command += "\n" + lines[i]
		}
		m := prompt.FindStringSubmatch(command)
		if m == nil {
			r.t.Fatalf("the page has no command in %q", lines[i])
		}
		end := i + 1
		for end < len(lines) && !prompt.MatchString(lines[end]) {
			end++
		}
		r.typed++
		printed := r.enter(m[1], m[2], strings.Join(lines[i+1:end], "\n"))
		fmt.Fprintf(&out, "%s\n%s", command, printed)
		i = end
	}
	return out.String()
}

const (
	omitted   = "...\n"
	anyOutput = "..."
)

// enter runs a command and compares its output with the page. Read-only commands are retried until they match.
func (r *reader) enter(host, line, shown string) string {
	r.t.Helper()
	check := func() {}
	if r.foresee != nil {
		check = r.foresee(host, line)
	}
	began := time.Now()
	readOnly := regexp.MustCompile(`^(rhid (status|doctor|explain|plan|audit)|vtysh -c|curl|promtool query)`).MatchString(line)
	last := "none"
	for {
		printed, err := r.run(host, line)
		printed = strings.TrimRight(printed, "\n")
		whole := printed
		if shown == anyOutput {
			printed = shown
		}
		if _, end, shortened := strings.Cut(shown, omitted); shortened { // the page shows only the last lines
			lines := strings.Split(printed, "\n")
			printed = omitted + strings.Join(lines[max(0, len(lines)-1-strings.Count(end, "\n")):], "\n")
		}
		same := r.timeless(printed) == r.timeless(shown)
		if r.update && !same {
			settled := r.timeless(printed) == last && (shown == "" || time.Since(began) > startWait*2/3)
			same = !readOnly || settled
		}
		if same && err == nil {
			r.t.Logf("%s, %v: %s# %s\n%s", began.Format(time.TimeOnly), time.Since(began).Round(100*time.Millisecond), host, line, whole)
			check()
			return strings.TrimPrefix(printed+"\n", "\n")
		}
		last = r.timeless(printed)
		if !readOnly || time.Since(began) > startWait {
			r.t.Fatalf("%s# %s: %v; printed (-page +here):\n%s", host, line, err, gocmp.Diff(shown, printed)+whole)
		}
		time.Sleep(time.Second)
	}
}

var (
	times  = regexp.MustCompile(`\b(\d+(\.\d+)?(µs|ms|s|m|h|d))+\b|\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d( [+-]\d{4})?|\b[0-9a-f]{12}\b`)
	spaces = regexp.MustCompile(`[ -]{2,}|\s+\n`)
)

// timeless masks times and digests, which differ between runs.
func (r *reader) timeless(text string) string {
	text = times.ReplaceAllString(text, "T")
	if r.varies != nil {
		text = r.varies.ReplaceAllString(text, " ")
	}
	return spaces.ReplaceAllString(text, " ")
}

var (
	toRouter   = regexp.MustCompile(`^scp \S+ (tor|router)[a-z0-9-]*:$`)
	fromRouter = regexp.MustCompile(`^scp tor[a-z0-9-]*:\S+ \.$`)
)

// run runs a command as root in /root. It emulates scp with routers, which have no sshd, their sysctl, a reboot,
// and systemd where there is none.
func (r *reader) run(host, line string) (string, error) {
	r.t.Helper()
	n := r.lab.Node(host)
	words := strings.Fields(line)
	switch h := r.hosts[host]; {
	case toRouter.MatchString(line):
		r.copy(host, words[1], words[2])
		return "", nil
	case fromRouter.MatchString(line):
		router, file, _ := strings.Cut(words[1], ":")
		writeFile(r.t, h.file("/root/"+file), r.must(router, "cat "+file), 0o600)
		return "", nil
	case words[0] == "systemctl" && h == nil:
		r.restartRhid(n)
		return "", nil
	case words[0] == "sysctl":
		settings := words[2:]
		if words[1] == "-qp" {
			settings = strings.Fields(r.must(host, "cat "+words[2]))
		}
		for _, setting := range settings {
			key, value, _ := strings.Cut(setting, "=")
			n.Sysctl(key, value)
		}
		return "", nil
	case words[0] == "reboot":
		h.run("systemctl stop rhid haproxy frr; rhid cleanup; systemctl stop nftables; rm -rf /run/rhid")
		h.run("for unit in nftables frr haproxy rhid; do if systemctl -q is-enabled $unit; then systemctl start $unit; fi; done")
		return "", nil
	case words[0] == "apt":
		// Reading this machine's package lists and running needrestart would take most of the time.
		h.run("cd /root; NEEDRESTART_SUSPEND=1 " + line + " -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts=/dev/null")
		return "", nil
	case h != nil:
		return h.stdout(line)
	}
	if strings.HasPrefix(line, "vtysh -f") {
		// The page omits vtysh's progress lines. Its complaints contain "% " and may exit 0.
		out, err := n.Run("sh", "-c", "exec 2>&1; cd /root && "+line)
		if err == nil && strings.Contains(out, "% ") {
			err = fmt.Errorf("vtysh reported an error: %s", out)
		}
		return "", err
	}
	return n.Run("sh", "-c", "cd /root && "+line)
}

// copy copies a file between two hosts' /root.
func (r *reader) copy(from, file, to string) {
	r.t.Helper()
	text, err := r.run(from, "cat "+file)
	if err != nil {
		r.t.Fatal(err)
	}
	r.lab.Node(strings.TrimSuffix(to, ":")).WriteFile("/root/"+filepath.Base(file), text)
}

// restartRhid emulates systemd, following the unit file.
func (r *reader) restartRhid(n *lab.Node) {
	r.t.Helper()
	if p := r.rhid[n.Name]; p != nil {
		n.StopRhid(p, 30*time.Second)
	}
	text, err := n.ReadFile(r.prefix + "/lib/systemd/system/rhid.service")
	if err != nil {
		r.t.Fatal(err)
	}
	setting := func(key string) string {
		_, rest, _ := strings.Cut(text, "\n"+key+"=")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	user := setting("User")
	caps := "+" + strings.ReplaceAll(strings.ToLower(strings.ReplaceAll(setting("AmbientCapabilities"), "CAP_", "")), " ", ",+")
	n.Must("install", "-d", "-o", user, "-g", user, "/run/"+setting("RuntimeDirectory"), "/var/lib/"+setting("StateDirectory"))
	argv := []string{"setpriv", "--reuid", user, "--regid", setting("Group"), "--init-groups", "--inh-caps", caps, "--ambient-caps", caps}
	p := n.Start("rhid", append(argv, strings.Fields(setting("ExecStart"))...)...)
	r.rhid[n.Name] = p
	r.lab.WaitFor("the first decision on "+n.Name, startWait, func() bool {
		if !p.Running() {
			r.t.Fatalf("%s: rhid ended: %s", n.Name, p.Output())
		}
		var s control.Status
		return n.Ask("/v1/status", &s) == nil && s.State == "running"
	})
}
