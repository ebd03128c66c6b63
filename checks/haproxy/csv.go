package haproxy

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
)

// mostColumns is several times the number of columns in HAProxy's statistics. Every column costs memory, even an empty one.
const mostColumns = 1000

// csvReader reads the same records as encoding/csv, but splits a line without quotes by itself, which is several times faster.
// HAProxy's statistics have about 200 columns, mostly empty, and rarely a quoted one. With hundreds of backends, splitting them is
// the largest cost of an idle node.
type csvReader struct {
	in     *bufio.Reader
	text   []byte   // of the current record
	fields []string // of the current record
}

func newCSVReader(in io.Reader) *csvReader { return &csvReader{in: bufio.NewReaderSize(in, 16<<10)} }

// read returns the next record, or io.EOF. It skips empty lines. The next call reuses the slice.
func (r *csvReader) read() ([]string, error) {
	for {
		hasQuotes, err := r.readText()
		if err != nil {
			return nil, err
		}
		if hasQuotes {
			return csv.NewReader(bytes.NewReader(r.text)).Read()
		}
		if line := bytes.TrimSuffix(bytes.TrimSuffix(r.text, []byte("\n")), []byte("\r")); len(line) > 0 {
			return r.splitPlain(string(line)), nil
		}
	}
}

// readText reads one record into r.text. That is one line, unless a quoted field has line breaks.
func (r *csvReader) readText() (hasQuotes bool, err error) {
	r.text = r.text[:0]
	quotes := 0
	commas := 0 // outside quotes
	for {
		part, err := r.in.ReadSlice('\n')
		r.text = append(r.text, part...)
		quotes-- // There is one piece more than there are quotes.
		for piece := range bytes.SplitSeq(part, []byte(`"`)) {
			quotes++
			if quotes%2 == 0 {
				commas += bytes.Count(piece, []byte(","))
			}
		}
		switch {
		case commas >= mostColumns:
			return false, fmt.Errorf("a line has more than %d columns", mostColumns)
		case err == nil && quotes%2 == 0, errors.Is(err, io.EOF) && len(r.text) > 0:
			return quotes > 0, nil
		case err != nil && !errors.Is(err, bufio.ErrBufferFull):
			return false, err
		}
	}
}

func (r *csvReader) splitPlain(line string) []string {
	fields := r.fields[:0]
	start := 0
	for i := range len(line) {
		if line[i] == ',' {
			fields = append(fields, line[start:i])
			start = i + 1
		}
	}
	fields = append(fields, line[start:])
	r.fields = fields
	return fields
}
