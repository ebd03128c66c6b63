package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"rhid/internal/api/alarm"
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

// addEnglishAlarmTexts adds the names of the conditions, and each alarm's title, from the catalogue of alarms.
// An alarm's detail is in English already, so its meaning is left out.
func (c catalogue) addEnglishAlarmTexts() {
	for condition := alarm.Healthy + 1; condition <= alarm.Outage; condition++ {
		name := condition.English()
		c["health."+condition.String()] = name
		c["page."+condition.String()] = strings.ToUpper(name[:1]) + name[1:] + ": %v"
	}
	for _, row := range alarm.Rows() {
		c["alarm."+row.Code] = row.English.Title
		for _, variant := range row.Variants {
			c["alarm."+row.Code+"."+string(variant.Cause)] = row.For(variant.Cause).English.Title
		}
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
		for _, variant := range row.Variants {
			c["alarm."+row.Code+"."+string(variant.Cause)] = row.For(variant.Cause).Chinese.Title
		}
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

// alarmTitle returns the title of an alarm's cause if it has one, and otherwise that of its code.
func (c catalogue) alarmTitle(code string, cause alarm.Cause) string {
	return cmp.Or(c.lookup("alarm", code+"."+string(cause)), c.label("alarm", code))
}

// text is label for a whole key.
func (c catalogue) text(key string) string {
	group, code, _ := strings.Cut(key, ".")
	return c.label(group, code)
}

// withUnits translates the units of a duration such as "3m05s".
func (c catalogue) withUnits(duration string) string {
	return strings.NewReplacer("d", c["unit.d"], "h", c["unit.h"], "m", c["unit.m"], "s", c["unit.s"]).Replace(duration)
}

// nameServices lists a few services, and counts more.
func (c catalogue) nameServices(names []string) string {
	if len(names) > maxNamesInHeadline {
		return c.format("page.service-count", len(names))
	}
	return strings.Join(names, ", ")
}
