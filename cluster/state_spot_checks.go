package cluster

// SpotCheck is what an announcing node has seen of the clients of a port that no service probe tests. It serves
// the reports, and tells a peer whether a port works at the sender.
//
// The verdict ClientsUnknown means that older connections work, and that nothing shows whether a new one would.
// ClientsCutOff means that the probes have stopped arriving at the port, and that no client's packet arrives either.
// Only a failure has counts, and they are those of the moment at which it was found.
type SpotCheck struct {
	ClientEvidence

	// Symptom says how the clients fail, if the verdict is ClientsFailing. With ClientsOverloaded it may be SymptomFull.
	// With any other verdict or none, it is SymptomNoListener if the port's probes are lost and no socket listens there.
	Symptom ClientSymptom `json:"symptom,omitempty"`
	// OneWay means that the port is a UDP port from which no health check expects an answer.
	OneWay bool `json:"one_way,omitempty"`
}

// ClientSymptom is the way in which clients fail at a node.
type ClientSymptom string

// The symptoms.
const (
	SymptomDropped     ClientSymptom = "host-firewall" // the host drops or rejects the packets, although something listens
	SymptomNoListener  ClientSymptom = "no-listener"   // no socket listens on the port
	SymptomNoReturn    ClientSymptom = "no-return"     // the host answers, and the clients do not get the answers
	SymptomUnanswered  ClientSymptom = "unanswered"    // UDP datagrams reach no socket, or get no answer
	SymptomWrongSource ClientSymptom = "wrong-source"  // a UDP server answers from another address than the VIP
	SymptomFull        ClientSymptom = "full"          // a health check finds that the server works, and has no room
)

// IsFailure reports that clients fail at the sender, or do not get there.
func (c SpotCheck) IsFailure() bool { return c.IsOutage() || c.Verdict == ClientsCutOff }
