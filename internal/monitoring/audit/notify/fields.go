package notify

import (
	"maps"
	"slices"
	"strings"

	"rhid/internal/api/control"
)

// maxFieldsText keeps a long list of ports or nodes from crowding out the evidence. It is the size of rhidFields in the MIB.
const maxFieldsText = 255

// describeFields returns the fields that are set, for receivers that take only text: "cause=blocked ports=8001,8002".
// The fields of several alarms are united.
func describeFields(all ...control.AlarmFields) string {
	values := map[string][]string{}
	for _, fields := range all {
		for name, text := range fields.FieldTexts() {
			for item := range strings.FieldsSeq(text) {
				if !slices.Contains(values[name], item) {
					values[name] = append(values[name], item)
				}
			}
		}
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, name+"="+strings.Join(values[name], ","))
	}
	return truncate(printable(strings.Join(pairs, " ")), maxFieldsText)
}

// fieldsText returns the fields of the alert, and of those that are merged into its line.
func (a Alert) fieldsText() string {
	return describeFields(append([]control.AlarmFields{a.AlarmFields}, a.mergedFields...)...)
}
