package notify

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// quotaPeriod is a minute, with a margin for messages that are delayed on the way.
const quotaPeriod = 62 * time.Second

// chatFormat holds the limits and the markup of a chat service.
type chatFormat struct {
	maxText   int // bytes in a message
	perMinute int // messages from all nodes together; zero for no limit
	escaper   *strings.Replacer
}

func chatFormatOf(format string) (chatFormat, bool) {
	const textIn20KB = 3000 // fits a limit of 20 KB even if JSON escapes each byte as six
	// The bots have no escape for tags such as <at user_id="all">, so "<" is replaced by its full-width form.
	noTags := strings.NewReplacer("<", "＜")
	switch format {
	case "slack":
		return chatFormat{maxText: 40000, escaper: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")}, true
	case "dingtalk":
		return chatFormat{maxText: textIn20KB, perMinute: 20, escaper: noTags}, true
	case "wecom":
		return chatFormat{maxText: 2048, perMinute: 20, escaper: noTags}, true
	case "feishu":
		return chatFormat{maxText: textIn20KB, perMinute: 100, escaper: noTags}, true
	default:
		return chatFormat{}, false
	}
}

// share divides the rate limit among all configured nodes, because a node that seems dead may be sending from the
// other side of a partition. It reports whether self may send now, and the pause that must follow.
func (f chatFormat) share(self string, sites map[string]string, now time.Time) (mayNow bool, pause time.Duration) {
	nodes := max(len(sites), 1)
	switch {
	case f.perMinute == 0:
		return true, 0
	case nodes <= f.perMinute:
		return true, quotaPeriod / time.Duration(f.perMinute/nodes)
	}
	// Even one message from each node would be too many, so they take turns by the clock.
	turn := quotaPeriod / time.Duration(f.perMinute-1)
	current := int(now.UnixNano() / int64(turn) % int64(nodes))
	return slices.Sorted(maps.Keys(sites))[current] == self, turn
}

// fit returns escaped copies of the alerts of the first lines that fit into one message. That is at least one line,
// which is truncated if necessary.
func (f chatFormat) fit(alerts []Alert) []Alert {
	escaped := slices.Clone(alerts)
	for i := range escaped {
		a := &escaped[i]
		for _, field := range []*string{&a.Subject, &a.Detail, &a.Advice, &a.ServiceDescription, &a.NodeDescription, &a.SiteDescription} {
			*field = f.escaper.Replace(*field)
		}
		a.maxText = f.maxText
	}
	var fitting []Alert
	size := 0
	for newlines, l := range linesOf(escaped) {
		size += len(l.Text())
		if size+newlines > f.maxText {
			break
		}
		for _, i := range l.members {
			fitting = append(fitting, escaped[i])
		}
	}
	return fitting
}
