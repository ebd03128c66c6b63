package services

// Preferences count like the priorities of VRRP.
const (
	defaultPreference = 100
	minPreference     = 1
	maxPreference     = 254
)

// preference ranks a node among those that are equally fit. It is 0 for a service without preferences.
func (s Service) preference(node string, penalty int) int {
	if s.Preferences == nil {
		return 0
	}
	base, listed := s.Preferences[node]
	if !listed {
		base = defaultPreference
	}
	return min(max(base-penalty, minPreference), maxPreference)
}
