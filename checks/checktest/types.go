package checktest

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/checks"
)

// TypeOf returns the one of types that has the options o.
func TypeOf(types []checks.Type, o checks.Options) checks.Type {
	for _, typ := range types {
		if reflect.TypeOf(typ.New()) == reflect.TypeOf(o) {
			return typ
		}
	}
	panic(fmt.Sprintf("%T are the options of no type", o))
}

// OptionsOf creates the options of the named type, with the given fields set. It serves tests outside the type's package.
func OptionsOf(types []checks.Type, name string, fields map[string]any) checks.Options {
	i := slices.IndexFunc(types, func(typ checks.Type) bool { return typ.Name == name })
	o := types[i].New()
	for field, value := range fields {
		reflect.ValueOf(o).Elem().FieldByName(field).Set(reflect.ValueOf(value))
	}
	return o
}

// ClosedPort returns a loopback port without a listener. It stays bound until the test ends, so that no
// other process takes it.
func ClosedPort(t *testing.T) netip.AddrPort {
	t.Helper()
	_, at := BoundSocket(t)
	return at
}

// BoundSocket returns a TCP socket that is bound to a loopback port until the test ends, and does not listen.
func BoundSocket(t *testing.T) (fd int, at netip.AddrPort) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	local := [4]byte{127, 0, 0, 1}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: local}); err != nil {
		t.Fatal(err)
	}
	sa, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fd, netip.AddrPortFrom(netip.AddrFrom4(local), uint16(sa.(*unix.SockaddrInet4).Port)) //nolint:errcheck,gosec // It is an IPv4 port.
}

// ResultText formats a result as "ok: detail", "degraded: detail" or "cause: detail".
func ResultText(res checks.Result) string {
	word := string(res.Cause)
	switch {
	case res.OK && res.Degraded:
		word += "degraded"
	case res.OK:
		word += "ok"
	}
	return word + ": " + res.Detail
}

// Matches compares a result with a pattern in which ... matches any text.
func Matches(res checks.Result, want string) bool {
	got := ResultText(res)
	parts := strings.Split(want, "...")
	if !strings.HasPrefix(got, parts[0]) || !strings.HasSuffix(got, parts[len(parts)-1]) {
		return false
	}
	for _, part := range parts {
		_, rest, found := strings.Cut(got, part)
		if !found {
			return false
		}
		got = rest
	}
	return len(parts) > 1 || got == ""
}

// WantOutcome asserts that a result matches a pattern of Matches.
func WantOutcome(t *testing.T, res checks.Result, want string) {
	t.Helper()
	if !Matches(res, want) {
		t.Errorf("%s, want\n%s", ResultText(res), want)
	}
}
