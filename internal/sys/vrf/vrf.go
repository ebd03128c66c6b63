// Package vrf finds Linux's VRF devices, and binds sockets to them.
package vrf

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/rawsock"
)

// Name names a VRF device. The empty name is the default VRF.
type Name string

// Bind makes a socket use the VRF. It must come before bind and connect.
func (n Name) Bind(fd int) error {
	if n == "" {
		return nil
	}
	if err := unix.BindToDevice(fd, string(n)); err != nil {
		return fmt.Errorf("VRF %s: %w", n, err)
	}
	return nil
}

// Control is Bind for a net.Dialer or a net.ListenConfig.
func (n Name) Control(_, _ string, conn syscall.RawConn) error { return rawsock.Control(conn, n.Bind) }

// Device is a VRF as the kernel has it. The zero value is the default VRF.
type Device struct {
	Name  Name
	Index int
	table int
}

// Find looks the VRF up. For the default VRF it makes no system call.
func (n Name) Find() (Device, error) {
	if n == "" {
		return Device{}, nil
	}
	link, err := netlink.LinkByName(string(n))
	if _, ok := errors.AsType[netlink.LinkNotFoundError](err); ok {
		return Device{}, fmt.Errorf("this host has no VRF %s (ip vrf show): create it before rhid starts, or correct vrf", n)
	}
	if err != nil {
		return Device{}, fmt.Errorf("looking up the VRF %s: %w", n, err)
	}
	if link.Type() != "vrf" {
		return Device{}, fmt.Errorf("%s is a %s device, and no VRF (ip vrf show): correct vrf", n, link.Type())
	}
	return deviceOf(link), nil
}

// OfLink returns the VRF that an interface is, or belongs to. One that cannot be read counts as part of the default VRF.
// For many interfaces, Layout is cheaper.
func OfLink(index int) Name {
	link, err := netlink.LinkByIndex(index)
	if err == nil && link.Attrs().MasterIndex != 0 {
		link, err = netlink.LinkByIndex(link.Attrs().MasterIndex)
	}
	if err != nil {
		return ""
	}
	return deviceOf(link).Name
}

// deviceOf returns the default VRF for a link that is no VRF device.
func deviceOf(link netlink.Link) Device {
	if device, ok := link.(*netlink.Vrf); ok {
		return Device{Name: Name(device.Name), Index: device.Index, table: int(device.Table)}
	}
	return Device{}
}

// Loopback returns the index of the device that stands for the host itself.
func (d Device) Loopback() int { return max(d.Index, 1) }

// MainTable returns the table of the routes to other hosts.
func (d Device) MainTable() int {
	if d.Name == "" {
		return unix.RT_TABLE_MAIN
	}
	return d.table
}

// LocalTable returns the table of the host's own addresses.
func (d Device) LocalTable() int {
	if d.Name == "" {
		return unix.RT_TABLE_LOCAL
	}
	return d.table
}

// Lookup returns the options of a route lookup in the VRF, or on the link of a link-local destination.
func (d Device) Lookup(to netip.Addr) *netlink.RouteGetOptions {
	if to.Zone() != "" {
		return &netlink.RouteGetOptions{Oif: to.Zone()}
	}
	return &netlink.RouteGetOptions{OifIndex: d.Index}
}

// OfProcess returns the VRF in which this process's new sockets are created, as set by `ip vrf exec`.
func OfProcess() Name {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	name, _ := unix.GetsockoptString(fd, unix.SOL_SOCKET, unix.SO_BINDTODEVICE) //nolint:errcheck // it is unbound then
	return Name(name)
}
