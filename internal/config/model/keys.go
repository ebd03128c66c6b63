package model

import "rhid/internal/sys/prose"

// Keys identify a service across a reload, which may rename it: its VIPs or, if it has none, its name.
func (s *Service) Keys() []string {
	if s.Conf.DNSOnly() {
		return []string{"service:" + s.Name}
	}
	return prose.Strings(s.Conf.VIPs)
}
