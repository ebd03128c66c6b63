// Package servers lists the servers behind the nodes' HAProxy, for `rhid status servers`. Each node reads its own on request, and the
// node that was asked merges the answers, so gossip carries nothing about servers.
package servers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"rhid/checks"
	"rhid/checks/haproxy"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
)

// socketUser is implemented by the options of the haproxy check.
type socketUser interface{ RuntimeSocket() string }

// Read returns this node's servers, each with one entry in Nodes. known has the servers of the health checks' latest results, by check.
// It also lists whatever the host is connected to at the wanted addresses or subnets.
// It fails unless it has a reading of each HAProxy, because a missing server would seem idle.
func Read(ctx context.Context, m *model.Model, known map[string]*checks.ProxyServers, wanted []string) ([]control.Server, error) {
	fromSockets, err := readSockets(ctx, m)
	if err != nil {
		return nil, err
	}
	if err := checkPagesAreRead(m, known); err != nil {
		return nil, err
	}
	present := slices.Collect(maps.Values(fromSockets))
	connections, err := countConnections(m, present)
	if err != nil {
		return nil, err
	}
	entry := func(s checks.ProxyServer, services ...string) control.Server {
		at := control.ServerAt{Node: m.Self.Name, Site: m.Self.Site, Backup: s.Backup, State: s.State, Why: s.Why, Failing: s.IsFailing}
		// HAProxy's own count applies if it runs in a container, whose sockets the host does not list.
		at.Connections = max(connections.to(s.Address), s.Sessions)
		return control.Server{
			Services: services, Backend: s.Backend, Name: s.Name, Address: s.Address, Nodes: []control.ServerAt{at}, Unlisted: s.Unlisted,
		}
	}
	var all []control.Server
	for _, service := range m.Services {
		for _, s := range OfService(service, known) {
			if fresh, found := fromSockets[[2]string{s.Backend, s.Name}]; found {
				fresh.Unlisted = s.Unlisted
				s = fresh
			} else if s.State == checks.ServerMaintenance && len(fromSockets) > 0 { // a spare slot of a server-template
				continue
			}
			all = append(all, entry(s, service.Name))
		}
	}
	for _, s := range present { // A backend that no health check judges has terminals too.
		all = append(all, entry(s))
	}
	for address, count := range connections.unlisted(wanted) {
		at := control.ServerAt{Node: m.Self.Name, Site: m.Self.Site, State: control.ServerRemoved, Connections: count}
		all = append(all, control.Server{Address: address, Nodes: []control.ServerAt{at}})
	}
	return merge(all), nil
}

// checkPagesAreRead fails if the latest result of a check has not come from the statistics page that it reads.
func checkPagesAreRead(m *model.Model, known map[string]*checks.ProxyServers) error {
	for i := range m.Specs {
		if spec := &m.Specs[i]; spec.Type == "haproxy" && spec.Target != "" && known[spec.ID] == nil {
			return fmt.Errorf("check %s has no reading of HAProxy's statistics page; see rhid checks", spec.ID)
		}
	}
	return nil
}

// OfService returns the servers that the health checks of a service have last seen.
func OfService(service *model.Service, known map[string]*checks.ProxyServers) (all []checks.ProxyServer) {
	for _, id := range service.Members {
		if servers := known[id]; servers != nil {
			all = append(all, servers.List...)
		}
	}
	return all
}

// readSockets asks each HAProxy once, and returns the servers by backend and name.
func readSockets(ctx context.Context, m *model.Model) (map[[2]string]checks.ProxyServer, error) {
	all := map[[2]string]checks.ProxyServer{}
	isRead := map[string]bool{"": true}
	for _, service := range m.Services {
		for _, leaf := range m.Config.Leaves(service.Conf) {
			user, isHAProxy := leaf.Check.Options.(socketUser)
			if !isHAProxy || isRead[user.RuntimeSocket()] {
				continue
			}
			isRead[user.RuntimeSocket()] = true
			servers, err := haproxy.Servers(ctx, user.RuntimeSocket())
			if err != nil {
				return nil, err
			}
			for _, s := range servers {
				all[[2]string{s.Backend, s.Name}] = s
			}
		}
	}
	return all, nil
}

// Merge combines the nodes' answers. nodes names all that should have given one, and failures says why some have not.
func Merge(answers map[string][]control.Server, nodes []string, failures map[string]error) control.Servers {
	var all []control.Server
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		all = append(all, answers[node]...)
	}
	result := control.Servers{Servers: merge(all)}
	for _, node := range nodes {
		if _, hasAnswered := answers[node]; hasAnswered {
			continue
		}
		result.Unanswered = append(result.Unanswered, node)
		if err := failures[node]; err != nil {
			result.Failures = append(result.Failures, control.ServersFailure{Node: node, Why: err.Error()})
		}
	}
	return result
}

// merge makes one entry of those with the same name and address. Two sites may give one name to different servers.
func merge(all []control.Server) []control.Server {
	merged := []control.Server{}
	index := map[[2]string]int{}
	for _, s := range all {
		key := [2]string{s.Title(), s.Address}
		i, isKnown := index[key]
		if !isKnown {
			i = len(merged)
			index[key] = i
			merged = append(merged, control.Server{Backend: s.Backend, Name: s.Name, Address: s.Address})
		}
		into := &merged[i]
		into.Unlisted = max(into.Unlisted, s.Unlisted)
		into.Services = slices.Compact(slices.Sorted(slices.Values(slices.Concat(into.Services, s.Services))))
		for _, at := range s.Nodes {
			if !slices.ContainsFunc(into.Nodes, func(other control.ServerAt) bool { return other.Node == at.Node }) {
				into.Nodes = append(into.Nodes, at)
				into.Connections += at.Connections
			}
		}
	}
	slices.SortStableFunc(merged, func(a, b control.Server) int {
		if hasService := len(a.Services) > 0; hasService != (len(b.Services) > 0) {
			return cmp.Compare(len(b.Services), len(a.Services))
		}
		return cmp.Or(slices.Compare(a.Services, b.Services), cmp.Compare(a.Title(), b.Title()), cmp.Compare(a.Address, b.Address))
	})
	return merged
}
