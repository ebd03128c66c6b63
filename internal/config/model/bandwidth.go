package model

import "rhid/internal/config"

const (
	// maxBandwidth is the highest bandwidth, in Mbit/s, that fits into 32 bits as bytes per second. FRR 8.4 wraps larger
	// values.
	maxBandwidth = 34359
	// bandwidthPerPercent keeps every share exact in the community's 32-bit float.
	bandwidthPerPercent = 10
)

// bandwidth returns this node's link bandwidth in Mbit/s, or its share during a traffic shift.
// Only the ratio matters, so if one value is too large, all nodes divide theirs by the same number.
func (s *Service) bandwidth(share int) uint32 {
	if share > 0 {
		return uint32(share) * bandwidthPerPercent //nolint:gosec // at most 100
	}
	own := s.configuredBandwidth(&s.model.Self)
	if own == 0 {
		return 0
	}
	largest := own
	for _, name := range s.Conf.Order {
		if node, ok := s.model.Config.Node(name); ok {
			largest = max(largest, s.configuredBandwidth(node))
		}
	}
	divisor := (largest-1)/maxBandwidth + 1
	return max(1, own/divisor) // 0 would omit the community, and the routers would split evenly
}

func (s *Service) configuredBandwidth(node *config.Node) uint32 {
	if bandwidth, ok := s.Conf.LinkBandwidth[node.Name]; ok {
		return bandwidth
	}
	return node.LinkBandwidth
}
