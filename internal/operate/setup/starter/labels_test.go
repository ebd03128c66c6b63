package starter

import (
	"regexp"
	"testing"
)

// FuzzSplitByLabel checks that no word is lost, and that only a safe name becomes a label.
func FuzzSplitByLabel(f *testing.F) {
	f.Add("80,atm=8001,8011,pos=8002,atm=1")
	f.Add("bj:b1=fd00::1,b2=fd00::2")
	f.Fuzz(func(t *testing.T, answer string) {
		for _, syntax := range []*regexp.Regexp{valueLabel, nodeLabel} {
			groups, err := splitByLabel(Words(answer), syntax)
			count := 0
			for _, g := range groups {
				count += len(g.values)
				if g.label != "" && !plainName.MatchString(g.label) {
					t.Errorf("the label is %q", g.label)
				}
			}
			if err == nil && count != len(Words(answer)) {
				t.Errorf("%q gives %v", answer, groups)
			}
		}
	})
}
