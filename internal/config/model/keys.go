package model

// Keys identify a service across a reload, which may rename it: its VIPs or, if it has none, its name.
func (s *Service) Keys() []string {
	if s.Conf.DNSOnly() {
		return []string{"service:" + s.Name}
	}
	keys := make([]string, len(s.Conf.VIPs))
	for i, vip := range s.Conf.VIPs {
		keys[i] = vip.String()
	}
	return keys
}
