package checks

import "time"

// ServerState is what a proxy knows of a server.
type ServerState string

// The states of a server.
const (
	ServerUp          ServerState = "up"
	ServerDown        ServerState = "down"
	ServerDraining    ServerState = "draining" // It keeps its connections, and takes no new ones.
	ServerMaintenance ServerState = "maintenance"
	ServerUnchecked   ServerState = "unchecked" // The proxy has just started, and has no result yet.
)

// ProxyServer is a server behind a proxy.
type ProxyServer struct {
	Backend string      `json:"backend"`
	Name    string      `json:"name"`
	Backup  bool        `json:"backup,omitempty"`
	State   ServerState `json:"state"`
	Why     string      `json:"why,omitempty"` // the proxy's check of it fails

	// Unlisted is how many servers of its backend are beyond the limit of a list. Only the first server of a backend has it.
	Unlisted int `json:"-"`

	// DownSince is when a health check first saw it down. It outlasts a reload of the proxy, and is otherwise zero.
	DownSince time.Time `json:"-"`

	// A health check's result lacks the rest.
	IsFailing bool `json:"-"` // It is still up, but its latest check has failed.
	IsRising  bool `json:"-"` // It is still down, but its latest check has passed.
	IsSilent  bool `json:"-"` // Its latest check has got no answer to a new connection.

	Address  string `json:"address,omitempty"`
	Sessions int    `json:"sessions,omitempty"` // in the proxy's newest process
}

// ProxyServers is the servers that a health check of a proxy judges. It is never changed.
type ProxyServers struct {
	List []ProxyServer
	// LacksActive means that no active server takes clients, and that the fault does not seem to be on this host's side.
	LacksActive bool

	// Warning says that the proxy has lately given up clients, or is empty. A client can cause that, so it changes no state.
	Warning      string
	WarningSince time.Time
}

// ProxyServers returns the servers in the latest result of each check that has some, by the check's ID.
func (r *Runner) ProxyServers() (all map[string]*ProxyServers) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, e := range r.entries {
		if servers := e.stats.Last.Servers; servers != nil {
			if all == nil {
				all = map[string]*ProxyServers{}
			}
			all[id] = servers
		}
	}
	return all
}
