package daemon

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"rhid/internal/api/control"
)

// certificateAlarms turns the warnings of health checks, by check ID, into alarms. The targets of one check share an
// alarm, because the servers of a pool usually share a certificate.
func certificateAlarms(warnings map[string]string) []control.Alarm {
	byName := map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(warnings)) {
		name, _, _ := strings.Cut(id, "@")
		byName[name] = append(byName[name], id)
	}
	var alarms []control.Alarm
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		ids := byName[name]
		detail := fmt.Sprintf("check %s: %s", ids[0], warnings[ids[0]])
		if len(ids) > 1 {
			detail += fmt.Sprintf("; %d targets of this check have such a warning", len(ids))
		}
		alarms = append(alarms, control.Alarm{Code: "certificate-expiring", What: name, Detail: detail})
	}
	return alarms
}
