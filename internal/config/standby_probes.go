package config

// ProbesStandbysOf reports whether standby probes are on, and the service has standbys and VIPs for them.
func (c *Config) ProbesStandbysOf(s *Service) bool {
	return c.Cluster.StandbyProbes && len(s.Order) > 1 && !s.DNSOnly()
}
