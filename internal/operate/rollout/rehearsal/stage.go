package rehearsal

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strconv"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

const loopback = "lo"

// Stage is a network namespace whose interfaces have the names, groups and VRFs of the host's. It is connected to nothing.
type Stage struct {
	links       map[string]*stageLink // by name
	memberships []*net.UDPConn        // of multicast groups
}

// stageLink stands for one of the host's interfaces.
type stageLink struct {
	netlink.Link

	farEnd int // the index of the interface from which packets reach it
	table  int // of its VRF, or 0
}

// OnStage calls a function in a new Stage, which ends with the call. The programs that the function starts run there too, but
// other goroutines do not.
func OnStage(play func(*Stage) error) error {
	hostLinks, err := netlink.LinkList()
	if err != nil {
		return fmt.Errorf("listing the interfaces: %w", err)
	}
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread ends with this goroutine, so no other one can find itself on the stage.
		result <- enterStage(hostLinks, play)
	}()
	return <-result
}

func enterStage(hostLinks []netlink.Link, play func(*Stage) error) error {
	host, err := netns.Get()
	if err != nil {
		return err
	}
	defer host.Close()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("creating a network namespace: %w", err)
	}
	defer netns.Set(host) //nolint:errcheck // This matters only to /proc/self, if the thread is the main one.
	s := &Stage{links: map[string]*stageLink{}}
	if err := s.copyLinks(hostLinks); err != nil {
		return fmt.Errorf("copying the interfaces into a network namespace: %w", err)
	}
	defer func() {
		for _, membership := range s.memberships {
			membership.Close()
		}
	}()
	return play(s)
}

func (s *Stage) copyLinks(hostLinks []netlink.Link) error {
	// A new namespace inherits these settings. They are not the firewall's business, and a kernel without IPv6 lacks some.
	for _, setting := range []string{"ipv4/conf/all/rp_filter", "ipv4/conf/default/rp_filter", "ipv6/conf/default/accept_dad"} {
		if err := os.WriteFile("/proc/sys/net/"+setting, []byte("0"), 0); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	vrfs := map[int]*stageLink{} // by their index on the host
	for _, original := range hostLinks {
		link, err := addLike(original)
		if err != nil {
			return fmt.Errorf("%s: %w", original.Attrs().Name, err)
		}
		s.links[original.Attrs().Name] = link
		if link.table != 0 {
			vrfs[original.Attrs().Index] = link
		}
	}
	for _, original := range hostLinks {
		if vrf := vrfs[original.Attrs().MasterIndex]; vrf != nil {
			link := s.links[original.Attrs().Name]
			link.table = vrf.table
			if err := netlink.LinkSetMaster(link, vrf); err != nil {
				return err
			}
		}
	}
	return nil
}

// addLike creates the interface that stands for one of the host's. It uses no ARP, because nobody would answer.
func addLike(original netlink.Link) (*stageLink, error) {
	attributes := netlink.NewLinkAttrs()
	attributes.Name = original.Attrs().Name
	attributes.Group = original.Attrs().Group
	if vrf, isVRF := original.(*netlink.Vrf); isVRF {
		link := &netlink.Vrf{LinkAttrs: attributes, Table: vrf.Table}
		return &stageLink{Link: link, table: int(vrf.Table)}, errors.Join(netlink.LinkAdd(link), netlink.LinkSetUp(link))
	}
	farName := "rhid-far" + strconv.Itoa(original.Attrs().Index)
	// Every namespace has lo, and the fallback devices of tunnels.
	if link, err := netlink.LinkByName(attributes.Name); err == nil {
		return &stageLink{Link: link}, netlink.LinkSetUp(link)
	}
	if err := netlink.LinkAdd(&netlink.Veth{LinkAttrs: attributes, PeerName: farName}); err != nil {
		return nil, err
	}
	link, err := netlink.LinkByName(attributes.Name)
	if err != nil {
		return nil, err
	}
	far, err := netlink.LinkByName(farName)
	if err != nil {
		return nil, err
	}
	err = errors.Join(netlink.LinkSetARPOff(link), netlink.LinkSetUp(far), netlink.LinkSetUp(link))
	return &stageLink{Link: link, farEnd: far.Attrs().Index}, err
}

func hostPrefix(address netip.Addr) *net.IPNet {
	return &net.IPNet{IP: address.AsSlice(), Mask: net.CIDRMask(address.BitLen(), address.BitLen())}
}

// Prepare gives the stage the addresses and routes of some flows. The VIPs among them are thus local, as on an active node.
func (s *Stage) Prepare(flows []Flow) error {
	for _, f := range flows {
		link := s.links[f.Link]
		if link == nil {
			return fmt.Errorf("the interface %s has vanished", f.Link)
		}
		local, remote := f.ends()
		if err := s.addAddress(link, local); err != nil && !errors.Is(err, unix.EEXIST) {
			return fmt.Errorf("adding the address %s: %w", local, err)
		}
		if f.Link == loopback || remote.IsMulticast() {
			continue
		}
		route := &netlink.Route{LinkIndex: link.Attrs().Index, Dst: hostPrefix(remote), Table: link.table}
		if err := netlink.RouteAppend(route); err != nil && !errors.Is(err, unix.EEXIST) {
			return fmt.Errorf("adding a route to %s: %w", remote, err)
		}
	}
	return nil
}

// addAddress makes an interface receive the packets for an address or a group.
func (s *Stage) addAddress(link *stageLink, address netip.Addr) error {
	if !address.IsMulticast() {
		return netlink.AddrAdd(link, &netlink.Addr{IPNet: hostPrefix(address), Flags: unix.IFA_F_NODAD})
	}
	membership, err := net.ListenMulticastUDP("udp", &net.Interface{Index: link.Attrs().Index}, &net.UDPAddr{IP: address.AsSlice()})
	if err == nil {
		s.memberships = append(s.memberships, membership)
	}
	return err
}
