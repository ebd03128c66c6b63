package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

const (
	// privateDir hides the host's own sockets from the daemons. The demo's files are there, and vanish with its last process.
	privateDir = "/run"
	branchName = "branch"
	lanBits    = 24
)

// namespaces is a routed network in the kernel. The stage's own network namespace is the router. It has a bridge for
// each LAN, to which each host's namespace is connected by a veth pair.
type namespaces struct {
	layout *layout
	lans   []site // the sites and the branch
	router netns.NsHandle

	mu    sync.RWMutex
	hosts map[string]netns.NsHandle // by name
}

// newNamespaces builds the network in the new namespaces of this process. It uses every feature of the kernel that the
// script will need, so that a missing one is found while the demo can still go to loopback.
func newNamespaces() (*namespaces, *layout, error) {
	l := newLayout(10, privateDir)
	l.ServicePort = 8080
	l.BGPPort = 179
	l.WebPort = 9152
	l.Password = rand.Text()
	client := node{branchName, netip.AddrFrom4([4]byte{10, 9, 0, 10})}
	branch := site{Name: "wan", Router: netip.AddrFrom4([4]byte{10, 9, 0, 1}), Nodes: []node{client}}
	n := &namespaces{layout: l, lans: append(slices.Clone(l.Sites), branch), hosts: map[string]netns.NsHandle{}}
	for _, step := range []func() error{
		mountPrivateFiles,
		n.buildRouter,
		func() error { return n.plugIn(client) },
		func() error { return n.blockService(branchName) },
		func() error { return n.unblockService(branchName) },
	} {
		if err := step(); err != nil {
			return nil, nil, fmt.Errorf("%w: %w", ErrNoNetwork, err)
		}
	}
	return n, l, nil
}

// isFirstProcess reports whether this process was started in a new PID namespace, as the launcher starts the stage.
func isFirstProcess() bool { return os.Getpid() == 1 && os.Getppid() == 0 } //nolint:forbidigo // the first process always has this id

func mountPrivateFiles() error {
	const flags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("making the mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", flags, ""); err != nil {
		return fmt.Errorf("mounting /proc: %w", err)
	}
	if err := unix.Mount("tmpfs", privateDir, "tmpfs", flags, "mode=0700"); err != nil {
		return fmt.Errorf("mounting %s: %w", privateDir, err)
	}
	return nil
}

func (n *namespaces) buildRouter() (err error) {
	if n.router, err = netns.Get(); err != nil {
		return fmt.Errorf("opening the router's namespace: %w", err)
	}
	err = setSysctls(map[string]string{"ip_forward": "1", "conf/all/send_redirects": "0", "conf/default/send_redirects": "0"})
	if err != nil {
		return err
	}
	if err := setUp("lo"); err != nil {
		return err
	}
	for _, lan := range n.lans {
		bridge := &netlink.Bridge{LinkAttrs: netlink.NewLinkAttrs()}
		bridge.Name = lan.Name
		bridge.HardwareAddr = macOf(lan.Router)
		if err := netlink.LinkAdd(bridge); err != nil {
			return fmt.Errorf("adding the bridge %s: %w", lan.Name, err)
		}
		if err := setUp(lan.Name, lan.Router); err != nil {
			return err
		}
	}
	return nil
}

func (n *namespaces) plugIn(host node) error {
	lan := n.lans[slices.IndexFunc(n.lans, func(s site) bool { return slices.Contains(s.Nodes, host) })]
	bridge, err := netlink.LinkByName(lan.Name)
	if err != nil {
		return fmt.Errorf("finding the bridge %s: %w", lan.Name, err)
	}
	var namespace netns.NsHandle
	create := func() (err error) {
		namespace, err = netns.New()
		return err
	}
	prepare := func() error { // as rhid's package does
		return setSysctls(map[string]string{"conf/all/arp_ignore": "1", "conf/all/arp_announce": "2"})
	}
	if err := n.visit(create, prepare); err != nil {
		return fmt.Errorf("creating the namespace of %s: %w", host.Name, err)
	}
	n.mu.Lock()
	n.hosts[host.Name] = namespace
	n.mu.Unlock()

	attributes := netlink.NewLinkAttrs()
	attributes.Name = host.Name
	attributes.MasterIndex = bridge.Attrs().Index
	attributes.Flags = net.FlagUp
	cable := netlink.NewVeth(attributes)
	cable.PeerName = "eth0"
	cable.PeerHardwareAddr = macOf(host.Address)
	cable.PeerNamespace = netlink.NsFd(namespace)
	if err := netlink.LinkAdd(cable); err != nil {
		return fmt.Errorf("adding the veth pair of %s: %w", host.Name, err)
	}
	return n.onHost(host.Name, func() error {
		if err := errors.Join(setUp("lo"), setUp(cable.PeerName, host.Address)); err != nil {
			return err
		}
		if err := netlink.RouteAdd(&netlink.Route{Gw: lan.Router.AsSlice()}); err != nil {
			return fmt.Errorf("adding the default route of %s: %w", host.Name, err)
		}
		return nil
	})
}

func (n *namespaces) unplug(host node) error {
	cable, err := netlink.LinkByName(host.Name)
	if err == nil {
		err = netlink.LinkDel(cable)
	}
	if err != nil {
		return fmt.Errorf("unplugging %s: %w", host.Name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	namespace := n.hosts[host.Name]
	delete(n.hosts, host.Name)
	return namespace.Close()
}

func (n *namespaces) onHost(name string, f func() error) error {
	return n.visit(func() error {
		n.mu.RLock()
		defer n.mu.RUnlock()
		namespace, ok := n.hosts[name]
		if !ok {
			return fmt.Errorf("%s is switched off", name)
		}
		return netns.Set(namespace)
	}, f)
}

// visit calls f on a thread that enter has moved into another namespace, and then returns the thread to the router's.
func (n *namespaces) visit(enter, f func() error) error {
	runtime.LockOSThread()
	err := enter()
	if err == nil {
		err = f()
	}
	if returnErr := netns.Set(n.router); returnErr != nil { // The thread stays locked, so no other goroutine gets it.
		return errors.Join(err, fmt.Errorf("returning to the router's namespace: %w", returnErr))
	}
	runtime.UnlockOSThread()
	return err
}

func (n *namespaces) forwardTo(nextHop netip.Addr) error {
	route := &netlink.Route{Dst: netlink.NewIPNet(n.layout.VIP.AsSlice()), Protocol: unix.RTPROT_BGP}
	if !nextHop.IsValid() {
		return netlink.RouteDel(route)
	}
	route.Gw = nextHop.AsSlice()
	return netlink.RouteReplace(route)
}

func (n *namespaces) dialService(ctx context.Context) (conn net.Conn, err error) {
	err = n.onHost(branchName, func() error {
		conn, err = dial(ctx, n.layout.VIP, n.layout.ServicePort)
		return err
	})
	return conn, err
}

// setSysctls sets IPv4 options in this thread's namespace. It always turns the reverse path filter off, because a new
// namespace inherits that from the machine, and the demo should behave alike everywhere.
func setSysctls(options map[string]string) error {
	for _, values := range []map[string]string{{"conf/all/rp_filter": "0", "conf/default/rp_filter": "0"}, options} {
		for name, value := range values {
			if err := os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0o600); err != nil {
				return fmt.Errorf("setting a sysctl: %w", err)
			}
		}
	}
	return nil
}

// setUp gives an interface of this thread's namespace its addresses on a LAN, and switches it on.
func setUp(name string, addresses ...netip.Addr) error {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return fmt.Errorf("finding %s: %w", name, err)
	}
	for _, address := range addresses {
		subnet := &net.IPNet{IP: address.AsSlice(), Mask: net.CIDRMask(lanBits, address.BitLen())}
		if err := netlink.AddrAdd(link, &netlink.Addr{IPNet: subnet}); err != nil {
			return fmt.Errorf("adding %s to %s: %w", address, name, err)
		}
	}
	if err := netlink.LinkSetUp(link); err != nil {
		return fmt.Errorf("switching %s on: %w", name, err)
	}
	return nil
}

// macOf derives a MAC address from an IPv4 address, so that a host has the same one after each boot.
func macOf(address netip.Addr) net.HardwareAddr {
	return append(net.HardwareAddr{0x02, 0}, address.AsSlice()...)
}
