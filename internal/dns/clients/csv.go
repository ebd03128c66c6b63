package clients

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/width"

	"rhid/internal/sys/textfile"
)

const (
	maxCSVBytes   = 64 << 20
	maxLineBytes  = 64 << 10
	maxLabelBytes = 255
	separators    = ",;\t|"
)

// addressLike matches text that looks like an address or a prefix. It matches mistyped ones too, so that a bad
// first row is reported, and not skipped as a title.
var addressLike = regexp.MustCompile(`(^|[^\d.])\d{1,3}(\.\w{1,3}){2}\b|[.:]\w*/\d|::|([[:xdigit:]]{1,4}:){7}`)

// integerRange matches two neighbouring cells with integers, the second as large as an address.
var integerRange = regexp.MustCompile(`(^|[\s,;|"])\d+[\s,;|"]+\d{8,}($|[\s,;|"])`)

// formulaError matches a row that starts with a failed spreadsheet formula, and would pass for a comment.
var formulaError = regexp.MustCompile(`^"?#(N/A|(VALUE|REF|NUM|NULL|DIV/0)!|NAME\?)`)

// parseCSV parses a table of networks as spreadsheets save it. Titles, blank rows and # comments are ignored. Errors name the line.
func parseCSV(data []byte, source Source, labels *matcher) (*Map, error) {
	text, err := csvText(data)
	if err != nil {
		return nil, err
	}
	p := rowParser{separator: detectSeparator(text), blank: layout{named: source.Columns.byField(), headings: knownHeadings(), labels: labels}}
	p.blank.fixed[fieldRegion] = Normalise(source.Fixed.Region)
	p.blank.fixed[fieldISP] = Normalise(source.Fixed.ISP)
	p.uncommentHeaders(text)
	reader := csv.NewReader(bytes.NewReader(text))
	reader.Comma = p.separator
	reader.Comment = '#'
	reader.FieldsPerRecord = -1
	reader.ReuseRecord = true
	reader.TrimLeadingSpace = reader.Comma != '\t' // trimming tabs would remove empty cells
	for {
		cells, err := reader.Read()
		if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
			return nil, fmt.Errorf("line %d: %w; close or remove the quotation mark", syntax.StartLine, syntax.Err)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		line, _ := reader.FieldPos(0)
		if err := p.checkEncoding(cells, reader); err != nil {
			return nil, err
		}
		if err := p.parseRow(p.clean(cells), line); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(p.endLayout(), nest(&p.ipv4), nest(&p.ipv6)); err != nil {
		return nil, err
	}
	if p.len() == 0 {
		return nil, errors.New("no prefixes; write rows such as 192.0.2.0/24,north,telecom")
	}
	if p.tooNarrow > 0 {
		labels.warnf("%s: line %d: ranges inside one /64 are ignored (%d in all); widen or remove them", source.Path, p.firstNarrow, p.tooNarrow)
	}
	return p.build(), nil
}

// csvText returns a decoded copy of a file that is within the limits.
func csvText(data []byte) ([]byte, error) {
	switch {
	case len(data) > maxCSVBytes:
		return nil, fmt.Errorf("larger than %d MiB; aggregate the prefixes or cover fewer clients", maxCSVBytes>>20)
	case bytes.HasPrefix(data, []byte("PK\x03\x04")), bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")):
		return nil, errors.New("the file is a workbook; save it as CSV")
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		return nil, errors.New("the file is compressed; unpack it")
	case bytes.Contains(data, []byte("\xab\xcd\xefMaxMind.com")):
		return nil, errors.New("the file is a MaxMind database; give it as mmdb instead of file")
	}
	text, err := decodeText(data)
	if err != nil {
		return nil, err
	}
	const titleRows = 1000 // allowance for titles and headers, which this estimate counts; the builder has the exact limit
	number := 0
	rows := 0
	for line := range bytes.Lines(text) {
		number++
		if len(line) > maxLineBytes {
			return nil, fmt.Errorf("line %d: longer than %d KiB; put each prefix on its own line", number, maxLineBytes>>10)
		}
		if cell := formulaError.Find(line); cell != nil {
			return nil, fmt.Errorf("line %d: %s is a spreadsheet error; correct the cell or remove the row", number, bytes.Trim(cell, `"`))
		}
		if line[0] != '#' && bytes.ContainsAny(line, "0123456789") {
			rows++
		}
	}
	if rows > MaxPrefixes+titleRows {
		return nil, tooManyPrefixes()
	}
	return width.Fold.Bytes(text), nil // Chinese input methods type full-width commas and digits
}

// detectSeparator returns the separator next to the first address; other cells may contain any of them as text.
func detectSeparator(text []byte) rune {
	for line := range bytes.Lines(text) {
		if bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) {
			continue
		}
		line, _, _ = bytes.Cut(line, []byte(" #"))
		from := 0
		if at := addressLike.FindIndex(line); at != nil {
			from = at[1]
		} else if at := integerRange.FindIndex(line); at != nil {
			from = at[0]
		} else {
			continue
		}
		if i := bytes.IndexAny(line[from:], separators); i >= 0 {
			return rune(line[from+i])
		}
		if i := bytes.LastIndexAny(line, separators); i >= 0 {
			return rune(line[i])
		}
		return ' '
	}
	if i := bytes.IndexAny(text, separators); i >= 0 { // so that a header is found, and the error names the bad address
		return rune(text[i])
	}
	return ','
}

// rowParser tells titles, headers and networks apart, and collects the networks.
type rowParser struct {
	builder
	separator rune
	blank     layout  // what is known before any row
	layout    *layout // nil until the first network below a header
	doubtLine int

	header, title         []string // the title is kept because it may be a header in unknown words
	headerLine, titleLine int

	tooNarrow, firstNarrow int
}

// uncommentHeaders blanks the # of comments such as "# cidr,isp,province".
func (p *rowParser) uncommentHeaders(text []byte) {
	for line := range bytes.Lines(text) {
		if line[0] != '#' || bytes.ContainsRune(line, '"') {
			continue
		}
		cells := strings.Split(string(line[1:]), string(p.separator))
		cells = p.clean(cells)
		if p.blank.headings.isHeader(cells, p.blank.named[:], true) && !hasAddress(cells) {
			line[0] = ' '
			blankForeignBytes(line)
		}
	}
}

// blankForeignBytes overwrites the bytes of a comment that are not UTF-8.
func blankForeignBytes(comment []byte) {
	for i, r := range string(comment) {
		if r == utf8.RuneError && !bytes.HasPrefix(comment[i:], []byte(string(r))) {
			comment[i] = '?'
		}
	}
}

// checkEncoding refuses bytes that are not UTF-8 in the row that reader has just read, except in a comment.
func (p *rowParser) checkEncoding(cells []string, reader *csv.Reader) error {
	if !slices.ContainsFunc(cells, func(cell string) bool { return !utf8.ValidString(cell) }) {
		return nil
	}
	isFirst := true
	for i, cell := range cells {
		label := Normalise(cell)
		if strings.HasPrefix(label, "#") && (isFirst || p.separator == ' ') {
			break
		}
		if !utf8.ValidString(cell) {
			line, _ := reader.FieldPos(i)
			return &textfile.EncodingError{Line: line, Cause: textfile.NotUTF8}
		}
		isFirst = isFirst && label == ""
	}
	return nil
}

// clean normalises the cells of a row. If the separator is a space, it also drops a trailing comment, and joins a
// range written as "first - last" into one cell.
func (p *rowParser) clean(cells []string) []string {
	for i, cell := range cells {
		cells[i] = Normalise(cell)
	}
	if p.separator != ' ' {
		return cells
	}
	if i := slices.IndexFunc(cells, func(cell string) bool { return strings.HasPrefix(cell, "#") }); i >= 0 {
		cells = cells[:i]
	}
	for i := 1; i+1 < len(cells); i++ {
		if strings.Trim(cells[i], rangeSigns) == "" && isAddress(cells[i-1]) && isAddress(cells[i+1]) {
			return slices.Replace(cells, i-1, i+2, cells[i-1]+"-"+cells[i+1])
		}
	}
	return cells
}

func hasAddress(cells []string) bool {
	return slices.ContainsFunc(cells, addressLike.MatchString) || integerRange.MatchString(strings.Join(cells, ","))
}

func (p *rowParser) parseRow(cells []string, line int) error {
	if first := cmp.Or(cells...); first == "" || first[0] == '#' {
		return nil
	}
	if p.layout == nil {
		if isData, err := p.beginLayout(cells, line); !isData || err != nil {
			return err
		}
	}
	n, err := p.layout.network(cells)
	if errors.Is(err, errNoWholeSubnet) {
		p.tooNarrow++
		p.firstNarrow = cmp.Or(p.firstNarrow, line)
		return nil
	}
	if err != nil && p.takeHeader(cells, line) { // concatenated files have several headers
		return p.endLayout()
	}
	var location Location
	if err == nil {
		location, err = p.layout.location(cells)
	}
	if err == nil {
		err = p.add(n, location, line)
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	if p.layout.doubt != nil {
		p.doubtLine = cmp.Or(p.doubtLine, line)
	}
	return nil
}

func (p *rowParser) takeHeader(cells []string, line int) bool {
	if hasAddress(cells) || !p.blank.headings.isHeader(cells, p.blank.named[:], false) {
		return false
	}
	p.header = slices.Clone(cells)
	p.headerLine = line
	return true
}

// beginLayout handles a row that comes before any layout is known. The row is a header, a title, or the first
// network. The first network settles the layout, and only for it is isData true.
func (p *rowParser) beginLayout(cells []string, line int) (isData bool, err error) {
	if p.takeHeader(cells, line) {
		return false, nil
	}
	if p.header == nil && !hasAddress(cells) && !p.startsWithInteger(cells) {
		p.title = slices.Clone(cells)
		p.titleLine = line
		return false, nil
	}
	l := p.blank
	l.header = p.header
	p.layout = &l
	if err := l.resolve(cells); err != nil {
		return false, fmt.Errorf("line %d: %w", cmp.Or(p.headerLine, line), err)
	}
	if l.doubt != nil {
		p.doubtLine = p.headerLine
	} else if p.hasUnknownHeader() && l.cell(cells, fieldRegion)+l.cell(cells, fieldISP) != "" {
		l.doubt = fmt.Errorf("the headers %s are unknown; rename them to prefix, region and isp, "+
			"or name the columns in dns.clients", quoteSome(p.title))
		p.doubtLine = p.titleLine
	}
	return true, nil
}

// startsWithInteger reports whether the row has an integer in the column whose number columns.start gives.
func (p *rowParser) startsWithInteger(cells []string) bool {
	for i, cell := range cells {
		if p.blank.named[fieldStart] == fmt.Sprint(i+1) {
			return isInteger(cell)
		}
	}
	return false
}

func (p *rowParser) hasUnknownHeader() bool {
	return p.header == nil && !p.layout.namesLabels() && len(p.title) == p.layout.width && cmp.Or(p.title[1:]...) != ""
}

// endLayout refuses the rows since the last header if their layout is still in doubt.
func (p *rowParser) endLayout() error {
	l := p.layout
	line := p.doubtLine
	p.layout = nil
	p.doubtLine = 0
	if l != nil && l.doubt != nil && !l.confirmed {
		return fmt.Errorf("line %d: %w", line, l.doubt)
	}
	return nil
}
