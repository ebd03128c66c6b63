package importer

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/sys/shellwords"
)

// check is a health check of one host.
type check struct {
	at      *directive
	name    string
	fields  fields
	weight  int           // what its failure subtracts from keepalived's priority
	timeout time.Duration // the limit that the command sets for itself, as with curl -m

	// patient is the schedule of a second run of this check, which waits for the original's whole timeout.
	// It is nil if one check is enough.
	patient *timing
	// isImplicit is set if the original has no such check, and the import has added it because a service needs a check.
	isImplicit bool
	// onlyWarns is set if the check runs for its alarm, and its failure must not move the service.
	onlyWarns bool
	// script is the command of a keepalived script, followed by the text of its file if that is at hand.
	script string
	// mayStopKeepalived says that the check runs a script, which could do more than report its result.
	mayStopKeepalived bool
}

func duration(d time.Duration) string {
	if d%time.Second == 0 {
		return strconv.FormatInt(int64(d/time.Second), 10) + "s"
	}
	return strconv.FormatInt(d.Milliseconds(), 10) + "ms"
}

// alwaysUp returns a check for a service that the original does not check, because every service needs a check.
func alwaysUp(at *directive) *check {
	at.notef("has no health check; its check passes unless /run/rhid/down exists")
	c := &check{at: at, name: "always-up", isImplicit: true}
	c.fields.set("type", "file")
	c.fields.set("path", "/run/rhid/down")
	c.fields.set("absent", "true")
	return c
}

// directCheck translates a command that runs without a shell.
func (in *instance) directCheck(at *directive, name string, argv []string) *check {
	if (len(argv) > 0 && strings.ContainsAny(argv[0], " \t\n|&;<>=")) || shellwords.StartsWithShellWord(argv) {
		at.todof("is not a program, so the original cannot run it; write the check that was meant")
	}
	if slices.ContainsFunc(argv, shellOperator.MatchString) {
		at.notef("runs without a shell, as in the original, so its shell operators are only arguments")
	}
	return in.commandCheck(at, name, shellwords.Join(argv))
}

var shellOperator = regexp.MustCompile(`^(\|\|?|&&?|;|[0-9&]?>.*|<.*)$`)

// hiddenPath matches the directories that rhid's units cannot see.
var hiddenPath = regexp.MustCompile(`(?:^|[^\w./-])(/tmp|/var/tmp|/home|/root|/run/user)/`)

// findHiddenPath records a TODO if text names a path that rhid's units cannot see.
func findHiddenPath(at *directive, text string) {
	if m := hiddenPath.FindStringSubmatch(text); m != nil {
		at.todof("rhid's units cannot see %s; move the file, for example to /run or /usr/local, and correct its path", m[1])
	}
}

// plainURL matches a URL whose only shell syntax is ? and brackets. Such a pattern matches no file, so a shell passes it
// on unchanged.
var plainURL = regexp.MustCompile(` https?://[\w.:/?=%@,+\[\]-]+`)

// commandCheck translates a shell's command line, to a built-in check where one does the same.
func (in *instance) commandCheck(at *directive, name, text string) *check {
	c := &check{at: at, name: name}
	if err := at.source.spend(len(text)); err != nil { // a command is copied for each use
		at.failf("%v", err)
		return c
	}
	argv, _ := shellwords.Split(text)
	_, needsShell := shellwords.Split(plainURL.ReplaceAllString(text, " URL"))
	if !needsShell && len(argv) > 2 && path.Base(argv[0]) == "timeout" {
		if limit, ok := parseSeconds(strings.TrimSuffix(argv[1], "s")); ok {
			c.timeout = limit
			argv = argv[2:]
		}
	}
	switch {
	case len(argv) == 0:
		at.failf("the command is empty")
	case needsShell || strings.ContainsAny(argv[0], " \t\n|&;<>"):
		c.exec(text)
		c.fields.set("shell", "true")
	case !c.process(argv) && !c.curl(argv) && !c.netcat(argv):
		c.exec(argv...)
	}
	in.keepVIPForCheck(c, text)
	if c.fields.get("type") == "exec" {
		findHiddenPath(at, text)
	}
	return c
}

func (c *check) exec(argv ...string) {
	c.fields.set("type", "exec")
	c.fields.setList("command", argv...)
	c.at.actionf("runs as the unprivileged user of rhid-exec.service, on a read-only file system; make sure that it works so")
}

var addressLike = regexp.MustCompile(`[0-9]+(\.[0-9]+){3}|[0-9A-Fa-f]*(:[0-9A-Fa-f]*){2,}`)

// keepVIPForCheck keeps the VIP bound on every node if a check connects to it. Otherwise a standby could never become healthy.
func (in *instance) keepVIPForCheck(c *check, command string) {
	for _, word := range addressLike.FindAllString(command, -1) {
		if a, err := netip.ParseAddr(word); err == nil && in.hasVIP(a) && in.bind != "never" {
			in.bind = "always"
		}
	}
	if target, err := netip.ParseAddrPort(c.fields.get("address")); err == nil && in.hasVIP(target.Addr()) {
		c.fields.set("allow_vip", "true")
		in.addPort(int(target.Port()))
	}
}

var programName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// process translates a command that looks for a process into a process check, and reports whether argv is such a
// command. An exec check would not work, because rhid's unit hides other processes from it.
func (c *check) process(argv []string) bool {
	name := argv[len(argv)-1]
	if len(argv) < 2 || !programName.MatchString(name) {
		return false
	}
	options := slices.DeleteFunc(slices.Clone(argv[1:len(argv)-1]), func(word string) bool { return word == "-q" })
	switch strings.Join(append([]string{path.Base(argv[0])}, options...), " ") {
	case "killall -0", "killall -s 0", "pidof", "pidof -s", "pgrep -x", "pkill -0 -x": // these match the whole name, as the process check does
	case "pgrep", "pkill -0":
		c.at.actionf("the process check needs the program's whole name, where this command also matched a part of it; compare the names")
	default:
		return false
	}
	c.fields.set("type", "process")
	c.fields.set("name", name)
	return true
}

// curlOptions are those options of curl that a built-in check can reproduce.
type curlOptions struct {
	url                  string
	fail, insecure, head bool
	timeout              time.Duration
}

var curlSwitches = regexp.MustCompile(`^-[sSfkIg]+$`)

func parseCurl(args []string) (o curlOptions, ok bool) {
	long := map[string]string{"--silent": "-s", "--show-error": "-S", "--fail": "-f", "--insecure": "-k", "--head": "-I",
		"--output": "-o", "--max-time": "-m"}
	for i := 0; i < len(args); i++ {
		word := cmp.Or(long[args[i]], args[i])
		more := i+1 < len(args)
		switch {
		case curlSwitches.MatchString(word):
			o.fail = o.fail || strings.Contains(word, "f")
			o.insecure = o.insecure || strings.Contains(word, "k")
			o.head = o.head || strings.Contains(word, "I")
		case word == "-o" && more && args[i+1] == "/dev/null":
			i++
		case word == "-m" && more:
			i++
			if o.timeout, ok = parseSeconds(args[i]); !ok {
				return o, false
			}
		case o.url == "" && !strings.HasPrefix(word, "-"):
			o.url = word
		default:
			return o, false
		}
	}
	return o, true
}

// curl translates a curl command into an HTTP check, and reports whether that was possible.
func (c *check) curl(argv []string) bool {
	o, ok := parseCurl(argv[1:])
	if path.Base(argv[0]) != "curl" || !ok {
		return false
	}
	u, err := url.Parse(o.url)
	if err != nil || u.User != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return false
	}
	c.fields.set("type", u.Scheme)
	defaultPort := "80"
	if u.Scheme == "https" {
		defaultPort = "443"
	}
	c.fields.set("address", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPort)))
	c.fields.set("path", u.RequestURI())
	if o.head {
		c.fields.set("method", "HEAD")
	}
	statuses := "200-599"
	if o.fail {
		statuses = "200-399"
	}
	c.fields.setList("expect_status", statuses)
	if o.insecure && u.Scheme == "https" {
		c.fields.set("skip_verify", "true")
	}
	if o.timeout > 0 && (c.timeout == 0 || o.timeout < c.timeout) {
		c.timeout = o.timeout
	}
	return true
}

var netcatCommand = regexp.MustCompile(`^(?:nc|ncat|netcat) -[nv]*z[nv]*(?: -w ?([0-9]+))? ([A-Za-z0-9:][A-Za-z0-9.:-]*) ([0-9]+)$`)

// netcat translates a port scan with netcat into a TCP check, and reports whether argv is such a command.
func (c *check) netcat(argv []string) bool {
	m := netcatCommand.FindStringSubmatch(path.Base(argv[0]) + " " + shellwords.Join(argv[1:]))
	if m == nil {
		return false
	}
	c.fields.set("type", "tcp")
	c.fields.set("address", net.JoinHostPort(m[2], m[3]))
	if limit, ok := parseSeconds(m[1]); ok && c.timeout == 0 {
		c.timeout = limit
	}
	return true
}
