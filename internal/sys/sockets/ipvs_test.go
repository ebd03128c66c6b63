package sockets

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	ipvsServer6 = "2001:0db8:0000:0000:0000:0000:0000:0001"
	ipvsEntries = `Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData
TCP 0A000003 F001 C0000201 005A 0A010002 005A SYN_RECV         58
TCP 0A000002 9C40 C0000201 005A 0A010002 005A ESTABLISHED     899
TCP fd00:0000:0000:0000:0000:0000:0000:0002 9C40 ` + ipvsServer6 + ` 005A ` + ipvsServer6 + ` 005A ESTABLISHED     899
TCP 0A000004 9C40 C0000201 005A 0A010002 005A ESTABLISHED     899
`
)

func TestCountIPVSEntriesStopsAtItsLimits(t *testing.T) {
	for name, tt := range map[string]struct {
		left *budget
		want string
		err  error
	}{
		"all":              {newBudget(5, time.Hour), "map[192.0.2.1:2 2001:db8::1:1]", nil},
		"too many entries": {newBudget(3, time.Hour), "map[192.0.2.1:1]", ErrCutShort},
		"too slow":         {newBudget(5, 0), "map[]", ErrCutShort},
	} {
		counts, err := countIPVSEntries(strings.NewReader(ipvsEntries), tt.left)
		if got := fmt.Sprint(counts); got != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: %s, %v; want %s, %v", name, got, err, tt.want, tt.err)
		}
	}
}

func TestCountIPVSReadsOnlyASmallTable(t *testing.T) {
	vip := netip.MustParseAddr("192.0.2.1")
	for name, tt := range map[string]struct {
		services []VirtualService
		readErr  error
		reads    bool
		want     string
		err      error
	}{
		"none is active":  {services: []VirtualService{{Address: vip, inactive: 9}}, want: "map[]"},
		"only UDP":        {services: []VirtualService{{Address: vip, UDP: true, active: 9}}, want: "map[]"},
		"small":           {services: []VirtualService{{Address: vip, active: 9}}, reads: true, want: "map[192.0.2.1:7]"},
		"small, by mark":  {services: []VirtualService{{active: 9}}, reads: true, want: "map[192.0.2.1:7]"},
		"small, but slow": {services: []VirtualService{{Address: vip, active: 9}}, readErr: ErrCutShort, reads: true, want: "map[192.0.2.1:9]"},
		"large":           {services: []VirtualService{{Address: vip, active: 9}, {Address: vip, inactive: 1e5}}, want: "map[192.0.2.1:9]"},
		"large, by mark":  {services: []VirtualService{{Address: vip, active: 9}, {active: 1e5}}, want: "map[192.0.2.1:9]", err: ErrCutShort},
	} {
		read := false
		counts, err := countIPVS(tt.services, func() (map[netip.Addr]int, error) {
			read = true
			return map[netip.Addr]int{vip: 7}, tt.readErr
		})
		if got := fmt.Sprint(counts); got != tt.want || !errors.Is(err, tt.err) || read != tt.reads {
			t.Errorf("%s: %s, %v, read: %t; want %s, %v, %t", name, got, err, read, tt.want, tt.err, tt.reads)
		}
	}
}

func TestDumpStopsAtItsLimits(t *testing.T) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	if _, err := unix.Write(pair[0], make([]byte, 5*unix.NLMSG_HDRLEN)); err != nil {
		t.Fatal(err)
	}
	visited := 0
	complete, err := readDump(pair[1], make([]byte, 1024), newBudget(3, time.Hour), func([]byte) bool { visited++; return true })
	if complete || visited != 3 || !errors.Is(err, ErrCutShort) {
		t.Errorf("complete: %t, visited %d, %v; want 3 entries and ErrCutShort", complete, visited, err)
	}
}

func FuzzIPVSTables(f *testing.F) {
	f.Add(ipvsEntries)
	f.Add("TCP  C0000201:005A rr\n  -> 0A010002:005A Masq 1 1 0\n")
	f.Fuzz(func(t *testing.T, text string) {
		services, _ := parseVirtualServices(strings.NewReader(text))
		counts, _ := countIPVSEntries(strings.NewReader(text), newBudget(maxIPVSEntries, time.Hour))
		if lines := strings.Count(text, "\n") + 1; len(services) > lines || len(counts) > lines {
			t.Errorf("%d services and %d addresses in %d lines", len(services), len(counts), lines)
		}
	})
}
