package standbyprobe

import (
	"encoding/json"
	"fmt"
	"net/netip"

	"rhid/cluster"
	"rhid/internal/observe/pathprobe"
)

// maxBatch is the most probes in one request. With the longest IPv6 VIPs they still fit into cluster.MaxArgument.
const maxBatch = 48

// request asks a peer to send probes to the node that asks. Its JSON form is part of the protocol between releases.
type request struct {
	Address    netip.Addr            `json:"address"` // of the asking node on its uplink
	MAC        []byte                `json:"mac"`
	FirstToken uint16                `json:"first_token"` // each further probe has the next token
	Ports      []cluster.ServicePort `json:"ports"`
}

// reply says that the peer has sent the probes, unless it is not on that link.
type reply struct {
	OnLink bool `json:"on_link"`
}

func (r *request) probe(i int) pathprobe.StandbyProbe {
	port := r.Ports[i]
	return pathprobe.StandbyProbe{VIP: port.VIP, Port: port.Port, UDP: port.UDP, Token: r.FirstToken + uint16(i)}
}

// Answer handles a peer's request. It sends probes only for the ports in this node's own configuration.
func (p *Prober) Answer(argument string) ([]byte, error) {
	const macSize, multicastBit = 6, 1
	var r request
	if err := json.Unmarshal([]byte(argument), &r); err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	if len(r.Ports) > maxBatch || !r.Address.IsGlobalUnicast() || len(r.MAC) != macSize || r.MAC[0]&multicastBit != 0 {
		return nil, fmt.Errorf("a request for standby probes needs a unicast IP and MAC address, and at most %d ports", maxBatch)
	}
	isConfigured := p.settings.Load().IsConfigured
	var probes []pathprobe.StandbyProbe
	for i, port := range r.Ports {
		if isConfigured(port) && port.VIP.Addr().Is4() == r.Address.Is4() {
			probes = append(probes, r.probe(i))
		}
	}
	onLink, err := p.opts.Send(r.Address, r.MAC, probes)
	if err != nil {
		return nil, err
	}
	return json.Marshal(reply{OnLink: onLink})
}
