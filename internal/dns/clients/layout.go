package clients

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	absent      = -1
	nameColumns = "add a header such as prefix,region,isp, or name the columns in dns.clients"
)

// layout says which column holds each field, in the rows below one header or in a file without any.
//
// A column that neither a header nor the configuration names is only assumed to hold a field. The configured names
// are the evidence: the file is refused if one appears in another column, or if a doubtful column never has one.
type layout struct {
	columns [fieldCount]int
	assumed [fieldCount]bool
	rivals  [fieldCount][]int // other columns whose headers could mean the field
	named   [fieldCount]string
	header  []string // nil without one
	width   int      // of the header, or else of the first row

	headings headings
	labels   *matcher
	fixed    [fieldCount]string

	doubt     error // why the assumed columns need evidence
	confirmed bool
}

func (c Columns) byField() [fieldCount]string {
	return [...]string{Normalise(c.Prefix), Normalise(c.Mask), Normalise(c.Start), Normalise(c.End), Normalise(c.Region), Normalise(c.ISP)}
}

func labelFields() [2]field { return [...]field{fieldRegion, fieldISP} }

func (l *layout) has(f field) bool { return l.columns[f] != absent }

func (l *layout) reads(column int) bool { return slices.Contains(l.columns[:], column) }

// namesLabels reports whether the configuration says where the labels come from. It does so if it names a region
// or ISP column, or if it names an address column and gives the whole file a fixed label.
func (l *layout) namesLabels() bool {
	var none [fieldCount]string
	return l.named[fieldRegion] != "" || l.named[fieldISP] != "" || (l.named != none && l.fixed != none)
}

func (l *layout) cell(row []string, f field) string {
	if i := l.columns[f]; i != absent && i < len(row) {
		return row[i]
	}
	return ""
}

// resolve finds the columns from the configuration, then from the header, and last from the first row.
func (l *layout) resolve(row []string) error {
	l.width = cmp.Or(len(l.header), len(row))
	for f, name := range l.named {
		l.columns[f] = absent
		number, err := strconv.Atoi(name)
		switch at := slices.Index(l.header, name); {
		case name == "":
		case err == nil && number >= 1 && number <= l.width:
			l.columns[f] = number - 1
		case err == nil:
			return fmt.Errorf("columns.%s is %d, but there are %d columns; count from 1", field(f), number, l.width)
		case l.header == nil:
			return fmt.Errorf("no header has %q; correct columns.%s, or give the column's number", name, field(f))
		case at < 0:
			return fmt.Errorf("the header has %s, but not %q; correct columns.%s", quoteSome(l.header), name, field(f))
		case slices.Contains(l.header[at+1:], name):
			return fmt.Errorf("two columns are headed %q; give a number in columns.%s", name, field(f))
		default:
			l.columns[f] = at
		}
	}
	if err := l.findAddress(row); err != nil || l.namesLabels() {
		return err
	}
	return l.findLabels()
}

// findByHeader sets the column of f, unless it is set already.
func (l *layout) findByHeader(f field) error {
	best, others := l.headings.candidates(l.header, f)
	best = slices.DeleteFunc(best, l.reads)
	switch {
	case l.has(f) || len(best) == 0:
	case len(best) > 1:
		return fmt.Errorf("both %q and %q could be the %s column; rename one, or set columns.%[3]s in dns.clients",
			l.header[best[0]], l.header[best[1]], f)
	default:
		l.columns[f] = best[0]
		l.rivals[f] = others
	}
	return nil
}

// findAddress finds the columns that hold the network. Afterwards the layout has either a prefix column, perhaps
// with a mask column, or a start and an end column.
func (l *layout) findAddress(row []string) error {
	wanted := []field{fieldPrefix, fieldMask, fieldStart, fieldEnd}
	if l.has(fieldPrefix) || l.has(fieldMask) {
		wanted = wanted[:2]
	} else if l.has(fieldStart) || l.has(fieldEnd) {
		wanted = wanted[2:]
	}
	for _, f := range wanted {
		if err := l.findByHeader(f); err != nil {
			return err
		}
	}
	c := &l.columns
	switch prefix := l.cell(row, fieldPrefix); {
	case strings.Contains(prefix, "/"):
		c[fieldStart], c[fieldEnd] = absent, absent
	case l.has(fieldStart) && l.has(fieldEnd):
		c[fieldPrefix], c[fieldMask] = absent, absent
	case l.has(fieldEnd) && isAddress(prefix): // ip,end_ip
		c[fieldStart] = c[fieldPrefix]
		c[fieldPrefix] = absent
		c[fieldMask] = absent
	case l.has(fieldStart) && l.has(fieldMask): // start_ip,mask
		c[fieldPrefix] = c[fieldStart]
		c[fieldStart] = absent
	case l.has(fieldPrefix):
		c[fieldStart], c[fieldEnd] = absent, absent
	case l.has(fieldStart) || l.has(fieldEnd):
		return errors.New("a range needs two columns; head them start and end, or set columns.start and columns.end in dns.clients")
	default:
		return l.findAddressByValue(row)
	}
	return nil
}

func (l *layout) findAddressByValue(row []string) error {
	at := slices.IndexFunc(row, addressLike.MatchString)
	if at < 0 {
		return errors.New("the row has numbers but no address; for integer addresses add a header with start and end, " +
			"or set columns.start and columns.end in dns.clients")
	}
	l.columns[fieldPrefix] = at
	if l.has(fieldMask) || at+1 == len(row) || !isAddress(row[at]) || !isAddress(row[at+1]) {
		return nil
	}
	if _, isNetmask := netmaskLength(row[at+1]); isNetmask && row[at] != "0.0.0.0" {
		l.columns[fieldMask] = at + 1
	} else {
		l.columns[fieldPrefix] = absent
		l.columns[fieldStart] = at
		l.columns[fieldEnd] = at + 1
	}
	return nil
}

func (l *layout) findLabels() error {
	if l.header == nil {
		next := slices.Max(l.columns[:]) + 1
		l.columns[fieldRegion] = next
		l.columns[fieldISP] = next + 1
		l.assumed[fieldRegion] = true
		l.assumed[fieldISP] = true
		return nil
	}
	var missing []field
	for _, f := range labelFields() {
		if l.fixed[f] != "" {
			continue
		}
		if err := l.findByHeader(f); err != nil {
			return err
		}
		if !l.has(f) {
			missing = append(missing, f)
		}
	}
	var unknown []int
	for i, cell := range l.header {
		if _, known := l.headings[headerKey(cell)]; !known && !l.reads(i) {
			unknown = append(unknown, i)
		}
	}
	for _, f := range missing {
		l.rivals[f] = unknown
	}
	switch {
	case len(missing) == 2:
		return fmt.Errorf("none of the headers %s means region or ISP; rename them, or name the columns in dns.clients", quoteSome(l.header))
	case len(missing) == 1 && len(unknown) == 1 && len(l.labels.of(missing[0]).names) > 0:
		f := missing[0]
		l.columns[f] = unknown[0]
		l.assumed[f] = true
		l.doubt = fmt.Errorf("the column %q has an unknown header and no configured %s; rename it to %s or note, "+
			"or name the columns in dns.clients", l.header[unknown[0]], l.labels.of(f).kind, f)
	}
	return nil
}

func (l *layout) network(row []string) (network, error) {
	prefix := l.cell(row, fieldPrefix)
	mask := strings.TrimPrefix(l.cell(row, fieldMask), "/")
	switch next := l.columns[fieldPrefix] + 1; {
	case l.has(fieldStart):
		return parseRange(l.cell(row, fieldStart), l.cell(row, fieldEnd))
	case l.has(fieldMask) && !strings.Contains(prefix, "/"):
		return parseMasked(prefix, mask)
	case l.named[fieldPrefix] == "" && next < len(row) && !strings.Contains(prefix, "/") && isAddress(prefix) && l.isExtent(row[next]):
		return network{}, fmt.Errorf("%.60q after the address %s may be a mask, a size or the end of a range; "+
			"head its column mask or end, or set columns.prefix in dns.clients", row[next], prefix)
	}
	return parseNetwork(prefix)
}

// isExtent reports whether a cell could give the size of a network, which then must not be read as a single address.
func (l *layout) isExtent(cell string) bool {
	isLabel := isPlaceholder(cell) || l.labels.regions.has(cell) || l.labels.isps.has(cell)
	return !isLabel && (isInteger(strings.TrimPrefix(cell, "/")) || isAddress(cell))
}

// location returns a row's region and ISP, after checking that the row fits the layout.
func (l *layout) location(row []string) (Location, error) {
	if err := l.checkWidth(row); err != nil {
		return Location{}, err
	}
	var labels [fieldCount]string
	for _, f := range labelFields() {
		labels[f] = cmp.Or(l.fixed[f], l.cell(row, f))
		if err := cmp.Or(checkLabel(labels[f]), l.checkRivals(row, f, labels[f])); err != nil {
			return Location{}, err
		}
	}
	if labels[fieldRegion] == "" && labels[fieldISP] == "" && l.firstUnread(row) == "" {
		return Location{}, fmt.Errorf("%s has neither a region nor an ISP; add one, or give the whole file one in dns.clients.files",
			cmp.Or(l.cell(row, fieldPrefix), l.cell(row, fieldStart)))
	}
	l.collectEvidence(row)
	return Location{l.labels.regions.translate(labels[fieldRegion]), l.labels.isps.translate(labels[fieldISP])}, nil
}

// firstUnread returns the first text in a column that is not read, apart from a row number.
func (l *layout) firstUnread(row []string) string {
	for i, cell := range row {
		if cell != "" && !l.reads(i) && (i > 0 || !isInteger(cell)) {
			return cell
		}
	}
	return ""
}

// checkWidth refuses a row in which a missing or an extra cell may have shifted others into the columns that are read.
func (l *layout) checkWidth(row []string) error {
	last := slices.Max(l.columns[:])
	shifted := len(row) <= last || (len(row) > l.width && cmp.Or(row[l.width:]...) != "")
	positional := l.header == nil && !l.namesLabels()
	if !shifted || positional || l.firstUnread(row[:min(last, len(row))]) == "" {
		return nil
	}
	return fmt.Errorf("%d columns instead of %d; keep empty cells, and put quotation marks around text with a separator", len(row), l.width)
}

// checkRivals refuses a row whose label for f matches no configured name, while another column that might be meant
// for f has a label that does match.
func (l *layout) checkRivals(row []string, f field, label string) error {
	v := l.labels.of(f)
	if v.has(label) || l.fixed[f] != "" || l.namesLabels() {
		return nil
	}
	for i, cell := range row {
		isRival := l.header == nil || i >= l.width || slices.Contains(l.rivals[f], i)
		if !isRival || !v.has(cell) || l.isOtherLabel(f, i, cell) {
			continue
		}
		return fmt.Errorf("the %s %q is in column %d, which is not read as the %[1]s; %[4]s", v.kind, cell, i+1, l.correction(f))
	}
	return nil
}

// isOtherLabel reports whether a cell that matches a name for f is really the row's other label. That happens when
// a region and an ISP have the same name.
func (l *layout) isOtherLabel(f field, column int, cell string) bool {
	other := fieldRegion
	if f == fieldRegion {
		other = fieldISP
	}
	return column == l.columns[other] && l.labels.of(other).has(cell)
}

func (l *layout) correction(f field) string {
	if l.header == nil {
		return nameColumns
	}
	return fmt.Sprintf("head only the right column %s, or name the columns in dns.clients", f)
}

// collectEvidence collects the evidence for and against the assumed columns.
func (l *layout) collectEvidence(row []string) {
	if l.confirmed {
		return
	}
	matches := 0
	mismatches := 0
	for _, f := range labelFields() {
		v := l.labels.of(f)
		cell := l.cell(row, f)
		isEvidence := l.assumed[f] && l.fixed[f] == "" && len(v.names) > 0 && cell != ""
		if !isEvidence {
			continue
		}
		if v.has(cell) {
			matches++
		} else {
			mismatches++
		}
	}
	l.confirmed = matches > 0 && mismatches == 0
	if l.doubt == nil && l.header == nil && !l.namesLabels() && l.firstUnread(row) != "" {
		l.doubt = fmt.Errorf("%d columns and no header, so it is unclear which are the region and the ISP; %s", len(row), nameColumns)
	}
}

func checkLabel(label string) error {
	if len(label) > maxLabelBytes || strings.ContainsFunc(label, unicode.IsControl) {
		return fmt.Errorf("%.60q is not a region or ISP; use at most %d bytes and no control characters", label, maxLabelBytes)
	}
	if strings.ContainsAny(label, ".:") {
		if _, err := parseNetwork(label); err == nil || isAddress(label) {
			return fmt.Errorf("%s is not a region or ISP; give every row the same columns, and %s", label, nameColumns)
		}
	}
	return nil
}
