//go:build integration

package access

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// insideEnv has the path of the binary, and tells the test that it runs in its own namespaces.
const insideEnv = "RHID_TEST_SUDO_BINARY"

// setUpHost hides the real host's files behind overlays, and makes the users. The test's users have no passwords.
const setUpHost = `set -e
ip link set lo up
for dir in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 rhid "$dir"; done
for dir in /etc /usr/bin; do
	mkdir -p "/run/upper$dir" "/run/work$dir"
	mount -t overlay rhid -o "lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir" "$dir"
done
install -m 755 "$1" /usr/bin/rhid
id rhid || useradd --system --user-group rhid
for role in duty admin audit; do groupadd "rhid-$role"; useradd -M -l -G "rhid-$role" "a-$role"; done
install -d -o rhid -g rhid -m 750 /var/lib/rhid
install -d -o rhid -g rhid /run/rhid
printf 'Defaults !authenticate, !fqdn, !syslog, !use_pty\n@include /etc/rhid-sudoers\n' >/etc/sudoers
printf %s "$2" >/etc/rhid-sudoers
chmod 440 /etc/sudoers /etc/rhid-sudoers
visudo -c
mkdir -p /etc/rhid
printf %s "$3" >/etc/rhid/rhid.yaml
`

const configuration = `
bgp: {asn: 65010, port: -1}
vip: {bind: never}
nodes: [{name: lb, address: 127.0.0.2, routers: [{name: tor, address: 127.0.0.1, asn: 65000, multihop: 2}]}]
checks: {echo: {type: tcp}}
services: [{name: pos, vips: [10.255.0.10/32], check: echo, servers: {addresses: ["127.0.0.1:9"]}}]
`

// runAs runs a command in a login session of a user, and returns its output and whether it has succeeded.
func runAs(t *testing.T, user, command string) (string, bool) {
	t.Helper()
	const login = `printf %s "$(id -u "$0")" >/proc/self/loginuid && exec setpriv --reuid "$0" --regid "$0" --init-groups "$@"`
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-c", login, user}, strings.Fields(command)...)...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/usr/sbin:/bin"}
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return string(out), err == nil
}

func awaitOutput(t *testing.T, user, command, pattern string) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		out, _ := runAs(t, user, command)
		if regexp.MustCompile(pattern).MatchString(out) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: %s does not print %q:\n%s", user, command, pattern, out)
		}
	}
}

func startHost(t *testing.T, binary string) {
	t.Helper()
	if os.Getpid() != 1 {
		t.Fatal("the test is not in its own namespaces")
	}
	page, err := os.ReadFile("../../../../docs/how-to/audit.md")
	rules := regexp.MustCompile("(?s)```sudoers fragment\n(.*?)```").FindSubmatch(page)
	if rules == nil {
		t.Fatalf("the page has no rules: %v", err)
	}
	setUp := exec.CommandContext(t.Context(), "sh", "-c", setUpHost, "sh", binary, string(rules[1]), configuration)
	if out, err := setUp.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	daemon := exec.CommandContext(t.Context(), "setpriv", "--reuid=rhid", "--regid=rhid", "--init-groups",
		"--inh-caps=+net_admin,+net_raw", "--ambient-caps=+net_admin,+net_raw", "/usr/bin/rhid", "run", "--node", "lb", "--log-level", "error")
	daemon.Stderr = os.Stderr
	if err := daemon.Start(); err != nil { // it ends with the namespace
		t.Fatal(err)
	}
	awaitOutput(t, "a-duty", "sudo -u rhid rhid status", "pos")
}

// The real sudo gets the rules of the manual, as they are printed.
func TestSudoRoles(t *testing.T) {
	binary := os.Getenv(insideEnv)
	if binary == "" {
		inside := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
			os.Args[0], "-test.run", "^TestSudoRoles$")
		inside.Env = append(os.Environ(), insideEnv+"="+lab.BuildRhid(t, false))
		inside.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if out, err := inside.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	startHost(t, binary)
	const rhid, denied = "sudo -u rhid rhid ", "not allowed to execute"
	for _, step := range []struct {
		user, command string
		succeeds      bool
		output        string
	}{
		{"a-duty", rhid + "drain service:pos --yes --why CHG1", true, ""},
		{"a-duty", rhid + "undrain service:pos", true, ""},
		{"a-duty", rhid + "drain node:nowhere", false, "nowhere"},
		{"a-duty", rhid + "keys rotate", false, denied},
		{"a-duty", rhid + "reload", false, denied},
		{"a-duty", rhid + "checks test echo -c /etc/rhid/rhid.yaml", false, denied},
		{"a-duty", "sudo rhid status", false, denied},
		{"a-admin", "sudo rhid reload", true, ""},
		{"a-admin", "sudo rhid keys rotate", false, "one node"},
		{"a-audit", "rhid audit show", false, "may not read"},
		{"a-audit", "rhid audit verify", false, "may not read"},
		{"a-audit", "rhid drain service:pos --yes", false, "use sudo"},
		{"a-audit", rhid + "audit verify", true, "with the hash"},
		{"a-audit", rhid + "audit verify --record 1:" + strings.Repeat("0", 64), false, "does not have the given hash"},
		{"a-audit", rhid + "audit availability -o csv", true, "total,pos"},
		{"a-audit", rhid + "audit show drain service:pos", false, "unknown command"},
		{"a-audit", rhid + "drain service:pos --yes", false, denied},
		{"a-audit", rhid + "doctor --bundle /var/lib/rhid/bundle.tar.gz", false, denied},
		{"a-audit", rhid + "drill report --html /var/lib/rhid/report.html", false, denied},
		{"a-audit", "sudo rhid audit show", false, denied},
	} {
		if out, succeeded := runAs(t, step.user, step.command); succeeded != step.succeeds || !strings.Contains(out, step.output) {
			t.Errorf("%s: %s: success is %v, want %v and %q:\n%s", step.user, step.command, succeeded, step.succeeds, step.output, out)
		}
	}
	for _, record := range []string{
		`POST /v1/keys: request refused by a-admin \(uid \d+\) as root`,
		`drain set by a-duty \(uid \d+\) as rhid .*CHG1`,
		`request refused drain node:nowhere by a-duty `,
		`reloaded .* by a-admin `,
	} {
		awaitOutput(t, "a-audit", rhid+"audit show -o wide", record)
	}
}
