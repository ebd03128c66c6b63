package config

// LacksPorts reports whether the service has a VIP, and lists neither a TCP nor a UDP port of it.
func (s *Service) LacksPorts() bool { return !s.DNSOnly() && len(s.Ports)+len(s.UDPPorts) == 0 }

// ServicesWithoutPorts returns the names of the services for which [Service.LacksPorts] is true.
func (c *Config) ServicesWithoutPorts() (names []string) {
	for i := range c.Services {
		if s := &c.Services[i]; s.LacksPorts() {
			names = append(names, s.Name)
		}
	}
	return names
}
