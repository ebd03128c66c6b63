package failover

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file acts on the backends to which this node's proxy cannot connect clients, and asks for the tests of their servers.
//
// Capability: fitness.

// ServerTest asks a health check to test the servers of a backend. See checks.ServerTester.
type ServerTest struct{ Check, Backend string }

// clientsBehindProxy is what this node keeps about the clients that fail behind its proxy.
type clientsBehindProxy struct {
	announcingSince time.Time // zero on a standby
	yieldsFor       string    // the failure for which this node gives way; empty if it does not
	yieldsSince     time.Time

	suspected []string // the backends that requestServerTests found in the last evaluation

	restored  []string  // the backends that had failed the test before a restart, until this daemon has its own result
	healthyAt time.Time // since when the health checks have passed
}

// yieldsForFailingClients returns why this node gives way for a backend without servers, or the zero value.
func (s *service) yieldsForFailingClients() services.Reason {
	behind := &s.behindProxy
	behind.yieldsFor = s.evidence.PortLacksServers(behind.yieldsFor != "")
	if len(behind.restored) > 0 && !s.act.Announcing() {
		behind.yieldsFor = "its servers failed rhid's test before the restart, and are being tested again"
	}
	s.view.TrackSince(&behind.yieldsSince, behind.yieldsFor != "")
	if behind.yieldsFor == "" {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: behind.yieldsFor}
}

// failuresBehindProxy returns what this node gossips about the clients that its proxy cannot serve.
func (s *service) failuresBehindProxy() []cluster.ProxyFailure {
	failures := append(s.indirect.published(), s.health.FailuresBehindProxy(s.behindProxy.announcingSince)...)
	return failures[:min(len(failures), cluster.MaxProxyFailures)]
}

// requestServerTests asks for one test of each backend that has newly failed the test at an announcer, at a site peer, or here before a
// restart. A standby has no clients whose failures could raise the suspicion, and must not take over with the same dead servers.
func (e *Engine) requestServerTests(s *service) {
	behind := &s.behindProxy
	suspected := slices.Clone(e.failedBackends[s.view.Name])
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		for _, f := range state.BehindProxy {
			isRelevant := (state.Announcing && !f.Unused) || (!state.Announcing && !s.view.Node.IsRemote(peer.Name))
			if f.HasFailedTest() && isRelevant && !slices.Contains(suspected, f.Backend) {
				suspected = append(suspected, f.Backend)
			}
		}
	}
	for _, backend := range suspected {
		if slices.Contains(behind.suspected, backend) {
			continue
		}
		for _, check := range s.health.ProxyChecks() {
			e.effects.ServerTests = append(e.effects.ServerTests, ServerTest{Check: check, Backend: backend})
		}
	}
	behind.suspected = suspected
}

// storeFailedBackends stores which backends fail this node's test. After a restart the node gives way until it has tested them again,
// because nothing else would keep the service from failing back to their servers.
func (e *Engine) storeFailedBackends(s *service) {
	behind := &s.behindProxy
	isHealthy := s.health.Counted() > services.HealthDown
	s.view.TrackSince(&behind.healthyAt, isHealthy)
	if !isHealthy || (len(behind.restored) > 0 && s.view.Within(behind.healthyAt, timing.ServerRetest)) {
		return // A health check that is down reports no tests.
	}
	if behind.restored != nil {
		behind.restored = nil
		s.view.Recheck()
	}
	var failed []string
	for _, f := range s.view.Reported(s.view.Node.Self()).BehindProxy {
		if f.HasFailedTest() {
			failed = append(failed, f.Backend)
		}
	}
	if slices.Equal(failed, e.failedBackends[s.view.Name]) {
		return
	}
	e.failedBackends[s.view.Name] = failed
	if failed == nil {
		delete(e.failedBackends, s.view.Name)
	}
	e.effects.FailedBackends = e.failedBackends
}
