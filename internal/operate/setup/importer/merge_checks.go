package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"rhid/internal/sys/prose"
)

// mergeChecks gives a service the required checks of its best node, and the weighted checks of all its nodes.
// A value that differs between nodes becomes a variable.
func (c *cluster) mergeChecks(s *service) {
	first := s.instances[0]
	required := map[*host]*unmatched{}
	weighted := map[*host]*unmatched{}
	for _, in := range s.instances {
		required[in.host] = newUnmatched(in.host, in.checks)
		weighted[in.host] = newUnmatched(in.host, in.weighted)
	}
	listed := map[string]bool{}
	var warnings []string
	for _, model := range first.checks {
		byHost := counterparts(model, required)
		for _, in := range s.instances {
			if byHost[in.host] == nil {
				in.at.todof("also gets the check at %s, because all nodes have the same checks; make sure that it passes there", model.at.place)
			}
		}
		reference := c.addRequiredCheck(model, byHost)
		switch {
		case listed[reference]:
		case model.onlyWarns:
			warnings = append(warnings, reference)
		default:
			s.checks = append(s.checks, reference)
		}
		listed[reference] = true
	}
	if warnings != nil {
		s.warnings = c.onlyWarning(warnings)
	}
	for _, in := range s.instances {
		for _, own := range required[in.host].rest() {
			own.at.todof("is not used, because all nodes have the checks of %s; add it to service %s if it is needed", first.at.place, s.name)
		}
	}
	c.mergePenalties(s, weighted)
}

// addRequiredCheck returns the YAML by which a service refers to the check: its name, or a composition if it runs as two.
func (c *cluster) addRequiredCheck(model *check, byHost map[*host]*check) string {
	name := c.addCheck(model, byHost)
	runsAsTwo := false
	patient := map[*host]*check{}
	for h, own := range byHost {
		if own != nil {
			if own.patient != nil {
				runsAsTwo = true
			}
			patient[h] = own.patientCheck()
		}
	}
	if !runsAsTwo {
		return scalar(name)
	}
	second := c.addCheck(model.patientCheck(), patient)
	return fields{{key: "any", values: []string{name, second}, isList: true}}.String()
}

// mergePenalties turns the weighted checks into penalties. A check has the weight 0 on a node that does not track it.
func (c *cluster) mergePenalties(s *service, weighted map[*host]*unmatched) {
	var order []string
	weights := map[string][]int{} // by check, for each host
	for _, in := range s.instances {
		for _, model := range weighted[in.host].rest() {
			byHost := counterparts(model, weighted)
			name := c.addCheck(model, byHost)
			if weights[name] == nil {
				order = append(order, name)
				weights[name] = make([]int, len(c.hosts))
			}
			for i, h := range c.hosts {
				if own := byHost[h]; own != nil || h.source == nil {
					weights[name][i] += cmp.Or(own, model).weight
				}
			}
		}
	}
	for _, name := range order {
		own := strconv.Itoa(slices.Max(weights[name]))
		variable := c.variable("weight", prose.Strings(weights[name]))
		s.penalties = append(s.penalties, field{key: scalar(name), values: []string{own}, variables: []string{variable}})
	}
}

// unmatched holds a host's checks, and records which of them have been merged with the checks of other hosts.
type unmatched struct {
	all    []*check
	byText map[string][]*check
	taken  map[*check]bool
}

func newUnmatched(h *host, all []*check) *unmatched {
	u := &unmatched{all: all, byText: map[string][]*check{}, taken: map[*check]bool{}}
	for _, own := range all {
		if a, err := netip.ParseAddrPort(own.fields.get("address")); err == nil && a.Addr() == h.address {
			own.fields.set("address", fmt.Sprintf("self:%d", a.Port()))
		}
		text := own.fields.String()
		u.byText[text] = append(u.byText[text], own)
	}
	return u
}

func (u *unmatched) rest() []*check {
	return slices.DeleteFunc(slices.Clone(u.all), func(c *check) bool { return u.taken[c] })
}

// take returns the check that is equal to model, or else differs only in values, or nil.
func (u *unmatched) take(model *check) *check {
	fits := func(o *check) bool {
		return !u.taken[o] && o.onlyWarns == model.onlyWarns && model.fields.differsOnlyInValues(o.fields)
	}
	for _, candidates := range [][]*check{u.byText[model.fields.String()], u.all} {
		if i := slices.IndexFunc(candidates, fits); i >= 0 {
			u.taken[candidates[i]] = true
			return candidates[i]
		}
	}
	return nil
}

func counterparts(model *check, candidates map[*host]*unmatched) map[*host]*check {
	byHost := map[*host]*check{}
	for h, u := range candidates {
		byHost[h] = u.take(model)
	}
	return byHost
}

// addCheck returns the name of the check in the output. Services share equal checks.
func (c *cluster) addCheck(model *check, byHost map[*host]*check) string {
	merged := &check{fields: slices.Clone(model.fields)}
	for i, f := range model.fields {
		merged.fields[i].variables = make([]string, len(f.values))
		for j := range f.values {
			values := make([]string, len(c.hosts))
			for k, h := range c.hosts {
				values[k] = cmp.Or(byHost[h], model).fields[i].values[j]
			}
			merged.fields[i].variables[j] = c.variable(f.key, values)
		}
	}
	text := merged.fields.String()
	if c.checkByText[text] == "" {
		merged.name = c.checkNames.add(model.name)
		c.checks = append(c.checks, merged)
		c.checkByText[text] = merged.name
	}
	return c.checkByText[text]
}

// variable returns the name of a variable with one value for each host, or "" if all are equal.
func (c *cluster) variable(key string, values []string) string {
	if !slices.ContainsFunc(values, func(v string) bool { return v != values[0] }) {
		return ""
	}
	text := fmt.Sprintf("%q", values)
	if c.variableByText[text] == "" {
		c.variableByText[text] = c.variableNames.add("check_" + key)
		for i, h := range c.hosts {
			h.vars = append(h.vars, field{key: c.variableByText[text], values: values[i : i+1]})
		}
	}
	return c.variableByText[text]
}
