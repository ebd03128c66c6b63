package starter

import (
	"fmt"
	"slices"
)

// CheckKind is one of the health checks that `rhid init` can write.
type CheckKind int

// The kinds of health check.
const (
	CheckTCP CheckKind = iota
	CheckHAProxy
	CheckDNS
	CheckUDP
)

// CheckKind returns the health check that suits the service's first port.
func (s Service) CheckKind() CheckKind {
	switch {
	case s.Servers != nil:
		return CheckHAProxy
	case !s.checksUDP:
		return CheckTCP
	case s.UDPPorts[0] == dnsPort:
		return CheckDNS
	}
	return CheckUDP
}

// Check returns the service's health check in YAML.
func (s Service) Check() string {
	switch s.CheckKind() {
	case CheckHAProxy:
		return fmt.Sprintf("{type: haproxy, socket: %s, backend: %s}", HAProxySocket, word(s.Name))
	case CheckDNS:
		// A dns check needs a name that the server knows. Every name server answers or refuses this query, with the
		// same ID, and asks no other server: version.bind, type TXT, class CHAOS.
		const id, query = "7268", "0000 0001 0000 0000 0000 0776657273696f6e 0462696e64 00 0010 0003"
		return fmt.Sprintf("{type: udp, address: \"self:%d\", expect_hex: %q, match: prefix,\n      send_hex: %q}", dnsPort, id, id+" "+query)
	case CheckUDP:
		return fmt.Sprintf(`{type: udp, address: "self:%d", send: "\n", silence: ok}`, s.UDPPorts[0])
	case CheckTCP:
	}
	return fmt.Sprintf(`{type: tcp, address: "self:%d"}`, s.Ports[0])
}

// Note returns the lines that tell the operator what a kind of check proves, and what the servers notice of it.
func (k CheckKind) Note() []string {
	switch k {
	case CheckHAProxy:
		return []string{
			"The check asks HAProxy on its socket, so it reaches no server.",
			"A restart of HAProxy moves the service; a reload does not.",
		}
	case CheckDNS:
		return []string{
			"DNS uses UDP, and also TCP unless you write 53/udp. The check asks for",
			"version.bind over UDP, and passes with any answer, even a refusal.",
			"Better: a dns check of one of your names.",
		}
	case CheckUDP:
		return []string{
			"Each check sends an empty line to the server, and fails only if the port is",
			"closed. If the server answers its clients, set send and expect instead.",
		}
	case CheckTCP:
	}
	return []string{
		"Each check opens a TCP connection, which may reach a server behind a proxy.",
		"MySQL and SSH block a host for that. For HAProxy, use rhid init --haproxy.",
	}
}

// CheckNote returns the note on the check of a service, unless an earlier service has the same kind of check.
func (s *Setup) CheckNote(index int) []string {
	services := s.Services()
	kind := services[index].CheckKind()
	if slices.ContainsFunc(services[:index], func(earlier Service) bool { return earlier.CheckKind() == kind }) {
		return nil
	}
	return kind.Note()
}
