package model

import (
	"slices"

	"rhid/internal/config"
)

// udpCheck is implemented by the options of the check types that can ask over UDP.
type udpCheck interface {
	ExpectsUDPAnswer() bool
}

// AnsweringUDPPorts returns the UDP ports at which a health check of the service expects an answer, in ascending order.
// The same port of the service's VIPs is then taken to answer its clients too.
func (s *Service) AnsweringUDPPorts() (ports []uint16) {
	for _, leaf := range s.model.Config.Leaves(s.Conf) {
		options, usesUDP := leaf.Check.Options.(udpCheck)
		if !usesUDP || !options.ExpectsUDPAnswer() || leaf.Check.Invert {
			continue
		}
		for _, text := range leaf.Targets {
			if target, err := config.ParseTarget(leaf.Check.NeedsTarget(), s.model.OwnTarget(text)); err == nil {
				ports = append(ports, target.Port)
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
