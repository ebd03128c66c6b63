package alarm

import (
	"slices"
	"strings"
)

// AdviceFor returns a plain English advice without the sentences that would send the reader back to the command that prints it.
func AdviceFor(command, advice string) string {
	pointsBack := func(sentence string) bool { return strings.Contains(sentence, `"`+command+`"`) }
	kept := slices.DeleteFunc(strings.SplitAfter(advice, ". "), pointsBack)
	if len(kept) == 0 { // It is about another node.
		return advice
	}
	return strings.TrimSpace(strings.Join(kept, ""))
}
