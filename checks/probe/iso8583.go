package probe

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moov-io/iso8583"
	"github.com/moov-io/iso8583/prefix"

	"rhid/checks"
	"rhid/internal/sys/secret"
)

const (
	isoMaxForeign  = 8 // requests from the target that one probe skips
	isoMaxSTAN     = 999999
	isoTPDULength  = 5       // bytes
	isoHeaderLimit = 64      // bytes of message_header
	isoFrameLimit  = 8 << 10 // bytes of a message with TPDU and header
)

// Numbers of data elements.
const (
	isoTransmission = 7  // date and time
	isoSTAN         = 11 // system trace audit number
	isoFunction     = 24 // function code (1993)
	isoResponse     = 39 // response code
	isoManagement   = 70 // network management information code
)

// iso8583Options describe a network management request (0800) and its response (0810).
type iso8583Options struct {
	// This says how the length before each message is written: as two binary bytes, four ASCII digits, two BCD bytes, or not at all.
	Header string `yaml:"header" default:"binary2" enum:"binary2,ascii4,bcd2,none"`

	// Set this if the length includes the bytes of the length field itself.
	HeaderCounted bool `yaml:"header_counted"`

	// The request has this TPDU (transport header) after the length. Write ten hexadecimal digits, such as `6000010000`.
	TPDU string `yaml:"tpdu"`

	// The request has this text between the TPDU and the message type, such as `ISO001000050`.
	MessageHeader string `yaml:"message_header"`

	// Digits and field lengths are written as characters with `ascii`, and two to a byte with `bcd`.
	Encoding string `yaml:"encoding" default:"ascii" enum:"ascii,bcd"`

	// Bitmaps are written as hexadecimal characters or as raw bytes. By default that follows from `encoding`.
	Bitmap string `yaml:"bitmap" enum:"hex,binary"`

	// The request has this message type indicator, such as `0800` or `1804`.
	MTI string `yaml:"mti" default:"0800"`

	// The request has this network management code in field 70, or in field 24 with `mti: 1804`. 301 is an echo test, 001 is a
	// sign-on, and `none` omits the field.
	Code string `yaml:"code" default:"301"`

	// The transmission time in field 7 is in the host's time zone instead of UTC.
	LocalTime bool `yaml:"local_time"`

	// The request has these further fields, given by their numbers. Write binary fields in hexadecimal, and `now` for the current
	// time.
	Fields map[string]string `yaml:"fields" secret:"card"`

	// State here the fields whose format differs from ISO 8583:1987, as in `{"63": "n..20"}`.
	Formats map[string]string `yaml:"formats"`

	// The response must have one of these codes in field 39. With `mti: 1804`, the default is 800.
	ExpectCode []string `yaml:"expect_code" default:"00"`

	// Use this in place of `message_header` if the header is binary. Write hexadecimal digits, such as `603100000000`.
	MessageHeaderHex string `yaml:"message_header_hex"`

	// A BCD number of variable length is aligned to this side if it has an odd number of digits.
	BCDAlign string `yaml:"bcd_align" default:"right" enum:"right,left"`

	// The check normally adds the fields 7 (time) and 11 (trace number). List here those that the server does not accept.
	Omit []string `yaml:"omit"`
}

func (o *iso8583Options) Problems() checks.Problems {
	var ps checks.Problems
	if o.HeaderCounted && o.Header == "none" {
		ps.Add("header_counted", "has no effect with header: none; leave it out")
	}
	if b, err := unhex(o.TPDU); err != nil || (len(b) != isoTPDULength && len(b) != 0) {
		ps.Add("tpdu", "%q is not ten hexadecimal digits", o.TPDU)
	}
	if len(o.MessageHeader) > isoHeaderLimit {
		ps.Add("message_header", "is longer than %d bytes", isoHeaderLimit)
	}
	if o.MTI != "" && responseType(o.MTI) == "" {
		ps.Add("mti", "%q is not the message type of a request, such as 0800", o.MTI)
	}
	if o.Code != "" && o.Code != "none" && (len(o.Code) != 3 || !digits(o.Code)) {
		ps.Add("code", "%q is neither three digits nor none", o.Code)
	}
	for _, c := range o.ExpectCode {
		if c == "" || len(c) > 3 {
			ps.Add("expect_code", "%q is not a response code of two or three characters", c)
		}
	}
	ps = slices.Concat(ps, o.dialectProblems(), o.fieldProblems())
	if ps == nil && !slices.ContainsFunc(slices.Collect(maps.Values(o.Fields)), secret.IsPlaceholder) {
		if _, err := o.pack(o.spec(), 1, time.Unix(0, 0)); err != nil {
			ps.Add("fields", "cannot be written: %v", err)
		}
	}
	return ps
}

func (o *iso8583Options) dialectProblems() checks.Problems {
	var ps checks.Problems
	switch header, err := unhex(o.MessageHeaderHex); {
	case err != nil:
		ps.Add("message_header_hex", "%q must be pairs of hexadecimal digits", o.MessageHeaderHex)
	case len(header) > isoHeaderLimit:
		ps.Add("message_header_hex", "is longer than %d bytes", isoHeaderLimit)
	case len(header) > 0 && o.MessageHeader != "":
		ps.Add("message_header_hex", "conflicts with message_header; use one of them")
	}
	if o.BCDAlign == "left" && o.Encoding != "bcd" {
		ps.Add("bcd_align", "has no effect without encoding: bcd")
	}
	for _, number := range o.Omit {
		if number != strconv.Itoa(isoTransmission) && number != strconv.Itoa(isoSTAN) {
			ps.Add("omit", "%q must be 7 or 11; code: none leaves out the management code", number)
		} else if _, set := o.Fields[number]; set {
			ps.Add("omit", "%q is also in fields; remove one of them", number)
		}
	}
	return ps
}

func (o *iso8583Options) fieldProblems() checks.Problems {
	var ps checks.Problems
	for _, number := range slices.Sorted(maps.Keys(o.Formats)) {
		if _, err := isoFieldNumber(number); err != nil {
			ps.Add("formats", "%q: %v", number, err)
		} else if _, err := o.field(o.Formats[number]); err != nil {
			ps.Add("formats", "%q: %v", number, err)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(o.Fields)) {
		switch id, err := isoFieldNumber(number); {
		case err != nil:
			ps.Add("fields", "%q: %v", number, err)
		case (id == isoTransmission || id == isoSTAN) && o.Fields[number] != isoNow:
			ps.Add("fields", "%q is generated for each probe; leave it out", number)
		case id == o.codeField() && o.Code != "none":
			ps.Add("fields", "%q is set with code", number)
		}
	}
	return ps
}

func digits(s string) bool { return strings.Trim(s, "0123456789") == "" }

// responseType returns the message type of the response to mti, or "" if mti is not a request. The third
// digit is the function, which is even for a request.
func responseType(mti string) string {
	if len(mti) != 4 || !digits(mti) || (mti[2]-'0')%2 != 0 {
		return ""
	}
	return mti[:2] + string(mti[2]+1) + mti[3:]
}

// is1993 reports whether the messages follow ISO 8583:1993, whose types begin with 1. That edition has
// function codes, and three-digit response codes.
func (o *iso8583Options) is1993() bool { return strings.HasPrefix(o.MTI, "1") }

// isoProbe builds the requests of an iso8583 check and verifies the responses.
type isoProbe struct {
	*iso8583Options
	spec     *iso8583.MessageSpec
	before   []byte // TPDU and header, as they are sent
	response string // expected message type
	want     []string
	stan     uint32 // of the last request
}

func (o *iso8583Options) Prober(t checks.Target) (checks.Prober, error) {
	return newSessionProber(t, "tcp", "ISO 8583 as configured", o.probe().talk), nil
}

func (o *iso8583Options) probe() *isoProbe {
	tpdu, _ := unhex(o.TPDU) // validated by Problems
	binaryHeader, _ := unhex(o.MessageHeaderHex)
	p := &isoProbe{
		iso8583Options: o, spec: o.spec(), response: responseType(cmp.Or(o.MTI, "0800")),
		before: slices.Concat(tpdu, []byte(o.MessageHeader), binaryHeader),
		want:   o.ExpectCode, stan: rand.Uint32N(isoMaxSTAN), // random, so that nodes and restarts use different STANs
	}
	if len(p.want) == 0 || (o.is1993() && slices.Equal(p.want, []string{"00"})) {
		p.want = []string{"00"}
		if o.is1993() {
			p.want = []string{"800"}
		}
	}
	return p
}

// talk sends the request and waits for its response.
func (p *isoProbe) talk(s *session) (good string) {
	p.stan = p.stan%isoMaxSTAN + 1
	request, err := p.request(time.Now())
	if err != nil {
		s.fail(checks.CauseInternal, "the request cannot be made: %v", err)
	}
	s.send(request)
	for foreign := 0; ; foreign++ {
		answer := p.receive(s)
		switch {
		case s.failed != nil:
			if foreign > 0 {
				s.failed.Detail += fmt.Sprintf("; %d other messages came", foreign)
			}
			return ""
		case answer.mti == p.response:
			return p.conclude(s, answer)
		case foreign == isoMaxForeign || responseType(answer.mti) == "": // a request from the target is skipped
			s.fail(checks.CauseAnswer, "answered with message type %s, wanted %s", checks.Quoted(answer.mti), p.response)
			return ""
		}
	}
}

// length returns the encoding and the size in bytes of the length prefix, or nil if there is none.
func (p *isoProbe) length() (form prefix.Prefixer, size int) {
	switch p.Header {
	case "none":
		return nil, 0
	case "ascii4":
		return prefix.ASCII.LLLL, 4
	case "bcd2":
		return prefix.BCD.LLLL, 2
	}
	return prefix.Binary.LL, 2
}

func (p *isoProbe) request(now time.Time) ([]byte, error) {
	message, err := p.pack(p.spec, p.stan, now)
	if err != nil {
		return nil, err
	}
	message = slices.Concat(p.before, message)
	form, size := p.length()
	if form == nil {
		return message, nil
	}
	if !p.HeaderCounted {
		size = 0
	}
	length, err := form.EncodeLength(isoFrameLimit, len(message)+size)
	return append(length, message...), err
}

// receive reads the next message. Without a length prefix, it reads until the data parses as a message.
func (p *isoProbe) receive(s *session) (answer isoAnswer) {
	form, size := p.length()
	if form == nil {
		return p.receiveAll(s)
	}
	message := s.message("answer", size, func(head []byte) int {
		n, _, err := form.DecodeLength(isoFrameLimit, head)
		if p.HeaderCounted {
			n -= size
		}
		if err != nil || n < len(p.before) {
			s.fail(checks.CauseAnswer, "the answer begins with %s: is its length %s?", checks.Quoted(head), cmp.Or(p.Header, "binary2"))
		}
		return n
	})
	if s.failed != nil {
		return answer
	}
	answer, err := p.unpack(message[size+len(p.before):])
	if err != nil {
		s.failed = s.readFailure(err, "answer")
	}
	return answer
}

func (p *isoProbe) receiveAll(s *session) isoAnswer {
	if s.failed != nil {
		return isoAnswer{}
	}
	s.bounded.byteLimit = isoFrameLimit
	var got []byte
	for part := make([]byte, 1<<10); ; {
		n, err := s.in.Read(part)
		got = append(got, part[:n]...)
		answer, unpackErr := p.unpack(got[min(len(p.before), len(got)):])
		switch {
		case unpackErr == nil:
			return answer
		case err != nil && len(got) > 0:
			s.fail(checks.CauseAnswer, "the answer of %d bytes is not %s: %v", len(got), s.protocol, unpackErr)
			return answer
		case err != nil:
			s.failed = s.readFailure(err, "answer")
			return answer
		}
	}
}

func (p *isoProbe) conclude(s *session, a isoAnswer) (good string) {
	sentSTAN := !slices.Contains(p.Omit, strconv.Itoa(isoSTAN))
	switch {
	case sentSTAN && a.stan == "":
		s.fail(checks.CauseAnswer, "the response has no STAN (field 11)")
	case sentSTAN && a.stan != stanText(p.stan):
		s.fail(checks.CauseAnswer, "the response has STAN %s, the request had %s", checks.Quoted(a.stan), stanText(p.stan))
	case a.code == "":
		s.fail(checks.CauseAnswer, "the response has no response code (field 39)")
	case !slices.Contains(p.want, a.code):
		s.fail(checks.CauseAnswer, "response code %s%s, wanted %s", printable(a.code), responseMeaning(a.code), strings.Join(p.want, " or "))
	}
	return fmt.Sprintf("%s with response code %s", p.response, printable(a.code))
}

func stanText(n uint32) string { return fmt.Sprintf("%06d", n) }

// printable returns a value from the target, quoted and shortened if it is long or has special characters.
func printable(s string) string {
	if q := strconv.Quote(s); q != `"`+s+`"` || len(s) > checks.QuoteLimit {
		return checks.Cut(q, checks.QuoteLimit)
	}
	return s
}

// responseMeaning returns the standard meaning of a response code in network management.
func responseMeaning(code string) string {
	switch code {
	case "12", "902":
		return " (invalid transaction)"
	case "30", "904":
		return " (format error)"
	case "58":
		return " (not permitted to the terminal)"
	case "90", "906":
		return " (cutoff in process)"
	case "91", "907":
		return " (issuer or switch inoperative)"
	case "94", "913":
		return " (duplicate transmission)"
	case "96", "909":
		return " (system malfunction)"
	}
	return ""
}
