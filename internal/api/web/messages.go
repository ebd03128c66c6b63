package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// catalogue maps message codes, written "group.code", to the texts of one language.
// The groups keep equal codes apart: a refused connection is not a refused route.
// English omits most of the daemon's codes, so they appear as the CLI prints them.
type catalogue map[string]string

// loadCatalogue panics on an error, because the files are compiled in.
func loadCatalogue(lang string) catalogue {
	data, err := files.ReadFile("messages/" + lang + ".json")
	var messages catalogue
	if err := cmp.Or(err, json.Unmarshal(data, &messages)); err != nil {
		panic(err)
	}
	if lang == "zh" {
		messages.addChineseAlarmTexts()
	} else {
		messages.addEnglishAlarmTexts()
	}
	return messages
}

// addEnglishAlarmTexts adds the names of the conditions from the catalogue of alarms. An alarm shows its code and detail.
func (c catalogue) addEnglishAlarmTexts() {
	for condition := alarm.Healthy + 1; condition <= alarm.Outage; condition++ {
		name := condition.English()
		c["health."+condition.String()] = name
		c["page."+condition.String()] = strings.ToUpper(name[:1]) + name[1:] + ": %v"
	}
}

// addChineseAlarmTexts adds the names of the conditions, and each alarm's title and meaning, from the catalogue of alarms.
func (c catalogue) addChineseAlarmTexts() {
	for condition := alarm.Healthy + 1; condition <= alarm.Outage; condition++ {
		c["health."+condition.String()] = condition.Chinese()
		c["page."+condition.String()] = condition.Chinese() + "：%v"
	}
	for _, row := range alarm.Rows() {
		c["alarm."+row.Code] = row.Chinese.Title
		c["alarm-help."+row.Code] = alarm.Plain(row.Chinese.Meaning)
	}
}

// format fills in a message. Its arguments are never translated.
func (c catalogue) format(key string, args ...any) string { return fmt.Sprintf(c[key], args...) }

// lookup returns the text of a code, or "" if there is none.
func (c catalogue) lookup(group string, code any) string { return c[group+"."+fmt.Sprint(code)] }

// label returns the text of a code, or else the code itself, which may come from a newer peer.
func (c catalogue) label(group string, code any) string {
	return cmp.Or(c.lookup(group, code), fmt.Sprint(code))
}

// describeEvent describes an event and its cause, from its codes.
func (c catalogue) describeEvent(e control.Event) string {
	action := cmp.Or(c.lookup("event", e.What), c.lookup("state", e.What), c.label("alarm", e.What))
	var cause string
	switch e.Kind {
	case "alarm":
		return c.label("alarm", e.Code) + " " + action
	case control.EventDrill:
		return c.label("override", "drill") + " " + action
	case "check":
		cause = c.lookup("cause", e.Code)
	case "service", control.EventFailover:
		cause = c.lookup("reason", e.Code)
	}
	if cause == "" {
		return action
	}
	return action + " · " + cause
}
