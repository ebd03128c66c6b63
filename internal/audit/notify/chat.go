package notify

import (
	"strings"
	"time"
)

// chatFormat holds the limits and the markup of a chat service.
type chatFormat struct {
	maxText     int // bytes in a message
	minInterval time.Duration
	escaper     *strings.Replacer
}

func chatFormatOf(format string) (chatFormat, bool) {
	const (
		textIn20KB      = 3000 // JSON may spend six bytes on one
		twentyPerMinute = 3100 * time.Millisecond
	)
	// The bots have no escape for tags such as <at user_id="all">, so they get a full-width sign.
	noTags := strings.NewReplacer("<", "＜")
	switch format {
	case "slack":
		return chatFormat{maxText: 40000, escaper: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")}, true
	case "dingtalk":
		return chatFormat{maxText: textIn20KB, minInterval: twentyPerMinute, escaper: noTags}, true
	case "wecom":
		return chatFormat{maxText: 2048, minInterval: twentyPerMinute, escaper: noTags}, true
	case "feishu":
		return chatFormat{maxText: textIn20KB, escaper: noTags}, true
	default:
		return chatFormat{}, false
	}
}

// fit returns escaped copies of the first alerts that fit into one message: at least one, truncated if necessary.
func (f chatFormat) fit(alerts []Alert) []Alert {
	var fitting []Alert
	size := 0
	for _, a := range alerts {
		for _, field := range []*string{&a.Subject, &a.Detail, &a.ServiceDescription, &a.NodeDescription, &a.SiteDescription} {
			*field = f.escaper.Replace(*field)
		}
		a.maxText = f.maxText
		size += len(a.Text())
		if newlines := len(fitting); size+newlines > f.maxText {
			break
		}
		fitting = append(fitting, a)
	}
	return fitting
}
