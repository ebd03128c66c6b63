package readback

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file finds the VIPs that a routing daemon would not export to OSPF, before any route to them exists.

// Filtered is a VIP that a routing daemon's filter does not permit.
type Filtered struct {
	VIP    netip.Prefix
	Filter string // such as "FRR's prefix list RHID-VIPS"
	// IsCertain is true if the running daemon says so of the filter that rhid has printed. Another filter may not be the only way out
	// of the host, and a file may not be the one that runs.
	IsCertain bool
}

// birdFiles are the usual places of BIRD's configuration. A running BIRD does not show its filters.
var birdFiles = []string{"/etc/bird.conf", "/etc/bird/*.conf", "/etc/bird/*/*.conf"}

// FindFiltered returns those of some VIPs that none of the daemons in s.From permits. A filter that it cannot read permits all.
func FindFiltered(ctx context.Context, s Settings, vips []netip.Prefix) (all []Filtered) {
	for _, vip := range vips {
		var found Filtered
		for _, daemon := range s.From {
			if daemon == BIRD {
				found = filteredByBIRD(vip)
			} else {
				found = filteredByFRR(ctx, s, vip)
			}
			if found.Filter == "" {
				break
			}
		}
		if found.Filter != "" {
			found.VIP = vip
			all = append(all, found)
		}
	}
	return all
}

func filteredByFRR(ctx context.Context, s Settings, vip netip.Prefix) (found Filtered) {
	process := "ospfd"
	if vip.Addr().Is6() {
		process = "ospf6d"
	}
	err := withConnection(ctx, filepath.Join(s.FRRDirectory, process+".vty"), "", func(c *conn) error {
		if _, err := vty(c, "enable"); err != nil {
			return err
		}
		lists, err := askExportLists(c)
		if err != nil || len(lists) == 0 {
			return err
		}
		for _, list := range lists {
			verdict, err := vty(c, "debug prefix-list "+list+" match "+vip.String()) // Despite its name, it only prints.
			if err != nil && !errors.Is(err, errRefused) {
				return err
			}
			if !strings.Contains(string(verdict), " yields DENY ") {
				return nil
			}
		}
		found.Filter = "FRR's prefix list " + strings.Join(lists, ", ")
		found.IsCertain = !slices.ContainsFunc(lists, func(list string) bool { return !strings.HasPrefix(list, "RHID-") })
		return nil
	})
	if err != nil {
		return Filtered{}
	}
	return found
}

// askExportLists returns the prefix lists of which a kernel route must pass one, or nil if it need not.
func askExportLists(c *conn) (lists []string, _ error) {
	running, err := vty(c, "show running-config")
	if err != nil {
		return nil, err
	}
	for _, name := range parseRedistribution(string(running)) {
		text, err := vty(c, "show route-map "+name)
		if err != nil {
			return nil, err
		}
		more := parseAddressLists(string(text))
		if more == nil {
			return nil, nil
		}
		lists = append(lists, more...)
	}
	return slices.Compact(slices.Sorted(slices.Values(lists))), nil
}

// parseRedistribution returns the route-maps by which kernel routes are redistributed, or nil if some are without one.
func parseRedistribution(running string) (routeMaps []string) {
	for line := range strings.Lines(running) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "redistribute" && (words[1] == "kernel" || words[1] == "table") {
			name := wordAfter(line, "route-map")
			if name == "" {
				return nil
			}
			routeMaps = append(routeMaps, name)
		}
	}
	return routeMaps
}

// parseAddressLists returns the prefix list of each entry of a route-map that permits, or nil if one of them has none.
func parseAddressLists(routeMap string) (lists []string) {
	for _, entry := range strings.Split(routeMap, " permit, sequence ")[1:] {
		entry, _, _ = strings.Cut(entry, "Set clauses:")
		list := wordAfter(entry, "address prefix-list")
		if list == "" {
			return nil
		}
		lists = append(lists, list)
	}
	return lists
}

func filteredByBIRD(vip netip.Prefix) Filtered {
	var found Filtered
	for _, pattern := range birdFiles {
		paths, _ := filepath.Glob(pattern) //nolint:errcheck // the pattern is valid
		for _, path := range paths {
			text, _ := os.ReadFile(path) //nolint:errcheck // it then has no filter
			switch hasFilter, permits := judgeByBIRDFile(string(text), vip); {
			case permits:
				return Filtered{}
			case hasFilter:
				found.Filter = "BIRD's filter in " + path
			}
		}
	}
	return found
}

var (
	// birdVIPSet matches the line that rhid prints for a host's BIRD.
	birdVIPSet = regexp.MustCompile(`(?m)^\s*if krt_source != \d+ then reject;\s*if net !~ \[([^\]]*)\] then reject;`)
	birdMember = regexp.MustCompile(`([0-9a-fA-F:.]+/\d+)(\+|\{(\d+),\d+\})?`)
)

func judgeByBIRDFile(text string, vip netip.Prefix) (hasFilter, permits bool) {
	for _, set := range birdVIPSet.FindAllStringSubmatch(text, -1) {
		hasFilter = true
		for _, member := range birdMember.FindAllStringSubmatch(set[1], -1) {
			prefix, err := netip.ParsePrefix(member[1])
			least, _ := strconv.Atoi(member[3]) //nolint:errcheck // without a range it is 0
			isInRange := member[2] != "" && prefix.Contains(vip.Addr()) && vip.Bits() >= max(least, prefix.Bits())
			permits = permits || err != nil || prefix == vip || isInRange
		}
	}
	return hasFilter, permits
}
