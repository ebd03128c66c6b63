package programs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/sys/async"
)

// This file decides whether a change of one node has taken servers down. A server can also fail by itself at that moment, and after a
// reload a single lost SYN marks it down. So the change is blamed only if the server stays down, while the other nodes still reach it.

const (
	// firstChecksLimit is how long HAProxy may take to check each server once. A server that is checked more rarely is not judged.
	firstChecksLimit = 15 * time.Second

	// These are the times in which this node checks a server again, and the other nodes begin to notice its failure. They suit both
	// the timers of `rhid init` and HAProxy's defaults.
	failingServerWait = 2500 * time.Millisecond
	silentServerWait  = 4500 * time.Millisecond

	// witnessInterval is the pause between two requests to the other nodes, each of which makes them list their sockets.
	witnessInterval = 400 * time.Millisecond
)

// ServerWatch compares this host's servers with those from before a change.
type ServerWatch struct {
	node, site string
	askCluster func(context.Context) []control.Server

	before        []checks.ProxyServer
	clusterBefore []control.Server
}

// WatchServers records the servers before a change. askCluster returns every node's view of them, or nil if no daemon runs.
func WatchServers(ctx context.Context, node, site string, askCluster func(context.Context) []control.Server) *ServerWatch {
	return &ServerWatch{node: node, site: site, askCluster: askCluster, before: Servers(ctx), clusterBefore: askCluster(ctx)}
}

// ServerVerdict describes the servers that have gone down.
type ServerVerdict struct {
	Harm     []string // those that the change is blamed for
	Warnings []string // the others
	// Excused names the services that have lost a server for another reason. What then happens to them says nothing about the change.
	Excused []string

	isOpen bool // Some server cannot be judged yet.
}

// Judge waits until HAProxy has checked its servers. It returns as soon as the change has certainly done harm.
func (w *ServerWatch) Judge(ctx context.Context) ServerVerdict {
	isUnchecked := func(s checks.ProxyServer) bool { return s.State == checks.ServerUnchecked }
	downSince := map[[2]string]time.Time{}
	downFor := func(s checks.ProxyServer) time.Duration {
		key := [2]string{s.Backend, s.Name}
		if downSince[key].IsZero() {
			downSince[key] = time.Now()
		}
		return time.Since(downSince[key])
	}
	for began := time.Now(); ; {
		now := Servers(ctx)
		pause := pollInterval
		var cluster []control.Server
		if slices.ContainsFunc(now, w.isNewlyDown) {
			cluster = w.askCluster(ctx)
			pause = witnessInterval
		}
		verdict := w.compare(now, cluster, downFor)
		awaitsChecks := slices.ContainsFunc(now, isUnchecked) && time.Since(began) < firstChecksLimit
		if verdict.Harm != nil || !(verdict.isOpen || awaitsChecks) || !async.Sleep(ctx, pause) {
			return verdict
		}
	}
}

func (w *ServerWatch) isNewlyDown(s checks.ProxyServer) bool {
	wasDown := func(old checks.ProxyServer) bool {
		return old.Backend == s.Backend && old.Name == s.Name && old.State == checks.ServerDown
	}
	return s.State == checks.ServerDown && !slices.ContainsFunc(w.before, wasDown)
}

// compare judges the servers that are down now, and were not before. They are no harm in a backend that had no server up.
func (w *ServerWatch) compare(
	now []checks.ProxyServer, cluster []control.Server, downFor func(checks.ProxyServer) time.Duration,
) ServerVerdict {
	var verdict ServerVerdict
	for _, s := range now {
		if !w.isNewlyDown(s) {
			continue
		}
		backendServed := slices.ContainsFunc(w.before, func(old checks.ProxyServer) bool {
			return old.Backend == s.Backend && old.State == checks.ServerUp
		})
		isNewAddress := !slices.ContainsFunc(w.before, func(old checks.ProxyServer) bool { return old.Address == s.Address })
		others := w.askWitnesses(s.Address, cluster)
		wait := failingServerWait
		switch {
		case s.IsRising, others.failing > 0:
			wait = firstChecksLimit
		case s.IsSilent:
			wait = silentServerWait
		case isNewAddress: // It has answered, and no other node knows it.
			wait = 0
		}
		text := fmt.Sprintf("server %s of %s, at %s, is down: %s", s.Name, s.Backend, s.Address, s.Why)
		switch {
		case others.down > 0 && others.up == 0:
			verdict.Warnings = append(verdict.Warnings, text+"; the other nodes have lost it too, so the push goes on")
			verdict.Excused = append(verdict.Excused, others.services...)
		case !backendServed:
			verdict.Warnings = append(verdict.Warnings, text)
		case downFor(s) < wait:
			verdict.isOpen = true
		default:
			verdict.Harm = append(verdict.Harm, text)
		}
	}
	return verdict
}

// witnessReport counts the other nodes that had an address up before the change, by its state there now.
type witnessReport struct {
	up, failing, down int
	services          []string // those that use the address
}

// askWitnesses prefers the nodes of this site, because a fault of the site's network does not show in the others.
func (w *ServerWatch) askWitnesses(address string, cluster []control.Server) witnessReport {
	var inSite, all witnessReport
	for i := range cluster {
		server := &cluster[i]
		if server.Address != address || address == "" {
			continue
		}
		all.services = append(all.services, server.Services...)
		for _, at := range server.Nodes {
			if at.Node == w.node || !w.wasUpAt(at.Node, server) {
				continue
			}
			all.count(&at)
			if at.Site == w.site {
				inSite.count(&at)
			}
		}
	}
	inSite.services = all.services
	if inSite.up+inSite.failing+inSite.down > 0 {
		return inSite
	}
	return all
}

func (r *witnessReport) count(at *control.ServerAt) {
	switch {
	case at.State == checks.ServerDown:
		r.down++
	case at.Failing:
		r.failing++
	default:
		r.up++
	}
}

func (w *ServerWatch) wasUpAt(node string, server *control.Server) bool {
	isUpThere := func(at control.ServerAt) bool { return at.Node == node && at.State == checks.ServerUp }
	return slices.ContainsFunc(w.clusterBefore, func(old control.Server) bool {
		return old.Title() == server.Title() && old.Address == server.Address && slices.ContainsFunc(old.Nodes, isUpThere)
	})
}
