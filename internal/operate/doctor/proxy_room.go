package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rhid/checks/haproxy"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// This file finds out whether a standby's HAProxy could hold the connections that a move would bring.

// Room is what one node knows about the HAProxy of one service.
type Room struct {
	haproxy.Room

	// Clients counts the service's connections on the node.
	Clients int `json:"clients,omitempty"`
	// SpreadsFlows means that the routers divide the clients between all active nodes.
	SpreadsFlows bool `json:"spreads_flows,omitempty"`
}

// Rooms has the answers of the nodes, by node and service. A node that could not answer has no entry.
type Rooms map[string]map[string]Room

// roomReader is implemented by the options of the haproxy check.
type roomReader interface {
	Room(ctx context.Context) (haproxy.Room, error)
}

// UsesHAProxy reports whether any service has a check that can ask HAProxy for its room.
func UsesHAProxy(cfg *config.Config) bool {
	return slices.ContainsFunc(cfg.Services, func(s config.Service) bool { return roomReaderOf(cfg, &s) != nil })
}

func roomReaderOf(cfg *config.Config, s *config.Service) roomReader {
	for _, leaf := range cfg.Leaves(s) {
		if reader, ok := leaf.Check.Options.(roomReader); ok && !leaf.Check.Invert {
			return reader
		}
	}
	return nil
}

// ReadRooms asks this host's HAProxy about each service. It leaves out those for which HAProxy does not answer, because
// their health checks report that.
//
// connections has the kernel's count for each service. That is preferred to HAProxy's, which lacks the clients in the accept
// queue, and those of the previous process after a reload. The kernel does not count the connections of a container.
func ReadRooms(ctx context.Context, m *model.Model, connections map[string]int) map[string]Room {
	rooms := map[string]Room{}
	for _, s := range m.Services {
		reader := roomReaderOf(m.Config, s.Conf)
		if reader == nil || ctx.Err() != nil {
			continue
		}
		proxy, err := reader.Room(ctx)
		if err != nil {
			continue
		}
		room := Room{Room: proxy, Clients: connections[s.Name], SpreadsFlows: s.SpreadsFlows()}
		if len(connections) == 0 {
			room.Clients = proxy.FrontendConnections
		}
		rooms[s.Name] = room
	}
	return rooms
}

// pool is the connections that one limit applies to: those of a frontend, or those of a whole process if frontend is empty.
type pool struct{ node, socket, frontend string }

// demand is what the moves would ask of a pool.
type demand struct {
	own, limit, incoming int
	services             []string
}

// shortage is a pool that would be full.
type shortage struct {
	node     string
	services []string
	sentence string
}

// AddShortages notes in a forecast where a service would move to a HAProxy that has no room for it.
func (r Rooms) AddShortages(outlook *services.Outlook) {
	for _, found := range r.shortages(outlook.Services) {
		for i := range outlook.Services {
			if effect := &outlook.Services[i]; slices.Contains(found.services, effect.Service) {
				effect.NoRoom = append(effect.NoRoom, found.sentence)
			}
		}
	}
}

// shortages adds up the connections that some simultaneous moves would bring to each pool, and returns the pools that would be full.
func (r Rooms) shortages(effects []services.Effect) (found []shortage) {
	var pools []pool
	demands := map[pool]*demand{}
	add := func(at pool, own, limit int, service string, clients int) {
		if demands[at] == nil {
			pools = append(pools, at)
			demands[at] = &demand{own: own, limit: limit}
		}
		demands[at].incoming += clients
		demands[at].services = append(demands[at].services, service)
	}
	for i := range effects {
		service := effects[i].Service
		receivers, clients := r.movingClients(&effects[i])
		for _, node := range receivers {
			room, known := r[node][service]
			if !known {
				continue
			}
			add(pool{node: node, socket: room.Socket}, room.Connections, room.Limit, service, clients)
			if room.Frontend != "" && room.FrontendLimit != room.Limit { // A frontend without a limit of its own shows the global one.
				add(pool{node, room.Socket, room.Frontend}, room.FrontendConnections, room.FrontendLimit, service, clients)
			}
		}
	}
	for _, at := range pools {
		if d := demands[at]; d.own+d.incoming >= d.limit {
			found = append(found, shortage{node: at.node, services: d.services, sentence: d.describe(at)})
		}
	}
	return found
}

// movingClients returns the nodes that would get the clients of a service's departing nodes, and how many each would get.
func (r Rooms) movingClients(e *services.Effect) (receivers []string, each int) {
	clients := 0
	departs := false
	spreads := false
	for _, node := range e.Before {
		if room, known := r[node][e.Service]; known && !slices.Contains(e.After, node) {
			clients += room.Clients
			departs = true
			spreads = room.SpreadsFlows
		}
	}
	switch {
	case !departs || len(e.After) == 0:
		return nil, 0
	case spreads:
		return e.After, (clients + len(e.After) - 1) / len(e.After)
	default:
		return e.After[:1], clients
	}
}

func (d *demand) describe(at pool) string {
	limit := fmt.Sprintf("its global maxconn and open files allow %d", d.limit)
	if at.frontend != "" {
		limit = fmt.Sprintf("the maxconn of frontend %s is %d", at.frontend, d.limit)
	}
	return fmt.Sprintf("the HAProxy of %s has no room for the %d connections of %s beside its own %d: %s",
		at.node, d.incoming, strings.Join(d.services, " and "), d.own, limit)
}

// Findings reports the standbys that lack room. It is a problem if the failure of one node would fill the HAProxy
// that takes over. It is a warning if a later standby has no room for a service.
func (r Rooms) Findings(in services.Inputs) []control.Finding {
	const correction = "editor /etc/haproxy/haproxy.cfg # raise that limit on every node, and reload HAProxy"
	var out report
	reported := map[[2]string]bool{} // by node and service
	add := func(severity control.FindingSeverity, event string, effects []services.Effect) {
		for _, found := range r.shortages(effects) {
			if severity != control.SeverityProblem && reported[[2]string{found.node, found.services[0]}] {
				continue
			}
			for _, service := range found.services {
				reported[[2]string{found.node, service}] = true
			}
			out.node = found.node
			out.add(severity, "proxy-room", correction, "%s, %s", event, found.sentence)
		}
	}
	nodes := slices.Sorted(maps.Keys(r))
	if len(nodes) < 2 {
		return nil
	}
	var present []services.Effect
	for _, node := range nodes {
		present = services.Predict(in, nil, services.Failure{Kind: string(services.SubjectNode), Name: node}).Services
		add(control.SeverityProblem, "if "+node+" fails", present)
	}
	for i := range present {
		for _, standby := range nodes {
			if e := &present[i]; !slices.Contains(e.Before, standby) {
				add(control.SeverityWarning, "as a later standby", []services.Effect{{Service: e.Service, Before: e.Before, After: []string{standby}}})
			}
		}
	}
	return out.public()
}
