package hostlab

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
	"rhid/internal/test/testfile"
)

// Update is the flag -update of every test that reads a page.
//
//nolint:gochecknoglobals // A flag must exist before the tests begin.
var Update = flag.Bool("update", false, "write the actual output into the README and the tutorial")

const startWait = time.Minute // for a query to print what the page shows

// BootProxies boots hosts that run HAProxy as Debian installs it, and lets them find each other by name.
// Each host reaches a stand-in of its own for the servers in 10.9.0.0/22, so that an answer names the host that it came through.
func (r *Reader) BootProxies(deb string, names ...string) {
	r.T.Helper()
	r.Hosts = BootWithSSH(r.T, r.Lab, deb, names...)
	for _, h := range r.Hosts {
		h.Network.Must("ip", "route", "add", "local", "10.9.0.0/22", "dev", "lo")
		if r.HasEchoServers {
			h.Network.Serve(":9000")
		} else {
			h.Network.ServeHTTP(":9000")
		}
		h.StartHAProxy()
	}
	// Operators log in by the management link eth2, where there is one.
	var addresses strings.Builder
	for name, h := range r.Hosts {
		fmt.Fprintln(&addresses, cmp.Or(h.addressOn("eth2"), h.addressOn("eth1")), name)
	}
	for _, h := range r.Hosts {
		h.Run(fmt.Sprintf("echo '%s' >>/etc/hosts", &addresses))
	}
}

// Reader follows the page's instructions.
type Reader struct {
	T      *testing.T
	Lab    *lab.Lab
	Hosts  map[string]*Host     // the machines with systemd and sshd
	Prefix string               // where rhid is installed on the others
	Update bool                 // The actual output is written into the page.
	Typed  int                  // the number of commands so far
	Varies *regexp.Regexp       // what differs between runs besides times; may be nil
	Rhid   map[string]*lab.Proc // by host

	Desk string // the host with the files that a page edits; by default lb-bj-1

	HasEchoServers bool                                   // The servers hold terminals' connections, and do not speak HTTP.
	Foresee        func(host, line string) (check func()) // runs before each command, and its result after it; may be nil
}

var prompt = regexp.MustCompile(`(?s)^([a-z0-9-]+)[#$] (.*)$`)

// scriptName finds the path in a script's first comment.
var scriptName = regexp.MustCompile(`^#!/bin/sh\n# (/root/\S+)`)

// ReadPage runs a page that has at least so many commands.
func (r *Reader) ReadPage(path string, commands int) {
	r.T.Helper()
	got := r.Read(testfile.Read(r.T, ".", path))
	if r.Update {
		testfile.Write(r.T, path, got, 0o644)
	}
	if r.Typed < commands {
		r.T.Errorf("%d commands were found in %s", r.Typed, path)
	}
}

// Read runs the page and returns it with the actual output.
func (r *Reader) Read(page string) string {
	var out []string
	blocks := strings.Split(page, "```")
	for i, b := range blocks {
		switch kind, text, _ := strings.Cut(b, "\n"); {
		case i%2 == 0:
		case kind == "yaml":
			testfile.Write(r.T, r.Hosts["lb-bj-1"].File("/root/rhid.yaml"), text, 0o644)
		case kind == "diff fragment":
			r.Hosts[cmp.Or(r.Desk, "lb-bj-1")].Patch(text)
		case kind == "sh" && scriptName.MatchString(text):
			testfile.Write(r.T, r.Hosts["lb-bj-1"].File(scriptName.FindStringSubmatch(text)[1]), text, 0o644)
		case kind == "console":
			b = "console\n" + r.Console(text)
		}
		out = append(out, b)
	}
	return strings.Join(out, "```")
}

// Console runs the commands of a block in order.
func (r *Reader) Console(text string) string {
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
			r.T.Fatalf("the page has no command in %q", lines[i])
		}
		end := i + 1
		for end < len(lines) && !prompt.MatchString(lines[end]) {
			end++
		}
		r.Typed++
		printed := r.Enter(m[1], m[2], strings.Join(lines[i+1:end], "\n"))
		fmt.Fprintf(&out, "%s\n%s", command, printed)
		i = end
	}
	return out.String()
}

const (
	omitted = "...\n"
	// AnyOutput stands for a command's whole output, which is then not compared.
	AnyOutput = "..."
)

var bySSH = regexp.MustCompile(`(?s)^ssh (\S+) sudo (.*)$`)

// unwrapSSH returns the host on which a command takes effect, and the command that runs there.
func unwrapSSH(host, line string) (target, command string) {
	if m := bySSH.FindStringSubmatch(line); m != nil {
		return m[1], m[2]
	}
	return host, line
}

// Enter runs a command and compares its output with the page. Read-only commands are retried until they match.
func (r *Reader) Enter(host, line, shown string) string {
	r.T.Helper()
	check := func() {}
	target, command := unwrapSSH(host, line)
	if r.Foresee != nil {
		check = r.Foresee(target, command)
	}
	began := time.Now()
	readOnly := regexp.MustCompile(`^(rhid (status|doctor|explain|plan|audit)|vtysh -c|curl|promtool query)`).MatchString(command)
	last := "none"
	for {
		printed, err := r.Run(host, line)
		printed = strings.TrimRight(printed, "\n")
		whole := printed
		if shown == AnyOutput {
			printed = shown
		}
		if _, end, shortened := strings.Cut(shown, omitted); shortened { // the page shows only the last lines
			lines := strings.Split(printed, "\n")
			printed = omitted + strings.Join(lines[max(0, len(lines)-1-strings.Count(end, "\n")):], "\n")
		}
		same := r.timeless(printed) == r.timeless(shown)
		if r.Update && !same {
			settled := r.timeless(printed) == last && (shown == "" || time.Since(began) > startWait*2/3)
			same = !readOnly || settled
		}
		if same && err == nil {
			r.T.Logf("== %s, %v: %s# %s\n%s", began.Format(time.TimeOnly), time.Since(began).Round(100*time.Millisecond), host, line, whole)
			check()
			return strings.TrimPrefix(printed+"\n", "\n")
		}
		last = r.timeless(printed)
		if !readOnly || time.Since(began) > startWait {
			r.T.Fatalf("%s# %s: %v; printed (-page +here):\n%s", host, line, err, gocmp.Diff(shown, printed)+whole)
		}
		time.Sleep(time.Second)
	}
}

var (
	times  = regexp.MustCompile(`\b(\d+(\.\d+)?(µs|ms|s|m|h|d))+\b|\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d( [+-]\d{4})?|\b[0-9a-f]{12}\b`)
	spaces = regexp.MustCompile(`[ -]{2,}|\s+\n`)
)

// timeless masks times and digests, which differ between runs.
func (r *Reader) timeless(text string) string {
	text = times.ReplaceAllString(text, "T")
	if r.Varies != nil {
		text = r.Varies.ReplaceAllString(text, " ")
	}
	return spaces.ReplaceAllString(text, " ")
}

var (
	toRouter   = regexp.MustCompile(`^scp \S+ (tor|router)[a-z0-9-]*:$`)
	fromRouter = regexp.MustCompile(`^scp tor[a-z0-9-]*:\S+ \.$`)
)

// Run runs a command as a host's user, in that user's home. It emulates scp with routers, which have no sshd, their sysctl, a reboot,
// and systemd where there is none.
func (r *Reader) Run(host, line string) (string, error) {
	r.T.Helper()
	if target, command := unwrapSSH(host, line); command == "reboot" {
		host, line = target, command
	}
	words := strings.Fields(line)
	switch h := r.Hosts[host]; {
	case toRouter.MatchString(line):
		r.Copy(host, words[1], words[2])
		return "", nil
	case fromRouter.MatchString(line):
		router, file, _ := strings.Cut(words[1], ":")
		h.WriteInHome(file, r.Must(router, "cat "+file), 0o600)
		return "", nil
	case words[0] == "systemctl" && h == nil:
		r.restartRhid(r.Lab.Node(host))
		return "", nil
	case words[0] == "sysctl":
		settings := words[2:]
		if words[1] == "-qp" {
			settings = strings.Fields(r.Must(host, "cat "+words[2]))
		}
		for _, setting := range settings {
			key, value, _ := strings.Cut(setting, "=")
			r.Lab.Node(host).Sysctl(key, value)
		}
		return "", nil
	case words[0] == "reboot":
		h.Run("systemctl stop rhid haproxy frr; rhid cleanup; systemctl stop nftables; rm -rf /run/rhid")
		h.Run("for unit in nftables frr haproxy rhid; do if systemctl -q is-enabled $unit; then systemctl start $unit; fi; done")
		return "", nil
	case words[0] == "apt":
		// Reading this machine's package lists and running needrestart would take most of the time.
		h.Run("cd /root; NEEDRESTART_SUSPEND=1 " + line + " -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts=/dev/null")
		return "", nil
	case h != nil:
		return h.Stdout(line)
	}
	n := r.Lab.Node(host)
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

// Copy copies a file between two hosts' /root.
func (r *Reader) Copy(from, file, to string) {
	r.T.Helper()
	text, err := r.Run(from, "cat "+file)
	if err != nil {
		r.T.Fatal(err)
	}
	r.Lab.Node(strings.TrimSuffix(to, ":")).WriteFile("/root/"+filepath.Base(file), text)
}

// restartRhid emulates systemd, following the unit file.
func (r *Reader) restartRhid(n *lab.Node) {
	r.T.Helper()
	if p := r.Rhid[n.Name]; p != nil {
		n.StopRhid(p, 30*time.Second)
	}
	text, err := n.ReadFile(r.Prefix + "/lib/systemd/system/rhid.service")
	if err != nil {
		r.T.Fatal(err)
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
	r.Rhid[n.Name] = p
	r.Lab.WaitFor("the first decision on "+n.Name, startWait, func() bool {
		if !p.Running() {
			r.T.Fatalf("%s: rhid ended: %s", n.Name, p.Output())
		}
		var s control.Status
		return n.Ask("/v1/status", &s) == nil && s.State == "running"
	})
}

// Must runs a command that has to succeed, and returns its output.
func (r *Reader) Must(host, line string) string {
	r.T.Helper()
	out, err := r.Run(host, line)
	if err != nil {
		r.T.Fatalf("%s# %s: %v", host, line, err)
	}
	return out
}
