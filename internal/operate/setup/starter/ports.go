package starter

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const dnsPort = 53

// servicePort is a port as the operator has written it.
type servicePort struct {
	number   uint16
	tcp, udp bool
}

// parseServicePort reads PORT, PORT/tcp or PORT/udp. A bare port is TCP, except that of DNS, which needs both (RFC 7766).
func parseServicePort(text string) (servicePort, error) {
	digits, protocol, hasProtocol := strings.Cut(strings.ToLower(text), "/")
	number, err := parsePort(digits)
	switch {
	case err != nil:
		return servicePort{}, err
	case !hasProtocol:
		return servicePort{number: number, tcp: true, udp: number == dnsPort}, nil
	case protocol != "tcp" && protocol != "udp":
		return servicePort{}, errors.New("has an unknown protocol; write /tcp or /udp after the number")
	}
	return servicePort{number: number, tcp: protocol == "tcp", udp: protocol == "udp"}, nil
}

func (s *Setup) parseServicePorts(words []string) error {
	byService, err := distribute(words, s.serviceOwners(), true, func(ports *[]servicePort) func([]string) error {
		return parseEach(parseServicePort, ports)
	})
	for i, ports := range byService {
		s.services[i].setPorts(ports)
	}
	return err
}

func (s *Service) setPorts(ports []servicePort) {
	s.Ports = nil
	s.UDPPorts = nil
	s.checksUDP = ports[0].udp
	for _, port := range ports {
		if port.tcp && !slices.Contains(s.Ports, port.number) {
			s.Ports = append(s.Ports, port.number)
		}
		if port.udp && !slices.Contains(s.UDPPorts, port.number) {
			s.UDPPorts = append(s.UDPPorts, port.number)
		}
	}
}

// keepQuestion is only a flag, because the nodes of one LAN keep connections by default. It must follow the question about the ports.
func (s *Setup) keepQuestion() *Question {
	return &Question{
		Flag:     "keep-connections",
		Help:     "keep established TCP connections also through moves between sites",
		IsSwitch: true,
		Propose:  func() string { return answerNo },
		Obvious:  func() bool { return true },
		parse: func(words []string) error {
			switch answer := strings.ToLower(strings.Join(words, ",")); answer {
			case "yes", "y", "true":
				s.KeepConnections = true
			case answerNo, "n", "false":
				s.KeepConnections = false
			default:
				return fmt.Errorf("%q is neither yes nor no", answer)
			}
			if s.KeepConnections && s.hasOnlyUDP() {
				return errors.New("keeps TCP connections, and no service has a TCP port; leave it out")
			}
			return nil
		},
	}
}

// hasOnlyUDP is false while the ports are unknown.
func (s *Setup) hasOnlyUDP() bool {
	mayUseTCP := func(service Service) bool { return len(service.Ports) > 0 || len(service.UDPPorts) == 0 }
	return len(s.services) > 0 && !slices.ContainsFunc(s.services, mayUseTCP)
}
