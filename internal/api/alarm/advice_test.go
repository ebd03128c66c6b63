package alarm

import (
	"strings"
	"testing"
)

func TestNoAdvicePointsBackToItsCommand(t *testing.T) {
	for _, row := range Rows() {
		causes := []Cause{""}
		for _, variant := range row.Variants {
			causes = append(causes, variant.Cause)
		}
		for _, cause := range causes {
			for _, command := range []string{"rhid status", "rhid explain", "rhid doctor"} {
				if advice := AdviceFor(command, Plain(row.For(cause).English.Advice)); strings.Contains(advice, `"`+command+`"`) {
					t.Errorf("%s/%s: %s would print: %s", row.Code, cause, command, advice)
				}
			}
		}
	}
}
