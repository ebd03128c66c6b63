package sockets

import (
	"bufio"
	"errors"
	"io"
	"net/netip"
	"strings"
)

// CountIPVS returns the TCP connections of IPVS by virtual address. Its cost does not grow with a large table.
//
// A small table is read entry by entry, which finds exactly the established connections. For a large one the counters of
// the virtual services are used. They also include the handshakes of the last minute that did not complete, so they are
// never too low. They name no address for a service that a firewall mark selects: if such a service has connections,
// CountIPVS returns those of the other services, and ErrCutShort.
func CountIPVS() (map[netip.Addr]int, error) {
	services, err := VirtualServices()
	if err != nil {
		return nil, err
	}
	return countIPVS(services, func() (counts map[netip.Addr]int, err error) {
		err = readProc("ip_vs_conn", func(r io.Reader) (err error) {
			counts, err = countIPVSEntries(r, newBudget(maxIPVSEntries, maxIPVSTime))
			return err
		})
		return counts, err
	})
}

// countIPVS chooses between the counters of the services and countEntries.
func countIPVS(services []VirtualService, countEntries func() (map[netip.Addr]int, error)) (map[netip.Addr]int, error) {
	counts := map[netip.Addr]int{}
	entries := 0
	for _, service := range services {
		entries += service.active + service.inactive
		if !service.UDP && service.active > 0 {
			counts[service.Address] += service.active
		}
	}
	if len(counts) > 0 && entries <= maxIPVSEntries {
		if exact, err := countEntries(); !errors.Is(err, ErrCutShort) {
			return exact, err
		}
	}
	var byMark netip.Addr
	if counts[byMark] > 0 {
		delete(counts, byMark)
		return counts, ErrCutShort
	}
	return counts, nil
}

// countIPVSEntries counts the established TCP connections in the text of /proc/net/ip_vs_conn.
func countIPVSEntries(r io.Reader, left *budget) (map[netip.Addr]int, error) {
	counts := map[netip.Addr]int{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if !left.spend() {
			return counts, ErrCutShort
		}
		f := strings.Fields(lines.Text()) // protocol, then address and port of the client, the service and the real server, then state
		if len(f) > 7 && f[0] == "TCP" && f[7] == "ESTABLISHED" {
			counts[ipvsAddress(f[3])]++
		}
	}
	return counts, lines.Err()
}

// SearchIPVS visits each virtual address of IPVS that has connections, once and without a client's address.
func SearchIPVS(visit Visit) error {
	counts, err := CountIPVS()
	for server := range counts {
		if !visit(server, netip.Addr{}) {
			return nil
		}
	}
	return err
}
