package importer

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// This file evaluates the condition of a use_backend line, for a client of whom only the destination is known.

// haproxyClient is a client that has connected to a listener.
type haproxyClient struct {
	*haproxyListener
	destination netip.Addr // invalid if the client has come through another frontend
}

// matches evaluates the words that follow the backend's name, such as "if web !{ dst_port 80 } || other".
func (c haproxyClient) matches(condition []string) truth {
	if len(condition) == 0 {
		return always
	}
	result := never
	group := always
	isNegated := false
	for words := condition[1:]; len(words) > 0; words = words[1:] {
		word := strings.TrimLeft(words[0], "!")
		isNegated = isNegated != ((len(words[0])-len(word))%2 == 1)
		var term truth
		switch end := slices.Index(words, "}"); {
		case word == "":
			continue
		case word == "||" || strings.EqualFold(word, "or"):
			result = max(result, group)
			group = always
			continue
		case word == "{" && end > 1:
			term = c.matchesCriterion(words[1:end])
			words = words[end:]
		default:
			term = c.matchesACL(word)
		}
		if isNegated {
			term = term.not()
		}
		group = min(group, term)
		isNegated = false
	}
	result = max(result, group)
	if condition[0] == "unless" {
		return result.not()
	}
	return result
}

// matchesACL evaluates a named ACL, which holds if any of its lines does.
func (c haproxyClient) matchesACL(name string) truth {
	lines := slices.DeleteFunc(c.frontend.lines("acl"), func(d *directive) bool { return d.arg(1) != name || d.arg(2) == "" })
	if len(lines) == 0 { // a predefined ACL
		return c.matchesCriterion([]string{"always_" + strings.ToLower(name)})
	}
	result := never
	for _, d := range lines {
		result = max(result, c.matchesCriterion(d.words[2:]))
	}
	return result
}

// matchesCriterion evaluates a sample fetch with its flags and patterns.
func (c haproxyClient) matchesCriterion(words []string) truth {
	fetch := words[0]
	patterns := words[1:]
	if len(patterns) > 1 && patterns[0] == "-m" && isOneOf(patterns[1], "int ip") {
		patterns = patterns[2:]
	}
	patterns = slices.DeleteFunc(slices.Clone(patterns), func(word string) bool { return isOneOf(word, "-i -n --") })
	switch {
	case fetch == "always_true" || fetch == "always_false":
		return truthOf(fetch == "always_true")
	case fetch == "ssl_fc" && len(patterns) == 0:
		return truthOf(c.hasOption("ssl"))
	case !c.destination.IsValid() || c.hasOption("accept-proxy"): // The PROXY protocol replaces the destination.
		return likely
	case fetch == "dst" || fetch == "fc_dst":
		return matchAddress(c.destination, patterns)
	case fetch == "dst_port" || fetch == "fc_dst_port":
		return matchNumber(c.port, patterns)
	default:
		return likely
	}
}

func matchAddress(ip netip.Addr, patterns []string) truth {
	result := never
	for _, pattern := range patterns {
		if address, err := netip.ParseAddr(pattern); err == nil {
			result = max(result, truthOf(address == ip))
		} else if network, err := netip.ParsePrefix(pattern); err == nil {
			result = max(result, truthOf(network.Contains(ip)))
		} else { // a file of patterns, or a host name
			result = max(result, likely)
		}
	}
	return result
}

// matchNumber knows single numbers, ranges such as 8000:8010 and 1024:, and the operators such as ge.
func matchNumber(number int, patterns []string) truth {
	result := never
	operator := "eq"
	for _, pattern := range patterns {
		if isOneOf(pattern, "eq ge gt le lt") {
			operator = pattern
			continue
		}
		least, most, ok := parseRange(pattern)
		switch {
		case !ok: // a file of patterns
			result = max(result, likely)
		case number < least:
			result = max(result, truthOf(isOneOf(operator, "le lt")))
		case number > most:
			result = max(result, truthOf(isOneOf(operator, "ge gt")))
		default:
			result = max(result, truthOf(isOneOf(operator, "eq ge le")))
		}
	}
	return result
}

func parseRange(pattern string) (least, most int, ok bool) {
	first, last, isRange := strings.Cut(strings.Replace(pattern, "-", ":", 1), ":")
	if !isRange {
		last = first
	}
	bound := func(text string, absent int) (int, bool) {
		number, err := strconv.Atoi(text)
		if text == "" {
			return absent, true
		}
		return number, err == nil
	}
	least, hasLeast := bound(first, 0)
	most, hasMost := bound(last, 1<<16)
	return least, most, hasLeast && hasMost
}
