package importer

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// This file finds the addresses at which HAProxy listens.

// maxListeners limits the ports of all bind lines together.
const maxListeners = 1 << 16

// haproxyListener is one address and port of a bind line.
type haproxyListener struct {
	bind     *directive
	frontend *haproxySection
	haproxyAddress
}

// haproxyAddress is the address in a bind or server line.
type haproxyAddress struct {
	ip       netip.Addr // unspecified for a wildcard; invalid for a socket
	port     int
	lastPort int    // of a range
	socket   string // the path or name of a UNIX socket
}

// parseHAProxyAddress reports false for an address that is not TCP or a UNIX socket, or has a host name.
func parseHAProxyAddress(text string) (a haproxyAddress, ok bool) {
	family, rest, hasFamily := strings.Cut(strings.TrimPrefix(text, "stream+"), "@")
	if !hasFamily {
		family = ""
		rest = text
	}
	if strings.HasPrefix(rest, "/") || isOneOf(family, "unix uxst abns abnsz") {
		return haproxyAddress{socket: rest}, rest != ""
	}
	colon := strings.LastIndexByte(rest, ':')
	if colon < 0 || (hasFamily && !isOneOf(family, "ip ipv4 ipv6 tcp tcp4 tcp6 mptcp mptcp4 mptcp6")) {
		return a, false
	}
	switch host := strings.Trim(rest[:colon], "[]"); {
	case (host == "" || host == "*") && strings.HasSuffix(family, "6"):
		a.ip = netip.IPv6Unspecified()
	case host == "" || host == "*":
		a.ip = netip.IPv4Unspecified()
	case host == "localhost":
		a.ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	default:
		a.ip, _ = netip.ParseAddr(host)
		a.ip = a.ip.Unmap()
	}
	first, last, isRange := strings.Cut(rest[colon+1:], "-")
	if !isRange {
		last = first
	}
	a.port, _ = strconv.Atoi(first)
	a.lastPort, _ = strconv.Atoi(last)
	return a, a.ip.IsValid() && a.port > 0 && a.port <= a.lastPort && a.lastPort < 1<<16
}

func (f *haproxyFile) findListeners() {
	for _, frontend := range f.frontends {
		if frontend.isDisabled() {
			f.leaveOut(frontend, "is disabled")
			continue
		}
		for _, bind := range frontend.all("bind") {
			for text := range strings.SplitSeq(bind.arg(1), ",") {
				f.addListeners(frontend, bind, text)
			}
		}
	}
}

func (f *haproxyFile) addListeners(frontend *haproxySection, bind *directive, text string) {
	address, ok := parseHAProxyAddress(text)
	switch {
	case ok && len(f.listeners)+address.lastPort-address.port >= maxListeners:
		bind.failf("HAProxy listens at more than %d ports", maxListeners)
	case ok:
		for ; address.port <= address.lastPort; address.port++ {
			f.listeners = append(f.listeners, haproxyListener{bind: bind, frontend: frontend, haproxyAddress: address})
		}
	case frontend.isOnlyForOperators():
	case hasUnsetVariable(text):
		reportUnsetVariable(bind, text)
	case strings.HasPrefix(text, "quic"):
		f.actionf(bind, "QUIC is left out; to have its clients counted, add the port to the service's udp_ports")
	default:
		bind.todof("%.60q is not an IP address with a port, so the import cannot tell whether it is a VIP; "+
			"write the address in a copy of the file, and import again", text)
	}
}

// accepts reports whether the listener takes connections to an address.
func (l *haproxyListener) accepts(ip netip.Addr) bool {
	switch {
	case !l.ip.IsUnspecified():
		return l.ip == ip
	case l.ip.Is4():
		return ip.Is4()
	default: // Linux gives an IPv6 wildcard the IPv4 clients too.
		return ip.Is6() || !l.hasOption("v6only") || l.hasOption("v4v6")
	}
}

func (l *haproxyListener) hasOption(option string) bool {
	return slices.Contains(l.bind.words[2:], option)
}

// isOnTheWay reports whether a listener takes the clients that arrive on some devices. Otherwise it tells the operator.
func (f *haproxyFile) isOnTheWay(l *haproxyListener, devices []string) bool {
	for i := 2; i+1 < len(l.bind.words); i++ {
		option, name := l.bind.words[i], l.bind.words[i+1]
		if option == "namespace" || (option == "interface" && !slices.Contains(devices, name)) {
			f.actionf(l.bind, "is left out, because it listens only on the %s %.60s; if the VIP's clients arrive there, "+
				"add its port to the service", option, name)
			return false
		}
	}
	return true
}

// listenersAt returns the listener of each port of an address, in the order of the ports. As in the kernel, a listener
// for that address takes the clients from a wildcard.
func (f *haproxyFile) listenersAt(ip netip.Addr, devices []string) []haproxyListener {
	var found []haproxyListener
	isExact := map[int]bool{} // by port
	for _, l := range f.listeners {
		if l.accepts(ip) && f.isOnTheWay(&l, devices) {
			found = append(found, l)
			isExact[l.port] = isExact[l.port] || l.ip == ip
		}
	}
	found = slices.DeleteFunc(found, func(l haproxyListener) bool { return isExact[l.port] && l.ip != ip })
	slices.SortStableFunc(found, func(a, b haproxyListener) int { return a.port - b.port })
	return found
}

// localListener returns the listener of this HAProxy that a server line leads back to, or nil.
func (f *haproxyFile) localListener(server *directive) *haproxyListener {
	target, ok := parseHAProxyAddress(server.arg(2))
	if !ok || (target.socket == "" && !target.ip.IsLoopback()) {
		return nil
	}
	for i := range f.listeners {
		l := &f.listeners[i]
		// In a chroot, the server's path lacks the start of the listener's.
		isInChroot := strings.HasSuffix(l.socket, "/"+strings.TrimPrefix(target.socket, "/"))
		isSameSocket := target.socket != "" && (l.socket == target.socket || isInChroot)
		if isSameSocket || (target.socket == "" && l.port == target.port && l.accepts(target.ip)) {
			return l
		}
	}
	return nil
}
