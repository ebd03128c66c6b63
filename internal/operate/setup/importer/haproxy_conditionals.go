package importer

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file follows the blocks .if, .elif, .else and .endif of HAProxy's configuration.

// truth is the result of a condition that may depend on something that the import does not know.
// "And" is the minimum of two results, and "or" is the maximum.
type truth int

const (
	never truth = iota
	unlikely
	likely
	always
)

func truthOf(holds bool) truth {
	if holds {
		return always
	}
	return never
}

func (t truth) not() truth { return always - t }

func (t truth) isCertain() bool { return t == never || t == always }

// haproxyConditions has the open blocks, the outermost first.
type haproxyConditions []haproxyBlock

type haproxyBlock struct {
	at      *directive // the .if
	branch  truth      // whether the present branch applies
	earlier truth      // whether a branch before it does

	isReported bool
}

func (c *haproxyConditions) follow(d *directive, variables *haproxyVariables) error {
	if d.keyword() == ".if" {
		if len(*c) == maxNesting {
			return d.errorf("blocks are nested deeper than %d levels", maxNesting)
		}
		*c = append(*c, haproxyBlock{at: d})
	}
	if len(*c) == 0 {
		return d.errorf("%s follows no .if; delete it, or add the .if", d.keyword())
	}
	if d.keyword() == ".endif" {
		*c = (*c)[:len(*c)-1]
		return nil
	}
	holds := always
	if d.keyword() != ".else" {
		holds = evaluateConditional(strings.Join(d.words[1:], " "), variables)
	}
	block := &(*c)[len(*c)-1]
	block.earlier = max(block.earlier, block.branch)
	block.branch = min(block.earlier.not(), holds)
	return nil
}

func (c *haproxyConditions) endFile() error {
	if len(*c) > 0 {
		return (*c)[0].at.errorf(".if is not closed; add its .endif")
	}
	return nil
}

// skips reports whether the present line is in a branch that does not apply, or probably does not.
func (c *haproxyConditions) skips() bool {
	return slices.ContainsFunc(*c, func(block haproxyBlock) bool { return block.branch < likely })
}

// reportDoubt records a TODO if it is not certain whether the present line applies.
func (c *haproxyConditions) reportDoubt() {
	if slices.ContainsFunc(*c, func(block haproxyBlock) bool { return block.branch == never }) {
		return
	}
	for i := range *c {
		if block := &(*c)[i]; !block.branch.isCertain() && !block.isReported {
			block.isReported = true
			block.at.todof("the import cannot tell whether this block applies on the node; import again with its variables " +
				"in the environment, or make sure that the services have the right ports and backends")
		}
	}
}

var haproxyPredicate = regexp.MustCompile(`^(\w+)\(([^(),]*)(?:,([^(),]*))?\)$`)

// evaluateConditional evaluates the condition of an .if.
func evaluateConditional(text string, variables *haproxyVariables) truth {
	reader := conditionalReader{rest: text, variables: variables}
	return reader.alternatives(0)
}

// conditionalReader consumes a condition with the operators ||, && and !, and with parentheses.
type conditionalReader struct {
	rest      string
	variables *haproxyVariables
}

func (r *conditionalReader) accept(operator string) (found bool) {
	r.rest, found = strings.CutPrefix(strings.TrimSpace(r.rest), operator)
	return found
}

func (r *conditionalReader) alternatives(depth int) (result truth) {
	for more := true; more; more = r.accept("||") {
		all := r.operand(depth)
		for r.accept("&&") {
			all = min(all, r.operand(depth))
		}
		result = max(result, all)
	}
	return result
}

// conditionalTerm matches a number or a predicate with its arguments.
var conditionalTerm = regexp.MustCompile(`^[^\s()&|]*(\([^()]*\))?`)

func (r *conditionalReader) operand(depth int) truth {
	switch {
	case depth > maxNesting:
		return unlikely
	case r.accept("!"):
		return r.operand(depth + 1).not()
	case r.accept("("):
		result := r.alternatives(depth + 1)
		r.accept(")")
		return result
	}
	term := conditionalTerm.FindString(r.rest)
	r.rest = r.rest[len(term):]
	return evaluatePredicate(term, r.variables)
}

// evaluatePredicate guesses that HAProxy is recent and has every feature, and that its unit sets no variable.
func evaluatePredicate(term string, variables *haproxyVariables) truth {
	if number, err := strconv.Atoi(term); err == nil || term == "" {
		return truthOf(number != 0)
	}
	match := haproxyPredicate.FindStringSubmatch(term)
	if match == nil {
		return unlikely
	}
	name, first, second := match[1], match[2], match[3]
	switch {
	case name == "defined":
		if value, isCertain := variables.lookup(first); isCertain {
			return truthOf(value != nil)
		}
		return unlikely
	case isOneOf(name, "version_atleast openssl_version_atleast feature enabled"), name == "strneq" && hasUnsetVariable(term):
		return likely
	case hasUnsetVariable(term):
		return unlikely
	case name == "streq":
		return truthOf(first == second)
	case name == "strneq":
		return truthOf(first != second)
	case name == "strstr":
		return truthOf(strings.Contains(first, second))
	default:
		return unlikely
	}
}
