package control

// Group is a named set of services.
type Group struct {
	Name      string   `json:"name"`
	Services  []string `json:"services"`        // member services and parts
	Colocated bool     `json:"colocated"`       // its members are kept in one site
	Site      string   `json:"site,omitempty"`  // elected site, if it is colocated
	Split     string   `json:"split,omitempty"` // why no site can serve all members
}
