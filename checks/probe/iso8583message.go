package probe

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moov-io/iso8583"
	"github.com/moov-io/iso8583/encoding"
	isoerrors "github.com/moov-io/iso8583/errors"
	"github.com/moov-io/iso8583/field"
	"github.com/moov-io/iso8583/prefix"
)

// isoFormats are the data elements of ISO 8583:1987 in the standard's notation: n for digits; a, an and
// ans for text; b for bytes; then a fixed length, or a maximum length after two or three dots. Track data
// (35, 36, 45) is omitted, because network management messages have none.
const isoFormats = `
2 n..19, 3 n6, 4-6 n12, 7 n10, 8-10 n8, 11-12 n6, 13-18 n4, 19-24 n3, 25-26 n2, 27 n1, 28-31 an9, 32-33 n..11, 34 ans..28,
37 an12, 38 an6, 39 an2, 40 an3, 41 ans8, 42 ans15, 43 ans40, 44 ans..25, 46-48 ans...999, 49-51 an3, 52 b8, 53 n16,
54 ans...120, 55 b...999, 56-63 ans...999, 64 b8, 66 n1, 67 n2, 68-70 n3, 71-72 n4, 73 n6, 74-81 n10, 82-85 n12, 86-89 n16,
90 n42, 91 an1, 92 an2, 93 an5, 94 an7, 95 an42, 96 b8, 97 an17, 98 ans25, 99-100 n..11, 101 ans..17, 102-103 ans..28,
104 ans...100, 105-127 ans...999, 128 b8`

// isoNow as a field's value means the time of the probe, in the host's time zone.
const isoNow = "now"

// isoTimes maps the length of a field to its time layout.
var isoTimes = map[int]string{4: "0102", 6: "150405", 10: "0102150405", 12: "060102150405"}

var isoFormat = regexp.MustCompile(`^(n|a|an|ans|b)(\.{2,3})?([1-9][0-9]{0,2})$`)

// field returns a data element for a format such as n6, an..25 or ans...999. Values are written as
// configured, without padding.
func (o *iso8583Options) field(format string) (field.Field, error) {
	m := isoFormat.FindStringSubmatch(format)
	if len(m) == 0 || (m[2] == ".." && len(m[3]) > 2) {
		return nil, fmt.Errorf("%q is not a format such as n6, an..25, ans...999 or b8", format)
	}
	length, _ := strconv.Atoi(m[3]) // the pattern admits only digits
	set := prefix.ASCII
	digits := encoding.Encoder(encoding.ASCII)
	if o.Encoding == "bcd" {
		set = prefix.BCD
		digits = encoding.BCD
		if o.BCDAlign == "left" && m[2] != "" {
			digits = leftAlignedBCD{encoding.LBCD}
		}
	}
	s := &field.Spec{Length: length, Description: format, Enc: encoding.ASCII}
	s.Pref = map[string]prefix.Prefixer{"": set.Fixed, "..": set.LL, "...": set.LLL}[m[2]]
	switch m[1] {
	case "b":
		s.Enc = encoding.Binary
		return field.NewBinary(s), nil
	case "n":
		s.Enc = digits
	case "ans":
		s.Enc = encoding.Binary // allows national characters
	}
	return field.NewString(s), nil
}

// leftAlignedBCD gives the library's decoder only the bytes of one field. Otherwise it reads into the
// following fields, and fails on those that are not BCD.
type leftAlignedBCD struct{ encoding.Encoder }

func (e leftAlignedBCD) Decode(src []byte, length int) (value []byte, read int, err error) {
	return e.Encoder.Decode(src[:min(len(src), max(length+1, 0)/2)], length)
}

// spec describes the messages to the library.
func (o *iso8583Options) spec() *iso8583.MessageSpec {
	bitmap := &field.Spec{Description: "bitmap", Enc: encoding.Binary, Pref: prefix.Binary.Fixed}
	if o.Bitmap == "hex" || (o.Bitmap == "" && o.Encoding != "bcd") {
		bitmap.Enc = encoding.BytesToASCIIHex
		bitmap.Pref = prefix.Hex.Fixed
	}
	fields := map[int]field.Field{1: field.NewBitmap(bitmap)}
	add := func(numbers, format string) {
		first, last, _ := strings.Cut(numbers, "-")
		from, _ := strconv.Atoi(first) // a constant, or validated by Problems
		to, _ := strconv.Atoi(cmp.Or(last, first))
		for ; from <= to; from++ {
			fields[from], _ = o.field(format)
		}
	}
	formats := "0 n4," + isoFormats
	if o.is1993() {
		formats += ", 12 n12, 39 n3"
	}
	for entry := range strings.SplitSeq(formats, ",") {
		numbers, format, _ := strings.Cut(strings.TrimSpace(entry), " ")
		add(numbers, format)
	}
	for number, format := range o.Formats {
		add(number, format)
	}
	return &iso8583.MessageSpec{Name: "rhid", Fields: fields}
}

func isoFieldNumber(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 2 || n > 128 || n == 65 {
		return 0, errors.New("data elements have the numbers 2 to 128, without 65")
	}
	return n, nil
}

func (o *iso8583Options) codeField() int {
	if o.is1993() {
		return isoFunction
	}
	return isoManagement
}

// pack encodes a request with the given STAN and time.
func (o *iso8583Options) pack(spec *iso8583.MessageSpec, stan uint32, now time.Time) ([]byte, error) {
	values := map[string]string{}
	maps.Copy(values, o.Fields)
	if code := cmp.Or(o.Code, "301"); code != "none" {
		if o.is1993() && code == "301" {
			code = "831"
		}
		values[strconv.Itoa(o.codeField())] = code
	}
	sent := now
	if !o.LocalTime {
		sent = now.UTC()
	}
	values[strconv.Itoa(isoTransmission)] = sent.Format(isoTimes[10])
	values[strconv.Itoa(isoSTAN)] = stanText(stan)
	for _, number := range o.Omit {
		delete(values, number)
	}
	m := iso8583.NewMessage(spec)
	m.MTI(cmp.Or(o.MTI, "0800"))
	for _, number := range slices.Sorted(maps.Keys(values)) {
		id, err := isoFieldNumber(number)
		if err != nil {
			return nil, err
		}
		value := []byte(values[number])
		if values[number] == isoNow {
			value = nil
			if f := spec.Fields[id]; f != nil {
				value = []byte(now.Format(isoTimes[f.Spec().Length]))
			}
			if len(value) == 0 {
				return nil, fmt.Errorf("%q has no form for the time", number)
			}
		} else if _, isBinary := spec.Fields[id].(*field.Binary); isBinary {
			if value, err = hex.DecodeString(values[number]); err != nil {
				return nil, fmt.Errorf("%q must be hexadecimal digits: %w", number, err)
			}
		}
		if err := m.BinaryField(id, value); err != nil {
			return nil, err
		}
	}
	return m.Pack()
}

// isoAnswer holds the relevant fields of a message. Missing fields are empty.
type isoAnswer struct {
	mti, stan, code string
}

// unpack parses a message up to the response code, because later fields differ between switches. It
// returns a panic in the library as an error.
func (p *isoProbe) unpack(message []byte) (a isoAnswer, err error) {
	defer func() {
		if r := recover(); r != nil {
			a = isoAnswer{}
			err = fmt.Errorf("the library failed: %v", r)
		}
	}()
	m := iso8583.NewMessage(p.spec)
	if err := m.Unpack(message); err != nil {
		var where *isoerrors.UnpackError
		if !errors.As(err, &where) {
			return isoAnswer{}, err
		}
		if id, convErr := strconv.Atoi(where.FieldID); convErr != nil || id <= isoResponse {
			return isoAnswer{}, where.Err
		}
	}
	if a.mti, err = m.GetMTI(); err != nil {
		return isoAnswer{}, err
	}
	for id, text := range map[int]*string{isoSTAN: &a.stan, isoResponse: &a.code} {
		if !m.Bitmap().IsSet(id) {
			continue
		}
		if *text, err = m.GetString(id); err != nil {
			return isoAnswer{}, err
		}
	}
	return a, nil
}
