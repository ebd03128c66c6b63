package control

import (
	"net/netip"
	"slices"

	"rhid/checks"
)

// ServerRemoved is the state of an address that HAProxy's file no longer has, but to which an old worker still has connections.
const ServerRemoved checks.ServerState = "removed"

// Servers is the response of `rhid status servers`.
type Servers struct {
	Servers []Server `json:"servers"`
	// Unanswered names the nodes that have not listed their servers. Their states and connections are missing.
	Unanswered []string `json:"unanswered,omitempty"`
	// Failures has the reasons of those of them that were asked.
	Failures []ServersFailure `json:"failures,omitempty"`
}

// ServersFailure says why a node has not listed its servers.
type ServersFailure struct {
	Node string `json:"node"`
	Why  string `json:"why"`
}

// Server is a server behind the nodes' HAProxy.
type Server struct {
	Services    []string   `json:"services,omitempty"`
	Backend     string     `json:"backend,omitempty"`
	Name        string     `json:"name,omitempty"`
	Address     string     `json:"address,omitempty"`
	Connections int        `json:"connections"` // from all nodes
	Nodes       []ServerAt `json:"nodes"`
	// Unlisted is how many servers of its backend are beyond the limit of 4,096. Only the first server of a backend has it.
	Unlisted int `json:"unlisted,omitempty"`
}

// ServerAt is a server as one node has it.
type ServerAt struct {
	Node        string             `json:"node"`
	Site        string             `json:"site,omitempty"`
	Backup      bool               `json:"backup,omitempty"`
	State       checks.ServerState `json:"state"`
	Why         string             `json:"why,omitempty"`     // HAProxy's check of it fails
	Failing     bool               `json:"failing,omitempty"` // It is still up, but its latest check has failed.
	Connections int                `json:"connections"`       // including those of old workers, and those kept after a move
}

// Title names the server as HAProxy does, or by its address if it has been removed.
func (s *Server) Title() string {
	if s.Name == "" {
		return s.Address
	}
	return s.Backend + "/" + s.Name
}

// IsCalled reports whether a text is the server's name, its title, its address with or without the port, or a subnet that contains it.
func (s *Server) IsCalled(text string) bool {
	return text == s.Title() || (text != "" && text == s.Name) || MatchesAddress(text, s.Address)
}

// MatchesAddress reports whether a text is an address, the same without its port, or a subnet that contains it.
func MatchesAddress(text, address string) bool {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		ip, _ := netip.ParseAddr(address) //nolint:errcheck // the zero value matches nothing
		at = netip.AddrPortFrom(ip, 0)
	}
	if subnet, err := netip.ParsePrefix(text); err == nil {
		return subnet.Contains(at.Addr())
	}
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip == at.Addr()
	}
	withPort, err := netip.ParseAddrPort(text)
	return err == nil && withPort == at
}

// IsAddress reports whether a text is an address, with or without a port, or a subnet.
func IsAddress(text string) bool {
	_, notSubnet := netip.ParsePrefix(text)
	return notSubnet == nil || MatchesAddress(text, text)
}

// ServerView is a state on which some nodes agree.
type ServerView struct {
	State checks.ServerState
	Why   string
	Nodes []string
}

// Views returns the server's states. There is one if the nodes agree.
func (s *Server) Views() (views []ServerView) {
	for _, at := range s.Nodes {
		i := slices.IndexFunc(views, func(v ServerView) bool { return v.State == at.State })
		if i < 0 {
			i = len(views)
			views = append(views, ServerView{State: at.State, Why: at.Why})
		}
		views[i].Nodes = append(views[i].Nodes, at.Node)
	}
	return views
}

// ActiveIn returns where the server is not a backup: the sites, or the nodes if they have none.
// everywhere means that no node has it as a backup.
func (s *Server) ActiveIn() (places []string, everywhere bool) {
	everywhere = true
	for _, at := range s.Nodes {
		place := at.Site
		if place == "" {
			place = at.Node
		}
		if at.Backup {
			everywhere = false
		} else if !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places, everywhere
}
