package pathprobe

import "math/bits"

// PortSet is a set of service probes: the echo request, and some of Egress.Ports. Its zero value is empty.
type PortSet struct {
	ports uint64 // one bit for each index of Egress.Ports
	echo  bool
}

// Echo returns the set with the ICMP echo request, which is sent only while path probes go unanswered.
func Echo() PortSet { return PortSet{echo: true} }

// PortAt returns the set with the TCP port that has an index.
func PortAt(index int) PortSet { return PortSet{ports: 1 << index} }

// AllPorts returns the set of the first count TCP ports.
func AllPorts(count int) PortSet { return PortSet{ports: 1<<count - 1} }

// IsEmpty reports whether the set has no service probe.
func (s PortSet) IsEmpty() bool { return s == PortSet{} }

// Equal reports whether two sets have the same service probes.
func (s PortSet) Equal(other PortSet) bool { return s == other }

// With returns the union of two sets.
func (s PortSet) With(other PortSet) PortSet {
	return PortSet{s.ports | other.ports, s.echo || other.echo}
}

// Within returns the intersection of two sets.
func (s PortSet) Within(other PortSet) PortSet {
	return PortSet{s.ports & other.ports, s.echo && other.echo}
}

// Without returns the service probes of s that are not in other.
func (s PortSet) Without(other PortSet) PortSet {
	return PortSet{s.ports &^ other.ports, s.echo && !other.echo}
}

// Overlaps reports whether two sets have a service probe in common.
func (s PortSet) Overlaps(other PortSet) bool { return !s.Within(other).IsEmpty() }

// Covers reports whether s has each service probe of other.
func (s PortSet) Covers(other PortSet) bool { return other.Without(s).IsEmpty() }

// firstIndex returns the lowest index of a TCP port in the set, or 64 if it has none.
func (s PortSet) firstIndex() int { return bits.TrailingZeros64(s.ports) }

// First returns the first TCP port of the set, or 0.
func (s PortSet) First(ports []uint16) uint16 {
	if i := s.firstIndex(); i < len(ports) {
		return ports[i]
	}
	return 0
}

// Numbers returns the TCP ports of the set.
func (s PortSet) Numbers(ports []uint16) (numbers []uint16) {
	for i, port := range ports {
		if s.Overlaps(PortAt(i)) {
			numbers = append(numbers, port)
		}
	}
	return numbers
}
