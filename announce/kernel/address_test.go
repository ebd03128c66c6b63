package kernel

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/announce"
)

const (
	address4 = "address 10.255.0.10/32 dev lo label lo:rhid proto 151"
	address6 = "address fd00:255::10/128 dev lo proto 151"
	anyIP4   = "route local 10.255.0.10/32 dev lo table 255 proto 151 metric 1024"
	anyIP6   = "route local fd00:255::10/128 dev lo table 255 proto 151 metric 1024"
)

func TestAddressesPutAndRemove(t *testing.T) {
	for _, old := range []bool{false, true} {
		f, w := testWorld()
		f.old = old
		a4 := address4
		a6 := address6
		if old {
			a4 = strings.TrimSuffix(a4, " proto 151")
			a6 = strings.TrimSuffix(a6, " proto 151")
		}
		settle(t, w.address, local4(announce.LocalAddress), local6(announce.LocalAddress))
		wantDump(t, f, a4, a6)
		remove(t, w.address, vip4)
		wantDump(t, f, a6)
		settle(t, w.address, local4(announce.LocalAnyIP), local6(announce.LocalAnyIP))
		wantDump(t, f, anyIP4, anyIP6)
		remove(t, w.address, vip6, vip6, vip4)
		wantDump(t, f)
	}
}

// The reconciler may repeat a Put, because it acts on a stale read.
func TestAddressesPutTwice(t *testing.T) {
	f, w := testWorld()
	for _, mode := range []announce.LocalMode{announce.LocalAddress, announce.LocalAnyIP} {
		for range 3 {
			put(t, w.address, local4(mode), "")
			put(t, w.address, local6(mode), "")
		}
		read(t, w.address)
	}
	wantDump(t, f, anyIP4, anyIP6)
}

// The VIP stays local throughout a change of mode.
func TestAddressesChangeOfMode(t *testing.T) {
	for _, r := range []func(announce.LocalMode) announce.Route{local4, local6} {
		f, w := testWorld()
		settle(t, w.address, r(announce.LocalAddress))
		for _, mode := range []announce.LocalMode{announce.LocalAnyIP, announce.LocalAddress} {
			f.journal = nil
			settle(t, w.address, r(mode))
			if len(f.journal) < 2 || !strings.HasPrefix(f.journal[0], "add ") {
				t.Errorf("changes were %q, want the new form before the old one goes", f.journal)
			}
			if got := dump(f); strings.Contains(got, "\n") {
				t.Errorf("something is left over:\n%s", got)
			}
		}
	}
}

func TestAddressesInterruptedChangeIsSeen(t *testing.T) {
	f, w := testWorld()
	settle(t, w.address, local4(announce.LocalAddress))
	f.rs = append(f.rs, w.conf.Load().anyIP(pfx(vip4)))
	if s := read(t, w.address)[vip4]; w.address.Same(local4(announce.LocalAddress), s) {
		t.Errorf("what is left over goes unnoticed: %+v", s)
	}
	settle(t, w.address, local4(announce.LocalAddress))
	wantDump(t, f, address4)
}

// foreignAddr returns an address as an operator would add it.
func foreignAddr(prefix string, link int) addr {
	a := addr{prefix: pfx(prefix), link: link}
	if a.prefix.Addr().Is4() {
		a.label = map[int]string{loopback: "lo", 2: "eth0"}[link]
	}
	return a
}

// An operator's address on lo is left alone, and rhid adds its own once the operator removes it.
func TestForeignAddressOnLoIsKept(t *testing.T) {
	for vip, own := range map[string]string{vip4: address4, vip6: address6} {
		f, w := testWorld()
		if err := f.addAddr(foreignAddr(vip, loopback), 0); err != nil {
			t.Fatal(err)
		}
		before := dump(f)
		r := announce.Route{Prefix: pfx(vip), Local: announce.LocalAddress}
		wantPlaces(t, w.address, vip, announce.Place{Name: "lo", State: announce.Gone, Why: "another program added the address to lo"})
		settle(t, w.address, r) // the foreign address already makes it local
		wantPlaces(t, w.address, vip, announce.Place{Name: "lo", State: announce.Present,
			Why: "the address on lo belongs to another program and is kept"})
		remove(t, w.address, vip)
		if s := read(t, w.address)[vip]; s.Here {
			t.Errorf("after it is wanted: %+v", s)
		}
		wantDump(t, f, before)
		settle(t, w.address, r)
		if err := f.delAddr(foreignAddr(vip, loopback)); err != nil {
			t.Fatal(err)
		}
		settle(t, w.address, r)
		wantDump(t, f, own)
		remove(t, w.address, vip)
		wantDump(t, f)
	}
}

func TestForeignAddressOnOtherInterface(t *testing.T) {
	f, w := testWorld()
	if err := f.addAddr(foreignAddr(vip4, 2), 0); err != nil {
		t.Fatal(err)
	}
	settle(t, w.address, local4(announce.LocalAddress))
	wantPlaces(t, w.address, vip4,
		announce.Place{Name: "eth0", State: announce.Present, Why: "another program added the address to eth0"},
		announce.Place{Name: "lo", State: announce.Present})
	remove(t, w.address, vip4)
	wantDump(t, f, "address 10.255.0.10/32 dev #2 label eth0")
}

// Existing addresses keep working while lo is down.
func TestAddressesLoDown(t *testing.T) {
	f, w := testWorld()
	settle(t, w.address, local4(announce.LocalAddress))
	f.down["lo"] = true
	wantPlaces(t, w.address, vip4, announce.Place{Name: "lo", State: announce.Present, Why: "lo is down"})
	put(t, w.address, local6(announce.LocalAnyIP),
		"add local fd00:255::10/128 dev lo table 255 proto 151 metric 1024: lo is down: network is down")
}

// After a flush of table local, the address remains but no longer works.
func TestAddressesLocalRouteLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, w := testWorld()
		want := local6(announce.LocalAddress)
		settle(t, w.address, want)
		f.rs = nil
		wantPlaces(t, w.address, vip6, announce.Place{Name: "lo", State: announce.Pending, Why: "the local route of the address is missing"})
		if w.address.Same(want, announce.Seen{Here: true}) {
			t.Error("an address without its route is taken for good")
		}
		put(t, w.address, want, "") // the kernel may still add the route
		if len(f.rs) != 0 {
			t.Errorf("renewed at once: %v", f.rs)
		}
		<-time.After(routeGrace)
		settle(t, w.address, want)
		wantDump(t, f, address6)
	})
}

func TestAddressesOfEarlierSettings(t *testing.T) {
	f, w := testWorld()
	settle(t, w.address, local4(announce.LocalAddress), local6(announce.LocalAddress))
	s := testSettings()
	s.Label = "lo:vip"
	s.Protocol = 152
	w.Configure(s)
	settle(t, w.address, local4(announce.LocalAddress), local6(announce.LocalAddress))
	wantDump(t, f,
		"address 10.255.0.10/32 dev lo label lo:vip proto 152",
		"address fd00:255::10/128 dev lo proto 152")
	s.VIPs = nil
	w.Configure(s)
	put(t, w.address, local4(announce.LocalAddress), "make VIP local: 10.255.0.10/32 is not a configured VIP")
	remove(t, w.address, vip4, vip6)
	wantDump(t, f)
}

// Without IFA_PROTO, an IPv6 address counts as rhid's only if it is a VIP with rhid's flags.
func TestIPv6OwnershipWithoutIFAProto(t *testing.T) {
	f, w := testWorld()
	f.old = true
	mine := addr{prefix: pfx(vip6), link: loopback, flags: vip6Flags | unix.IFA_F_PERMANENT}
	noVIP := mine
	plain := mine
	noVIP.prefix = pfx("fd00:255::99/128")
	plain.prefix = pfx("fd00:255::11/128")
	plain.flags = unix.IFA_F_PERMANENT
	f.as = []addr{mine, noVIP, plain}
	s := testSettings()
	s.VIPs = append(s.VIPs, plain.prefix)
	w.Configure(s)
	var here []string
	for p, s := range read(t, w.address) {
		if s.Here {
			here = append(here, p)
		}
	}
	if diff := cmp.Diff([]string{vip6}, here); diff != "" {
		t.Errorf("taken for rhid's own (-want +got):\n%s", diff)
	}
	remove(t, w.address, "fd00:255::99/128", vip6)
	wantDump(t, f, "address fd00:255::11/128 dev lo", "address fd00:255::99/128 dev lo")
}

func TestAddressErrorsAreReported(t *testing.T) {
	f, w := testWorld()
	settle(t, w.address, local4(announce.LocalAddress))
	f.refuse["del 10.255.0.10/32 dev lo label lo:rhid proto 151"] = unix.EPERM
	err := w.address.Remove(t.Context(), pfx(vip4))
	if want := "delete address 10.255.0.10/32 dev lo label lo:rhid proto 151: operation not permitted"; fmt.Sprint(err) != want {
		t.Errorf("Remove says %v\nwant %s", err, want)
	}
	clear(f.refuse)
	remove(t, w.address, vip4) // retried without a Read in between
	wantDump(t, f)
	f.refuse["list addresses"] = unix.EPERM
	if _, err := w.address.Read(t.Context()); !errors.Is(err, unix.EPERM) {
		t.Errorf("Read says %v, want operation not permitted", err)
	}
	put(t, w.address, announce.Route{Prefix: pfx("10.9.9.9/32"), Local: announce.LocalAddress},
		"make VIP local: 10.9.9.9/32 is not a configured VIP")
}
