package clients

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

const (
	maxCSVBytes   = 64 << 20
	maxLineBytes  = 64 << 10
	maxLabelBytes = 255
)

// The fields of a row, in the order of a file without a header.
const (
	fieldPrefix = iota
	fieldRegion
	fieldISP
)

var headerFields = map[string]int{
	"prefix": fieldPrefix, "network": fieldPrefix, "subnet": fieldPrefix, "cidr": fieldPrefix, "网段": fieldPrefix, "地址段": fieldPrefix,
	"region": fieldRegion, "区域": fieldRegion, "地区": fieldRegion,
	"isp": fieldISP, "carrier": fieldISP, "运营商": fieldISP,
}

var ignoredHeaders = []string{"", "note", "notes", "comment", "comments", "remark", "remarks", "description", "备注", "说明"}

// addressLike also matches mistyped prefixes, so that a bad first row is not skipped as a title.
var addressLike = regexp.MustCompile(`(^|[^\d.])\d{1,3}(\.\w{1,3}){2}\b|[.:]\w*/\d|::`)

// LoadCSV reads a client file; see ParseCSV.
func LoadCSV(path string) (*Map, error) {
	data, err := readFile(path, maxCSVBytes)
	if err != nil {
		return nil, err
	}
	m, err := ParseCSV(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return m, nil
}

// ParseCSV parses rows of prefix, region and ISP as spreadsheets save them. A header may reorder
// the columns. Titles, blank rows, # comments and further columns are ignored. Errors name the line.
func ParseCSV(data []byte) (*Map, error) {
	switch {
	case len(data) > maxCSVBytes:
		return nil, fmt.Errorf("larger than %d MiB; aggregate the prefixes or cover fewer clients", maxCSVBytes>>20)
	case bytes.HasPrefix(data, []byte("PK\x03\x04")), bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")):
		return nil, errors.New("the file is a workbook; save it as CSV")
	}
	text, err := decodeText(data)
	if err != nil {
		return nil, err
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; len(line) > maxLineBytes {
			return nil, fmt.Errorf("line %d: longer than %d KiB; put each prefix on its own line", number, maxLineBytes>>10)
		}
	}
	text = width.Fold.Bytes(text) // Chinese input methods type full-width commas and digits
	reader := csv.NewReader(bytes.NewReader(text))
	reader.Comma, reader.Comment, reader.FieldsPerRecord, reader.ReuseRecord = detectSeparator(text), '#', -1, true
	reader.TrimLeadingSpace = reader.Comma != '\t' // it would swallow empty cells
	p := rowParser{seen: map[netip.Prefix]seenRow{}}
	for {
		cells, err := reader.Read()
		if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("line %d: %w; close or remove the quotation mark", syntax.StartLine, syntax.Err)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		line, _ := reader.FieldPos(0)
		if err := p.parseRow(cells, line); err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
	if len(p.seen) == 0 {
		return nil, errors.New("no prefixes; write rows such as 192.0.2.0/24,north,telecom")
	}
	return p.build(), nil
}

// detectSeparator returns the separator next to the first prefix; other cells may contain any of them as text.
func detectSeparator(text []byte) rune {
	const separators = ",;\t|"
	for line := range bytes.Lines(text) {
		at := addressLike.FindIndex(line)
		if at == nil || bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			continue
		}
		if i := bytes.IndexAny(line[at[1]:], separators); i >= 0 {
			return rune(line[at[1]+i])
		}
		if i := bytes.LastIndexAny(line, separators); i >= 0 {
			return rune(line[i])
		}
	}
	return ','
}

type rowParser struct {
	builder
	columns []int // by field, -1 if absent; nil before the header or first prefix
	seen    map[netip.Prefix]seenRow
}

type seenRow struct {
	line     int32
	location uint16
}

func (p *rowParser) parseRow(cells []string, line int) error {
	for i, cell := range cells {
		cells[i] = Normalise(cell)
	}
	if first := cmp.Or(cells...); first == "" || first[0] == '#' || p.parseHeader(cells) {
		return nil
	}
	if p.columns == nil {
		at := slices.IndexFunc(cells, addressLike.MatchString)
		if at < 0 {
			return nil // a title, or a header in unknown words
		}
		p.columns = []int{at, at + 1, at + 2}
	}
	cell := func(field int) string {
		if i := p.columns[field]; i >= 0 && i < len(cells) {
			return cells[i]
		}
		return ""
	}
	prefix, err := parsePrefix(cell(fieldPrefix))
	location := Location{cell(fieldRegion), cell(fieldISP)}
	if err = cmp.Or(err, checkLabel(location.Region), checkLabel(location.ISP)); err != nil {
		return err
	}
	if location == (Location{}) {
		return fmt.Errorf("%s has neither a region nor an ISP; add one or remove the row", prefix)
	}
	if earlier, repeated := p.seen[prefix]; repeated {
		if earlier.location != p.indexes[location] {
			return fmt.Errorf("%s has a different region or ISP on line %d; remove one of the rows", prefix, earlier.line)
		}
		return nil
	}
	err = p.add(prefix, location)
	p.seen[prefix] = seenRow{int32(line), p.indexes[location]}
	return err
}

// parseHeader reports whether cells name the columns, and adopts them. Concatenated files have several headers.
func (p *rowParser) parseHeader(cells []string) bool {
	columns, named := [...]int{-1, -1, -1}, 0
	for i, cell := range cells {
		if field, known := headerFields[cell]; known && columns[field] < 0 {
			columns[field] = i
			named++
		}
	}
	if named < 2 || slices.ContainsFunc(cells, addressLike.MatchString) {
		return false
	}
	// A third column under an unknown name, such as "province", holds the third field.
	if missing := slices.Index(columns[:], -1); missing >= 0 {
		for i := columns[fieldPrefix] + 1; i < len(cells) && columns[missing] < 0; i++ {
			if !slices.Contains(ignoredHeaders, cells[i]) && !slices.Contains(columns[:], i) {
				columns[missing] = i
			}
		}
	}
	p.columns = slices.Clone(columns[:])
	return true
}

// parsePrefix also accepts a single IPv4 address, such as a resolver's.
func parsePrefix(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		addr, err := netip.ParseAddr(text)
		if err != nil {
			return prefix, fmt.Errorf("%.60q is not a prefix; write rows such as 192.0.2.0/24,north,telecom", text)
		}
		prefix = netip.PrefixFrom(addr, addr.BitLen())
	}
	if prefix != prefix.Masked() {
		return prefix, fmt.Errorf("%s has host bits set; write %s or correct the length", prefix, prefix.Masked())
	}
	return prefix, nil
}

func checkLabel(label string) error {
	if len(label) > maxLabelBytes || strings.ContainsFunc(label, unicode.IsControl) {
		return fmt.Errorf("%.60q is not a region or ISP; use at most %d bytes and no control characters", label, maxLabelBytes)
	}
	if strings.ContainsAny(label, ".:") {
		if _, err := parsePrefix(label); err == nil {
			return fmt.Errorf("%s is not a region or ISP; write a range or netmask as one prefix, such as 192.0.2.0/24", label)
		}
	}
	return nil
}
