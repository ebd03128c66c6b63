package importer

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config"
)

// queryPrograms are the programs that only report a result, and so cannot stop keepalived.
const queryPrograms = "[ cat curl dig false grep host ls nc ncat nslookup pgrep pidof ping stat test true wget"

// stopsKeepalived matches a line of a script that ends keepalived: "killall keepalived", or "service keepalived stop".
var stopsKeepalived = regexp.MustCompile(`(?m)^[^#\n]*(` +
	`\b(p?kill|killall|stop)\b[^#;&|\n]*[ "'/]keepalived(\.service|\.pid)?([^\w./-]|$)|` +
	`\bkeepalived(\.service|\.pid)?[ "'|][^#;&\n]*\b(stop|kill)\b)`)

// readScript returns a command, followed by its script if that was copied with the configuration, or is on this machine.
func readScript(at *directive, argv []string) string {
	text := strings.Join(argv, " ")
	if len(argv) == 0 || isOneOf(path.Base(argv[0]), queryPrograms) {
		return text
	}
	for _, word := range argv[:min(len(argv), 2)] { // the script, or an interpreter and its script
		// A file that cannot be read is no error: scripts are seldom copied.
		if data, err := config.ReadFile(at.source.locate(at.file, word)); err == nil && !slices.Contains(data, 0) {
			text += "\n" + string(data)
		}
	}
	return text
}

// inspectScript looks for a common recipe: the script moves the VIP by ending keepalived, whatever its exit status.
func (c *check) inspectScript(argv []string) {
	if c.fields.get("type") != "exec" || len(argv) == 0 {
		return
	}
	if looksForHAProxy.MatchString(c.script) {
		c.at.todof("looks for HAProxy's process, which an exec check cannot see; import again with --haproxy-config, or use a process check")
	}
	c.mayStopKeepalived = !isOneOf(path.Base(argv[0]), queryPrograms)
	if c.mayStopKeepalived && stopsKeepalived.MatchString(c.script) {
		c.at.todof("moves the VIP by stopping keepalived, which has no effect on rhid; " +
			"make it exit with status 1 instead, and name it in the service's check")
	}
}

var (
	// looksForHAProxy matches a line of a script that asks whether HAProxy runs.
	looksForHAProxy = regexp.MustCompile(`(?m)^[^#\n]*(` +
		`\b(pidof|pgrep|ps|(killall|pkill|kill) +-(s *)?0|systemctl\b[^#;&|\n]* (is-active|status))\b[^#;\n]*\bhaproxy\b|` +
		`\bhaproxy +status\b)`)
	// makesRequest matches a line of a script that tests more than a process.
	makesRequest = regexp.MustCompile(`(?m)^[^#\n]*(\b(curl|wget|nc|ncat|netcat|socat|dig|ping|mysql|psql)\b|/dev/tcp/)`)
	// startsHAProxy matches a line of a script that starts or stops HAProxy.
	startsHAProxy = regexp.MustCompile(`(?m)^[^#\n]*(\b(start|restart|stop) +haproxy\b|\bhaproxy +(start|restart|stop)\b)`)
)

// haproxyProcessCheck returns a process check for a script that only asks whether HAProxy runs, and else nil.
func haproxyProcessCheck(at *directive, name, script string) *check {
	if !looksForHAProxy.MatchString(script) || makesRequest.MatchString(script) {
		return nil
	}
	if strings.Contains(script, "\n") {
		at.actionf("becomes a check of HAProxy's process; rhid does nothing else that the script does, " +
			"so leave a restart of HAProxy to systemd")
	}
	c := &check{at: at, name: name}
	c.fields.set("type", "process")
	c.fields.set("name", "haproxy")
	return c
}

func (c *check) watchesHAProxy() bool {
	return c.fields.get("type") == "process" && c.fields.get("name") == "haproxy"
}
