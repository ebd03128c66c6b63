package report

import (
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/services"
)

const (
	// serverDownAfter is longer than a live migration of a server, or its restart.
	serverDownAfter = 20 * time.Second
	// peersAgreeWithin is how much later the peers may raise the same alarm, including the time in which this node learns of it.
	peersAgreeWithin = 10 * time.Second
)

// ServiceServer is a server of a service, as this node's proxy has it.
type ServiceServer struct {
	checks.ProxyServer

	Service     string
	LacksActive bool // see checks.ProxyServers
}

// ProxyServers returns the servers of the health checks' latest results. One that several services share is listed for each.
func (s *Snapshot) ProxyServers() (all []ServiceServer) {
	for i := 0; i < len(s.Services) && len(s.Servers) > 0; i++ {
		service := s.Services[i].Model
		for _, id := range service.Members {
			if servers := s.Servers[id]; servers != nil {
				for _, server := range servers.List {
					all = append(all, ServiceServer{ProxyServer: server, Service: service.Name, LacksActive: servers.LacksActive})
				}
			}
		}
	}
	return all
}

// serverAlarms returns an alarm for each server that stays down. It does not wait if no active server is left, because the alarms that
// follow from that need their cause.
func (s *Snapshot) serverAlarms() (alarms []control.Alarm) {
	isRaised := map[string]bool{}
	for _, server := range s.ProxyServers() {
		downFor := s.Now.Sub(server.DownSince)
		if server.DownSince.IsZero() || (downFor < serverDownAfter && !server.LacksActive) {
			continue
		}
		a := control.Alarm{
			Code: control.AlarmServerDown, What: server.Backend + "/" + server.Name, Service: server.Service, Since: server.DownSince,
			Detail: "HAProxy finds it down",
		}
		if server.Why != "" {
			a.Detail += ": " + server.Why
		}
		if downFor >= serverDownAfter+peersAgreeWithin && s.onlyThisNodeLacks(&a) {
			a.Cause = alarm.CauseOneNode
			a.Detail += "; the other nodes of its site reach it"
		}
		if !isRaised[a.What] {
			isRaised[a.What] = true
			alarms = append(alarms, a)
		}
	}
	return alarms
}

// onlyThisNodeLacks reports that no peer has the same alarm about a server, although a peer in this site would raise it.
func (s *Snapshot) onlyThisNodeLacks(a *control.Alarm) bool {
	isSame := func(other control.Alarm) bool { return other.Code == a.Code && other.What == a.What }
	if s.View == nil || len(s.PeerAlarms) >= maxAlarms || slices.ContainsFunc(s.PeerAlarms, isSame) {
		return false
	}
	for n := range s.liveNodes {
		state := n.Service(a.Service)
		isSitePeer := n.Name != s.Model.Self.Name && n.Site == s.Model.Self.Site
		hasRunLongEnough := s.Now.Sub(n.Started) >= serverDownAfter+peersAgreeWithin
		if isSitePeer && hasRunLongEnough && state.Fitness > services.Out && !state.ProxyDown {
			return true
		}
	}
	return false
}
