package checks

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
	Why     string      `json:"why,omitempty"` // it is down

	// A health check's result lacks these two.
	Address  string `json:"address,omitempty"`
	Sessions int    `json:"sessions,omitempty"` // in the proxy's newest process
}
