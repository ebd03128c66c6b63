package clientprobe

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

const (
	minInterval    = 10 * time.Millisecond
	maxConnections = 1000 // limit of held connections, and separately of short connections in progress
)

// Options are the settings of a run; docs/how-to/probe.md describes them.
type Options struct {
	Target       netip.AddrPort
	For          time.Duration // 0 runs until the context ends
	Interval     time.Duration // between the starts of two short connections
	Timeout      time.Duration // to connect and get the first answer
	Held         int
	HeldInterval time.Duration // between requests on a held connection; 0 leaves it idle
	HeldTimeout  time.Duration // without an answer, a held connection is lost
	Send, Expect string
}

// Validate returns the first bad setting, named by its flag.
func (o *Options) Validate() error {
	switch {
	case o.For < 0:
		return fmt.Errorf("--for %v: must not be negative; 0 runs until Ctrl-C", o.For)
	case o.Interval < minInterval:
		return fmt.Errorf("--interval %v: must be at least %v", o.Interval, minInterval)
	case o.Timeout < time.Millisecond:
		return fmt.Errorf("--timeout %v: must be at least 1ms", o.Timeout)
	case o.Timeout/o.Interval > maxConnections:
		return fmt.Errorf("--timeout %v: over %d connections could wait at once; lower it or raise --interval", o.Timeout, maxConnections)
	case o.Held < 0 || o.Held > maxConnections:
		return fmt.Errorf("--held %d: must be between 0 and %d", o.Held, maxConnections)
	case o.HeldTimeout < 2*keepaliveInterval || o.HeldTimeout > 2*time.Minute: // Linux sends at most 127 keepalives
		return fmt.Errorf("--held-timeout %v: must be between 2s and 2m", o.HeldTimeout)
	case o.HeldInterval != 0 && o.HeldInterval < minInterval:
		return fmt.Errorf("--held-interval %v: must be at least %v, or 0 for idle connections", o.HeldInterval, minInterval)
	case o.HeldInterval != 0 && o.Send == "":
		return errors.New("--held-interval needs --send, the request to repeat")
	case len(o.Expect) > maxAnswer:
		return fmt.Errorf("--expect: must be at most %d bytes", maxAnswer)
	}
	return nil
}

// ParseTarget reads VIP:PORT. It refuses host names, so that a DNS failure cannot be mistaken for an outage.
func ParseTarget(text string) (netip.AddrPort, error) {
	target, err := netip.ParseAddrPort(text)
	if err != nil || target.Port() == 0 {
		return target, fmt.Errorf("%q: give an IP address and a port from 1 to 65535, such as 192.0.2.10:443 or [2001:db8::10]:443", text)
	}
	if addr := target.Addr().Unmap(); addr.IsUnspecified() || addr.IsMulticast() {
		return target, fmt.Errorf("%q: a VIP must be a unicast address", text)
	}
	return target, nil
}

// Unescape resolves backslash escapes such as \r, \n and \x00.
func Unescape(text string) (string, error) {
	var out strings.Builder
	for rest := text; ; {
		literal, _, found := strings.Cut(rest, `\`)
		out.WriteString(literal)
		if !found {
			return out.String(), nil
		}
		rest = rest[len(literal):]
		value, multibyte, tail, err := strconv.UnquoteChar(rest, '"')
		switch {
		case err != nil:
			return "", fmt.Errorf(`invalid escape at byte %d; use \r, \n, \t, \xHH or \\`, len(text)-len(rest)+1)
		case multibyte:
			out.WriteRune(value)
		default:
			out.WriteByte(byte(value))
		}
		rest = tail
	}
}
