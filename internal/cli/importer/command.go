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
)

// check is a health check of one host.
type check struct {
	at      *directive
	name    string
	fields  fields
	weight  int           // keepalived's; with 0 a failure is a fault
	timeout time.Duration // that the command sets for itself
}

// timing is a check's schedule. A zero duration is not set.
type timing struct {
	interval, fast, timeout time.Duration
	fall, rise              int
}

// schedule adds the timing. rhid never overlaps probes, so a timeout must fit into the interval.
func (c *check) schedule(t timing) {
	c.fields.set("interval", duration(t.interval))
	shortest := t.interval
	if t.fast > 0 && t.fast < t.interval {
		shortest = t.fast
		c.fields.set("fast_interval", duration(t.fast))
	}
	if c.timeout > 0 && (t.timeout == 0 || c.timeout < t.timeout) {
		t.timeout = c.timeout
	}
	if t.timeout >= shortest {
		c.at.notef("the timeout of %s becomes %s: it must be shorter than the interval", duration(t.timeout), duration(shortest*8/10))
	} else if t.timeout > 0 {
		c.fields.set("timeout", duration(t.timeout))
	}
	c.fields.set("fall", strconv.Itoa(t.fall))
	c.fields.set("rise", strconv.Itoa(t.rise))
}

func duration(d time.Duration) string {
	if d%time.Second == 0 {
		return strconv.FormatInt(int64(d/time.Second), 10) + "s"
	}
	return strconv.FormatInt(d.Milliseconds(), 10) + "ms"
}

// alwaysUp stands in where the source checks nothing, because a service needs a check.
func alwaysUp(at *directive) *check {
	at.notef("has no health check; its check passes unless /run/rhid/down exists, so replace it with a real one")
	c := &check{at: at, name: "always-up"}
	c.fields.set("type", "file")
	c.fields.set("path", "/run/rhid/down")
	c.fields.set("absent", "true")
	return c
}

// splitCommand splits a command line as a POSIX shell does, without expanding anything.
// needsShell reports syntax that only a shell understands.
func splitCommand(text string) (argv []string, needsShell bool) {
	var word strings.Builder
	var quote rune
	inWord, escaped := false, false
	for _, r := range text + " " {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			needsShell = needsShell || quote == '"' && strings.ContainsRune("$`", r)
			word.WriteRune(r)
		case r == '"' || r == '\'':
			inWord, quote = true, r
		case isBlank(r):
			if needsShell = needsShell || r == '\n'; inWord {
				argv = append(argv, word.String())
			}
			word.Reset()
			inWord = false
		default:
			needsShell = needsShell || strings.ContainsRune("|&;<>()$`*~#", r)
			word.WriteRune(r)
			inWord = true
		}
	}
	return argv, needsShell || inWord || startsWithShellWord(argv)
}

func startsWithShellWord(argv []string) bool {
	builtins := strings.Fields("! . : [[ cd command exec exit source")
	return len(argv) > 0 && (strings.Contains(argv[0], "=") || slices.Contains(builtins, argv[0]))
}

var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_./:@%+,-]+$`)

// joinCommand is the inverse of splitCommand.
func joinCommand(argv []string) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		if words[i] = word; !shellSafe.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// commandCheck translates a command line, to a built-in check where one does the same.
func (in *instance) commandCheck(at *directive, name, text string) *check {
	c := &check{at: at, name: name}
	if err := at.source.spend(len(text)); err != nil { // a command is copied for each use
		at.failf("%v", err)
		return c
	}
	argv, needsShell := splitCommand(text)
	if !needsShell && len(argv) > 2 && path.Base(argv[0]) == "timeout" {
		if limit, ok := parseSeconds(strings.TrimSuffix(argv[1], "s")); ok {
			c.timeout, argv = limit, argv[2:]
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
	in.asksVIP(c, text)
	return c
}

func (c *check) exec(argv ...string) {
	c.fields.set("type", "exec")
	c.fields.setList("command", argv...)
	c.fields.set("warning_is", "fail") // rhid counts exit status 1 as up by default
	c.at.notef("runs as the unprivileged user of rhid-exec.service, on a read-only file system")
}

var addressLike = regexp.MustCompile(`[0-9]+(\.[0-9]+){3}|[0-9A-Fa-f]*(:[0-9A-Fa-f]*){2,}`)

// asksVIP keeps the VIP bound if a check connects to it: a standby could never become healthy otherwise.
func (in *instance) asksVIP(c *check, command string) {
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

// process translates the commands that look for a process, which rhid's unit hides from a command.
func (c *check) process(argv []string) bool {
	name := argv[len(argv)-1]
	if len(argv) < 2 || !programName.MatchString(name) {
		return false
	}
	options := slices.DeleteFunc(slices.Clone(argv[1:len(argv)-1]), func(word string) bool { return word == "-q" })
	switch strings.Join(append([]string{path.Base(argv[0])}, options...), " ") {
	case "killall -0", "killall -s 0", "pidof", "pidof -s", "pgrep -x", "pkill -0 -x":
	case "pgrep", "pkill -0":
		c.at.notef("the process check needs the program's whole name, where this command matched a part of it")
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
		switch word, more := cmp.Or(long[args[i]], args[i]), i+1 < len(args); {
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

func (c *check) curl(argv []string) bool {
	o, ok := parseCurl(argv[1:])
	if path.Base(argv[0]) != "curl" || !ok {
		return false
	}
	u, err := url.Parse(o.url)
	if err != nil || u.User != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return false
	}
	c.fields.set("type", u.Scheme)
	c.fields.set("address", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])))
	c.fields.set("path", u.RequestURI())
	if o.head {
		c.fields.set("method", "HEAD")
	}
	c.fields.setList("expect_status", map[bool]string{true: "200-399", false: "200-599"}[o.fail])
	if o.insecure && u.Scheme == "https" {
		c.fields.set("skip_verify", "true")
	}
	if o.timeout > 0 && (c.timeout == 0 || o.timeout < c.timeout) {
		c.timeout = o.timeout
	}
	return true
}

var netcatCommand = regexp.MustCompile(`^(?:nc|ncat|netcat) -[nv]*z[nv]*(?: -w ?([0-9]+))? ([A-Za-z0-9:][A-Za-z0-9.:-]*) ([0-9]+)$`)

func (c *check) netcat(argv []string) bool {
	m := netcatCommand.FindStringSubmatch(path.Base(argv[0]) + " " + joinCommand(argv[1:]))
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
