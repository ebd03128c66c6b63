package host

import "sync"

// FreeMoves is the set of services that would keep their connections if they left this node now. The daemon writes it, and the health
// checks read it. The zero value is empty, and so is nil. It is safe for concurrent use.
type FreeMoves struct {
	mu     sync.Mutex
	isFree map[string]bool
}

// Set adds a service, or removes it.
func (f *FreeMoves) Set(service string, isFree bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isFree == nil {
		f.isFree = map[string]bool{}
	}
	f.isFree[service] = isFree
}

func (f *FreeMoves) hasAll(services []string) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range services {
		if !f.isFree[name] {
			return false
		}
	}
	return true
}
