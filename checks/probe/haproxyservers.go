package probe

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

// This file lists the servers behind a HAProxy.

// HAProxyServers returns the servers of all backends of the HAProxy that has this runtime socket.
func HAProxyServers(ctx context.Context, socket string) ([]checks.ProxyServer, error) {
	r, err := (&haproxyAccess{Socket: socket}).reader(checks.Target{Limit: 2 * time.Second})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.http.Limit)
	defer cancel()
	s := r.askSocket(ctx, "show stat")
	defer s.close()
	stats := readAllStats(s, s.in)
	if s.failed != nil {
		return nil, errors.New(s.failed.Detail)
	}
	snapshot := newHAProxySnapshot(stats, time.Now())
	if snapshot.header == nil {
		return nil, errors.New("HAProxy has sent no statistics at " + socket)
	}
	addresses := r.readAddresses(ctx)
	var all []checks.ProxyServer
	for _, backend := range slices.Sorted(maps.Keys(snapshot.lines)) {
		b, err := readHAProxyStats(io.MultiReader(bytes.NewReader(snapshot.header), bytes.NewReader(snapshot.lines[backend])), backend, "")
		if err != nil {
			return nil, err
		}
		for i := range b.servers {
			row := &b.servers[i]
			server := row.asServer(backend)
			server.Address = addresses[[2]string{backend, row.name}]
			server.Sessions = int(row.sessions) //nolint:gosec // the parser limits it to 63 bits
			// Only a health check knows whether a server without an address from DNS is down, or a spare slot.
			if row.status != haproxyNoAddress && (!row.spare || server.Address != "") {
				all = append(all, server)
			}
		}
	}
	return all, nil
}

// readAddresses returns each server's address by its backend and name. At the level "user", the statistics lack it.
func (r *haproxyReader) readAddresses(ctx context.Context) map[[2]string]string {
	s := r.askSocket(ctx, "show servers state")
	defer s.close()
	return parseHAProxyAddresses(readAllStats(s, s.in))
}

// haproxyServerStates yields each server of an answer to "show servers state" (HAProxy management guide, 9.3), as a function that
// returns the value of a column.
func haproxyServerStates(answer []byte) iter.Seq[func(column string) string] {
	return func(yield func(func(string) string) bool) {
		var columns []string
		for lines := bufio.NewScanner(bytes.NewReader(answer)); lines.Scan(); {
			fields := strings.Fields(lines.Text())
			if len(fields) > 0 && fields[0] == "#" {
				columns = fields[1:]
			} else if !yield(func(name string) string { return haproxyColumn(fields, columns, name) }) {
				return
			}
		}
	}
}

// parseHAProxyAddresses reads the addresses from the answer to "show servers state".
func parseHAProxyAddresses(answer []byte) map[[2]string]string {
	addresses := map[[2]string]string{}
	for get := range haproxyServerStates(answer) {
		address, err := netip.ParseAddr(get("srv_addr"))
		if err != nil || address.IsUnspecified() {
			continue
		}
		text := address.String()
		if port, err := strconv.ParseUint(get("srv_port"), 10, 16); err == nil && port != 0 {
			text = netip.AddrPortFrom(address, uint16(port)).String()
		}
		addresses[[2]string{get("be_name"), get("srv_name")}] = text
	}
	return addresses
}

func (r *haproxyRow) asServer(backend string) checks.ProxyServer {
	server := checks.ProxyServer{Backend: backend, Name: r.name, Backup: r.active == 0}
	switch {
	case r.unresolved:
		server.State = checks.ServerDown
		server.Why = "DNS no longer resolves its name"
	case strings.HasPrefix(r.status, "MAINT"):
		server.State = checks.ServerMaintenance
	case r.unchecked:
		server.State = checks.ServerUnchecked
	case strings.HasPrefix(r.status, "DRAIN"), strings.HasPrefix(r.status, "NOLB"), r.isOutOfUse():
		server.State = checks.ServerDraining
	case r.up():
		server.State = checks.ServerUp
	default:
		server.State = checks.ServerDown
	}
	if strings.HasPrefix(r.status, "DOWN") {
		server.Why = describeHAProxyCheck(r.checkStatus)
		if r.lacksSourcePorts {
			server.Why = "this host has no free source port"
		}
	}
	return server
}

// isOutOfUse reports that an operator has given the server the weight 0. It may then be switched off without an alarm.
func (r *haproxyRow) isOutOfUse() bool { return r.weight == 0 && r.uweight == 0 }

// describeHAProxyCheck puts the column check_status into words.
func describeHAProxyCheck(status string) string {
	switch status = strings.TrimPrefix(status, "* "); status { // The asterisk marks a check that is under way.
	case "L4CON":
		return "the connection fails"
	case "L4TOUT":
		return "no answer to a new connection"
	case "L6TOUT", "L6RSP":
		return "the TLS handshake fails"
	case "L7TOUT":
		return "no answer to the health check"
	case "L7RSP", "L7STS":
		return "a wrong answer to the health check"
	default:
		return "HAProxy's check says " + cmp.Or(checks.OneLine([]byte(status), checks.QuoteLimit), "nothing")
	}
}
