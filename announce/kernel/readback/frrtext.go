package readback

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// This file parses the text output of FRR, for commands whose JSON is missing from FRR 7.5 or differs between versions.

// parseOspfdText reads one paragraph for each LSA, which begins with its age.
func parseOspfdText(b []byte) ([]externalLSA, error) {
	var lsas []externalLSA
	for _, paragraph := range strings.Split(string(b), "LS age:")[1:] {
		lsa := externalLSA{ID: wordAfter(paragraph, "Link State ID:"), Sequence: wordAfter(paragraph, "LS Seq Number:")}
		var err error
		if lsa.Age, err = strconv.Atoi(firstWord(paragraph)); err != nil {
			return nil, fmt.Errorf("reading the age of LSA %s: %w", lsa.ID, err)
		}
		if lsa.Bits, err = strconv.Atoi(wordAfter(paragraph, "Network Mask: /")); err != nil {
			return nil, fmt.Errorf("reading the mask of LSA %s: %w", lsa.ID, err)
		}
		lsas = append(lsas, lsa)
	}
	return lsas, nil
}

// parseOspf6dText reads a table with the columns Type, LSId, AdvRouter, Age, SeqNum and Payload.
func parseOspf6dText(b []byte) (map[netip.Prefix]bool, error) {
	// The format is "%-4s %-15s%-15s%4hu": no space separates a long router ID from a four-digit age.
	const ageColumn = 35
	has := map[netip.Prefix]bool{}
	for line := range strings.Lines(string(b)) {
		line = strings.Replace(line, "Type7 ", "ASE  ", 1) // This name overflows its column.
		if !strings.HasPrefix(line, "ASE ") {
			continue
		}
		var age int
		var sequence, payload string
		if _, err := fmt.Sscanf(line[min(ageColumn, len(line)):], "%d %s %s", &age, &sequence, &payload); err != nil {
			return nil, fmt.Errorf("reading an LSA from %.200q: %w", line, err)
		}
		prefix, err := netip.ParsePrefix(payload)
		if err != nil {
			return nil, fmt.Errorf("reading an LSA: %w", err)
		}
		if age < maxAge {
			has[prefix.Masked()] = true
		}
	}
	return has, nil
}

// parseOspf6dNeighbourText reads one paragraph for each neighbour.
func parseOspf6dNeighbourText(b []byte) ([]frrNeighbour, error) {
	var all []frrNeighbour
	for _, paragraph := range strings.Split("\n"+string(b), "\n Neighbor ")[1:] {
		unacked, err := strconv.Atoi(wordAfter(paragraph, "Retrans-List:"))
		if err != nil {
			return nil, fmt.Errorf("reading the retransmission list of neighbour %s: %w", firstWord(paragraph), err)
		}
		all = append(all, frrNeighbour{State6: wordAfter(paragraph, "  State "), Area6: wordAfter(paragraph, " Area "), Left6: unacked})
	}
	return all, nil
}

// parseOspf6dAreas reads headings such as "Area 0.0.0.1[Stub, No Summary]", in every version. It leaves out normal areas.
func parseOspf6dAreas(text string) map[string]AreaType {
	areas := map[string]AreaType{}
	for line := range strings.Lines(text) {
		switch area, remark, _ := strings.Cut(wordAfter(line, " Area "), "["); {
		case strings.HasPrefix(remark, "Stub"):
			areas[area] = AreaStub
		case strings.HasPrefix(remark, "NSSA"):
			areas[area] = AreaNSSA
		}
	}
	return areas
}

// wordAfter returns the word that follows the first label in text, or "".
func wordAfter(text, label string) string {
	_, rest, _ := strings.Cut(text, label)
	return firstWord(rest)
}

func firstWord(text string) string {
	for word := range strings.FieldsSeq(text) {
		return word
	}
	return ""
}
