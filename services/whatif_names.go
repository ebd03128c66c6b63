package services

// NameEffect is the predicted impact of failures on a steered DNS name.
type NameEffect struct {
	Name   string   `json:"name"`
	Before []string `json:"before"` // sites that clients are sent to
	After  []string `json:"after"`
	Moves  bool     `json:"moves"` // the eligible addresses change
	Lost   bool     `json:"lost"`  // clients would be given an address that is down

	Stranded []StrandedFamily `json:"stranded,omitempty"` // the address families that cannot leave a drained or failed site
}

// StrandedFamily is an address family of a name whose answers are all drained or down. They are given regardless.
type StrandedFamily struct {
	Type  string   `json:"type"`  // A or AAAA
	Sites []string `json:"sites"` // those that have an answer of that type
}
