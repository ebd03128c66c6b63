package haproxy

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

// This file lists the servers behind a HAProxy.

// statusDownByAgent is the status of a server whose agent has answered "down", "fail" or "stopped".
const statusDownByAgent = "DOWN (agent)"

// Servers returns the servers of all backends of the HAProxy that has this runtime socket.
func Servers(ctx context.Context, socket string) ([]checks.ProxyServer, error) {
	r, err := (&accessOptions{Socket: socket}).reader(checks.Target{Limit: 2 * time.Second})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.target.Limit)
	defer cancel()
	s := r.askSocket(ctx, "show stat")
	defer s.close()
	if s.failed != nil {
		return nil, errors.New(s.failed.Detail)
	}
	stats, err := readProxies(s.in, func(string) bool { return true })
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, fmt.Errorf("HAProxy does not answer at %s", socket)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", socket, err)
	}
	addresses, drained := r.readStates(ctx)
	if addresses == nil {
		return nil, fmt.Errorf("HAProxy has not listed its servers' addresses at %s", socket)
	}
	var all []checks.ProxyServer
	for _, backend := range slices.Sorted(maps.Keys(stats)) {
		b := &stats[backend].backend
		for i := range b.servers {
			row := &b.servers[i]
			key := [2]string{backend, row.name}
			row.drained = row.isDown() && drained[key]
			server := row.asServer(backend)
			server.Address = addresses[key]
			server.IsFailing = row.failing
			server.IsRising = strings.HasPrefix(row.status, "DOWN ") && strings.Contains(row.status, "/")
			server.IsSilent = row.silent
			server.Sessions = int(row.sessions) //nolint:gosec // the parser limits it to 63 bits
			// Only a health check knows whether a server without an address from DNS is down, or a spare slot.
			if row.status != statusNoAddress && (!row.spare || server.Address != "") {
				all = append(all, server)
			}
		}
	}
	return all, nil
}

// readStates returns what the statistics lack at the level "user", by each server's backend and name. Without an answer, both are nil.
func (r *statsReader) readStates(ctx context.Context) (addresses map[[2]string]string, drained map[[2]string]bool) {
	s := r.askSocket(ctx, "show servers state")
	defer s.close()
	answer := s.readAll()
	if len(answer) == 0 {
		return nil, nil
	}
	drained = map[[2]string]bool{}
	for get := range serverStates(answer) {
		drained[[2]string{get("be_name"), get("srv_name")}] = newServerDetails(get).isDrained
	}
	return parseAddresses(answer), drained
}

// serverStates yields each server of an answer to "show servers state" (HAProxy management guide, 9.3), as a function that
// returns the value of a column.
func serverStates(answer []byte) iter.Seq[func(column string) string] {
	return func(yield func(func(string) string) bool) {
		var columns []string
		for lines := bufio.NewScanner(bytes.NewReader(answer)); lines.Scan(); {
			fields := strings.Fields(lines.Text())
			if len(fields) > 0 && fields[0] == "#" {
				columns = fields[1:]
			} else if !yield(func(name string) string { return printableValue(columnValue(fields, columns, name)) }) {
				return
			}
		}
	}
}

// parseAddresses reads the addresses from the answer to "show servers state".
func parseAddresses(answer []byte) map[[2]string]string {
	addresses := map[[2]string]string{}
	for get := range serverStates(answer) {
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

func (r *statsRow) asServer(backend string) checks.ProxyServer {
	server := checks.ProxyServer{Backend: backend, Name: r.name, Backup: r.active == 0}
	switch {
	case r.unresolved:
		server.State = checks.ServerDown
		server.Why = "DNS does not resolve its name"
	case strings.HasPrefix(r.status, "MAINT"):
		server.State = checks.ServerMaintenance
	case r.unchecked, r.isDraining() && strings.HasSuffix(r.checkStatus, "INI"):
		server.State = checks.ServerUnchecked
	case r.isDraining(), r.isOutOfUse():
		server.State = checks.ServerDraining
	case r.up():
		server.State = checks.ServerUp
	default:
		server.State = checks.ServerDown
	}
	if r.isDown() {
		server.Why = r.whyDown()
	}
	return server
}

func (r *statsRow) isDown() bool { return strings.HasPrefix(r.status, "DOWN") }

func (r *statsRow) whyDown() string {
	switch {
	case r.status == statusDownByAgent:
		return "its agent reports it down"
	case r.tracked != "":
		return "it tracks " + r.tracked + ", which is down"
	case r.lacksSourcePorts:
		return "this host has no free source port"
	case r.checkCode != "":
		return "the health check gets the status " + r.checkCode
	default:
		return describeCheckStatus(r.checkStatus)
	}
}

// isOutOfUse reports that an operator has given the server the weight 0. It may then be switched off without an alarm.
func (r *statsRow) isOutOfUse() bool { return r.weight == 0 && r.uweight == 0 }

// describeCheckStatus puts the column check_status into words.
func describeCheckStatus(status string) string {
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
	case "L4OK", "L6OK", "L7OK", "L7OKC", "PROCOK":
		return "its last health check has passed, but HAProxy has not yet taken it back"
	case "HANA":
		return "too many of its clients have failed"
	case "SOCKERR":
		return "this host cannot open a socket for the health check"
	case "PROCERR":
		return "the external check fails"
	case "PROCTOUT":
		return "the external check does not end in time"
	case "":
		return "it has no health check, and has been set down"
	default:
		return "HAProxy's check says " + checks.Cut(status, checks.QuoteLimit)
	}
}
