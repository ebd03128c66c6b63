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

// inspectScript looks for a common recipe: the script moves the VIP by ending keepalived, whatever its exit status.
// The script's file is read if it was copied with the configuration, or is on this machine.
func (c *check) inspectScript(argv []string) {
	if c.fields.get("type") != "exec" || len(argv) == 0 {
		return
	}
	c.mayStopKeepalived = !slices.Contains(strings.Fields(queryPrograms), path.Base(argv[0]))
	if !c.mayStopKeepalived {
		return
	}
	texts := []string{strings.Join(argv, " ")}
	for _, word := range argv[:min(len(argv), 2)] { // the script, or an interpreter and its script
		// A file that cannot be read is no error: scripts are seldom copied.
		if data, err := config.ReadFile(c.at.source.locate(c.at.file, word)); err == nil && !slices.Contains(data, 0) {
			texts = append(texts, string(data))
		}
	}
	if slices.ContainsFunc(texts, stopsKeepalived.MatchString) {
		c.at.todof("moves the VIP by stopping keepalived, which has no effect on rhid; " +
			"make it exit with status 1 instead, and name it in the service's check")
	}
}
