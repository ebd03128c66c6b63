package routerconf

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A file that is only partly understood gives wrong commands, or hides what is left to remove. This file refuses the
// usual kinds: logs of terminals, other vendors' configurations and files that are cut off.

var (
	pagerMark = regexp.MustCompile(`(?i)^\s*(<?-{2,} ?\(?more\b|\(END\)|lines \d+-\d+)|--more--`)
	timestamp = regexp.MustCompile(`^[\[(*<.]?([\d/.-]{8,10}[ T_]+|([A-Z][a-z]{2} +){1,2}\d\d? +(\d{4} )?)?\d\d:\d\d:\d\d`)

	// runningConfigStart matches what a router prints only before its whole configuration, which then has a last line.
	runningConfigStart = regexp.MustCompile(`^(Building configuration|Current configuration ?:|! Command: show running-config$| ?sysname )`)
	runningConfigEnd   = regexp.MustCompile(`^(end|return)$`)
	printedTextStart   = regexp.MustCompile(`^! (Router .*: BGP sessions with rhid|On host .*: FRR beside rhid)|^# Router .*: BGP sessions`)
	printedTextEnd     = regexp.MustCompile(`^[!#] To (apply and )?save the configuration`)
)

// vendorMarks match lines that only one vendor's configuration has, either the router's own or those that rhid printed.
var vendorMarks = map[string]*regexp.Regexp{
	FRR:    regexp.MustCompile(`^(frr (version|defaults) |route-map RHID-(\w+-)?(VIPS|OSPF6?) )`),
	BIRD:   regexp.MustCompile(`^protocol (bgp|ospf|kernel|device)\b`),
	Cisco:  regexp.MustCompile(`^(Current configuration : \d+ bytes|boot-start-marker| +neighbor \S+ route-map RHID-IN in)`),
	NXOS:   regexp.MustCompile(`^(!Command: show running|feature (bgp|ospf)| +route-map RHID-IN in)`),
	EOS:    regexp.MustCompile(`^(! Command: show running|! device: |route-map RHID-(\w+-)?OUT[46] )`),
	Huawei: regexp.MustCompile(`^(!Software Version V|ip ip(v6)?-prefix | ipv[46]-family )`),
	H3C:    regexp.MustCompile(`^( version 7\.\d.*, |ip(v6)? prefix-list \S+ index )`),
	Junos:  regexp.MustCompile(`^(set (protocols|policy-options|interfaces) |(protocols|policy-options|interfaces) \{)`),
}

// checkLines refuses a file that is not the whole configuration of one of the vendor's devices.
func checkLines(vendor string, lines []string) error {
	if err := checkForTerminalLog(vendor, lines); err != nil {
		return err
	}
	if !slices.ContainsFunc(lines, vendorMarks[vendor].MatchString) {
		for _, other := range Vendors() {
			if i := slices.IndexFunc(lines, vendorMarks[other].MatchString); i >= 0 {
				return fmt.Errorf("line %d is from %s, not from %s; use --for %s, or give the right router's file",
					i+1, dialects[other].system, dialects[vendor].system, other)
			}
		}
	}
	if isCutOff(vendor, lines) {
		return errCutOff
	}
	return nil
}

var errCutOff = errors.New("the file is cut off before the end of the configuration; save all of it again")

func checkForTerminalLog(vendor string, lines []string) error {
	const timestampsOfALog = 3 // a banner may have a date or two
	timestamps := 0
	for i, line := range lines {
		if timestamp.MatchString(line) {
			timestamps++
		}
		switch {
		case pagerMark.MatchString(line):
			return fmt.Errorf("line %d has a pager's mark, which can hide commands; %s", i+1, dialects[vendor].howToShow)
		case strings.ContainsAny(line, "\x00\b\x1b"):
			return fmt.Errorf("line %d has a terminal's control characters; %s", i+1, dialects[vendor].howToShow)
		case timestamps == timestampsOfALog:
			return fmt.Errorf("line %d and others begin with a timestamp; turn the terminal's timestamps off, and save the file again", i+1)
		}
	}
	return nil
}

func isCutOff(vendor string, lines []string) bool {
	lacksEnd := func(start, end *regexp.Regexp) bool {
		i := slices.IndexFunc(lines, start.MatchString)
		return i >= 0 && !slices.ContainsFunc(lines[i:], end.MatchString)
	}
	if vendor == BIRD { // the operator merges the text into a file, perhaps without its comments
		return hasUnmatchedBrace(lines)
	}
	return lacksEnd(runningConfigStart, runningConfigEnd) || lacksEnd(printedTextStart, printedTextEnd)
}

// birdNonCode matches BIRD's strings and comments.
var birdNonCode = regexp.MustCompile(`"[^"\n]*"|#.*|(?s:/\*.*?\*/)`)

func hasUnmatchedBrace(lines []string) bool {
	code := birdNonCode.ReplaceAllString(strings.Join(lines, "\n"), "")
	return strings.Count(code, "{") != strings.Count(code, "}")
}
