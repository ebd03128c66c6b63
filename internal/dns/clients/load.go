package clients

import (
	"errors"
	"fmt"
)

// Limits of all sources together.
const (
	MaxSources    = 256
	maxTotalBytes = 512 << 20
)

// Source is a file of client networks.
type Source struct {
	Path    string
	MMDB    bool     // a MaxMind database, to which the other fields do not apply
	Columns Columns  // those left empty are found by their headers
	Fixed   Location // the region or ISP of every network in the file
}

// Columns names columns by their header, or by their number from 1. If Region or ISP is set, or the
// source has a fixed label, no other column is read as a label.
type Columns struct {
	Prefix, Mask, Start, End, Region, ISP string
}

func (s Source) sizeLimit() int64 {
	if s.MMDB {
		return maxMMDBBytes
	}
	return maxCSVBytes
}

// Load reads the sources into one map. An address gets its region from the first source that has a configured
// region for it, and likewise its ISP. Errors name the file and line; the map has warnings about what matched nothing.
func Load(sources []Source, names Names) (*Map, error) {
	if err := checkSizes(sources); err != nil {
		return nil, err
	}
	// A single table whose labels are the names themselves stays as written, for rhid explain to show.
	asWritten := len(sources) == 1 && !sources[0].MMDB && len(names.RegionLabels)+len(names.ISPLabels) == 0
	labels := newMatcher(names, asWritten)
	var all *Map
	for _, source := range sources {
		m, err := source.read(labels)
		if err != nil {
			return nil, err
		}
		labels.endFile(source.Path)
		if all == nil {
			all = m
		} else if all, err = overlay(all, m); err != nil {
			return nil, fmt.Errorf("%s, with the files before it: %w", source.Path, err)
		}
	}
	if all.Len() == 0 { // only databases drop networks
		return nil, fmt.Errorf("%s: no network has a configured region or ISP; name them as the database does, such as CN-BJ or AS4134, "+
			"or list its labels in region_labels and isp_labels", sources[0].Path)
	}
	labels.end(all.locations)
	all.warnings = labels.warnings
	return all, nil
}

// checkSizes refuses a missing or oversized file before any is read.
func checkSizes(sources []Source) error {
	if len(sources) == 0 || len(sources) > MaxSources {
		return fmt.Errorf("%d files; give 1 to %d", len(sources), MaxSources)
	}
	var total int64
	var errs []error
	for _, source := range sources {
		if info, err := statFile(source.Path, source.sizeLimit()); err != nil {
			errs = append(errs, err)
		} else {
			total += info.Size()
		}
	}
	if total > maxTotalBytes {
		errs = append(errs, fmt.Errorf("the files together are larger than %d MiB; use fewer or smaller ones", maxTotalBytes>>20))
	}
	return errors.Join(errs...)
}

func (s Source) read(labels *matcher) (m *Map, err error) {
	data, err := readFile(s.Path, s.sizeLimit()) // no mmap: overwriting a mapped file would crash the process
	if err != nil {
		return nil, err
	}
	if s.MMDB {
		m, err = parseMMDB(data, labels)
	} else {
		m, err = parseCSV(data, s, labels)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Path, err)
	}
	return m, nil
}
