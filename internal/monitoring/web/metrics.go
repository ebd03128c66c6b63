package web

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/logbuffer"
)

// metrics returns the Prometheus handler. It allows one scrape at a time, so that scrapes cannot starve the daemon of CPU.
func (s *server) metrics() http.Handler {
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collector{s.src})
	reg.MustRegister(prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "rhid_log_dropped_lines_total", Help: "Log lines lost because stderr was blocked or closed."},
		func() float64 { return float64(logbuffer.Dropped(s.log)) },
	))
	return promhttp.HandlerFor(reg, promhttp.HandlerOpts{
		MaxRequestsInFlight: 1, DisableCompression: true, ErrorHandling: promhttp.ContinueOnError, ErrorLog: errorLogger{s.log},
	})
}

// errorLogger logs the errors of the Prometheus client library.
type errorLogger struct{ log *slog.Logger }

// Println ignores a scraper that has gone away, which the library reports again for each remaining metric.
func (c errorLogger) Println(v ...any) {
	for _, part := range v {
		if err, ok := part.(error); ok && errors.As(err, new(*net.OpError)) {
			return
		}
	}
	c.log.Warn("metrics are incomplete", "error", fmt.Sprint(v...))
}

// collector derives all metrics from one snapshot per scrape and keeps no counters of its own.
type collector struct{ src Source }

// Describe sends no descriptors, because the set of metrics depends on the snapshot.
func (c collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(ch chan<- prometheus.Metric) {
	defer func() { // a panic in the library's goroutine would crash the daemon
		if v := recover(); v != nil {
			err := fmt.Errorf("collecting metrics: %v", v)
			ch <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), loopTimeout)
	defer cancel()
	snap, err := c.src.Snapshot(ctx)
	if err != nil {
		ch <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
		return
	}
	e := exposition{ch}
	st := report.Status(snap)
	e.gauge("build_info", "Version of rhid and of Go.", "version", "goversion").set(1, snap.Version, runtime.Version())
	if snap.Shadow != nil {
		e.shadow(snap.Shadow)
		return
	}
	e.gauge("ready", "Whether the node has finished starting and enough BGP sessions are established.").
		set(boolValue(notReadyReason(snap) == ""))
	e.histogram("decision_duration_seconds", "Time from an input to a decision.").add(snap.Pace.Decisions)
	e.histogram("withdraw_duration_seconds", "Time from a verdict until no router has a route of the service.").add(snap.Pace.Withdraws)
	e.counter("stalls_total", "Times that the daemon got no CPU time for 2 s or more.").set(float64(snap.Stalls.Total))
	e.clusterInfo(snap)
	e.alarms(st.Alarms)
	e.advice(st.Alarms)
	e.redundancy(snap)
	e.downtime(snap)
	e.states(&st)
	e.services(snap, &st)
	e.connections(snap, &st)
	e.groups(st.Groups)
	e.dns(snap, st.DNS)
	e.paths(st.Services)
	e.checks(snap.Runs)
	e.servers(snap)
	e.neighbours(st.Neighbours)
	if snap.View != nil {
		e.cluster(snap.View)
	}
}

// alarms exports the alarm counts. The alarms of peers and of drills have their own metrics, so that a rule on
// rhid_alarms fires only for a real fault, and only on the node that has the fault.
func (e exposition) alarms(all []control.Alarm) {
	own := e.gauge("alarms", "Alarms that this node raises, by code.", "code")
	peers := e.gauge("peer_alarms", "Alarms that only another node can detect, by code.", "code", "node")
	drills := e.gauge("drill_alarms", "Alarms that a drill alone causes, by code.", "code")
	leading := e.gauge("leading_alarms", "Alarms of this node that no other explains, by code.", "code", "severity")
	ownCounts := map[string]uint64{}
	drillCounts := map[string]uint64{}
	leadingCounts := map[string]uint64{}
	peerCounts := map[[2]string]uint64{}
	for _, a := range all {
		switch {
		case a.Drill:
			drillCounts[a.Code]++
		case a.Node != "":
			peerCounts[[2]string{a.Code, a.Node}]++
		default:
			ownCounts[a.Code]++
			if a.Follows == "" {
				leadingCounts[a.Code]++
			}
		}
	}
	own.setEach(ownCounts)
	drills.setEach(drillCounts)
	for labels, n := range peerCounts {
		peers.set(float64(n), labels[:]...)
	}
	for code, n := range leadingCounts {
		leading.set(float64(n), code, control.Severity(code))
	}
}

// advice exports what to do about each outage, so that the alert rules can pass it on to the person on duty.
func (e exposition) advice(all []control.Alarm) {
	info := e.gauge("outage_advice_info", "The leading critical alarm of a service, with its cause and advice. Always 1.",
		"service", "code", "cause", "advice")
	exported := map[string]bool{}
	for _, a := range all {
		if alarm.IsOutage(a.Code) && a.Follows == "" && !a.Drill && !exported[a.Service] {
			exported[a.Service] = true
			info.set(1, a.Service, a.Code, string(a.Cause), a.Advice)
		}
	}
}

func (e exposition) states(st *control.Status) {
	state := e.gauge("service_state", "State for clients: up, degraded, down or unverified. Always 1.", "service", "state")
	role := e.gauge("service_role", "This node's role: active, standby, handing over, held down, drained or failed. Always 1.",
		"service", "role")
	readiness := e.gauge("service_standby_readiness", "Whether this node, as a standby, is ready, blocked or untested, and why. Always 1.",
		"service", "state", "reason")
	for i := range st.Services {
		for _, r := range st.Services[i].Readiness {
			if r.Node == st.Node {
				readiness.set(1, st.Services[i].Name, string(r.State), r.Reason)
			}
		}
		if s := &st.Services[i]; s.State != "" {
			state.set(1, s.Name, string(s.State))
		}
		if own := st.Services[i].Roles[st.Node]; own != "" {
			role.set(1, st.Services[i].Name, string(own))
		}
	}
}

// downtime exports the account of each service with a VIP for which this node is a candidate. The other nodes do not probe it.
func (e exposition) downtime(snap *report.Snapshot) {
	failed := e.counter("service_failed_seconds_total", "Time in which clients were not served, as this node has seen it.", "service")
	keepsFailing := e.gauge("service_keeps_failing", "Brief outages have added up, and must page. Always 1.", "service")
	for i := range snap.Services {
		if r := &snap.Services[i]; !r.Remote && !r.Model.Conf.DNSOnly() && snap.Shadow == nil {
			failed.set(r.Downtime.Total(snap.Now).Seconds(), r.Model.Name)
			if r.Downtime.Recurs() {
				keepsFailing.set(1, r.Model.Name)
			}
		}
	}
}

func (e exposition) redundancy(snap *report.Snapshot) {
	standbys := e.gauge("service_standbys", "Nodes that can take the service over.", "service")
	expected := e.gauge("service_standbys_expected", "Standbys that the service would have if no node had failed.", "service")
	drilled := e.gauge("service_in_drill", "Whether a drill affects the service while no real fault does.", "service")
	failed := e.gauge("service_cannot_serve", "A node that is up and cannot serve the service. Always 1.", "service", "node", "reason")
	failovers := e.counter("service_failovers_total", "Times that this node has replaced a failed node, except in drills.", "service")
	for i := range snap.Services {
		name := snap.Services[i].Model.Name
		r := &snap.Services[i].Redundancy
		failovers.set(float64(snap.Failovers[name]), name)
		standbys.set(float64(r.Standbys), name)
		expected.set(float64(r.StandbysExpected), name)
		if snap.Services[i].InDrill {
			drilled.set(boolValue(!r.HasRealFault()), name)
		}
		for _, fault := range r.Faults {
			if fault.CannotServe && fault.Confirmed(snap.Now) {
				failed.set(1, name, fault.Node, string(fault.Reason.Code))
			}
		}
	}
}

// services exports the election and the routes of every configured service.
func (e exposition) services(snap *report.Snapshot, st *control.Status) {
	announced := e.gauge("service_announced", "Whether this host announces the service.", "service")
	fitness := e.gauge("service_fitness", "Fitness of this host: 0 unknown, 1 out, 2 stuck, 3 drained, 4 trial, 5 ready.", "service")
	wanted := e.gauge("service_holders_wanted", "Hosts that should announce the service.", "service")
	holders := e.gauge("service_holders", "Hosts whose route of the service is in routers; with 0 no client reaches it.", "service")
	rank := e.gauge("service_holder_rank", "Rank of each host that announces the service; 0 is best.", "service", "node")
	share := e.gauge("service_holder_share_ratio", "Share of new connections during a traffic shift or ramp.", "service", "node")
	places := e.gauge("service_routers", "Routers that should have this host's route of the service.", "service")
	accepted := e.gauge("service_routers_accepted", "Routers that have this host's route of the service.", "service")
	differs := e.gauge("service_differs_timestamp_seconds", "Time when a VIP or route went out of sync; absent if none is.", "service")
	for i := range snap.Services {
		r := &snap.Services[i]
		s := &st.Services[i]
		announced.set(boolValue(r.Act.Announcing()), s.Name)
		if !r.Remote {
			fitness.set(float64(s.Fitness), s.Name)
		}
		wanted.set(float64(r.Plan.Wanted), s.Name)
		out := 0
		for _, h := range s.Holders {
			rank.set(float64(h.Rank), s.Name, h.Node)
			if h.Share > 0 {
				share.set(float64(h.Share)/100, s.Name, h.Node)
			}
			if h.Reached() {
				out++
			}
		}
		holders.set(float64(out), s.Name)
		if r.Act.Announcing() {
			places.set(float64(r.Exported.Of), s.Name)
			accepted.set(float64(r.Exported.Places), s.Name)
		}
		if t := outOfSyncSince(s.VIPs); !t.IsZero() {
			differs.set(float64(t.UnixMilli())/1e3, s.Name)
		}
	}
}

// paths exports the probe results and handovers of the whole cluster.
func (e exposition) paths(all []control.Service) {
	path := e.gauge("vip_path", "Path probe result from a site: reached (at node), unreachable or unverified. Always 1.",
		"service", "vip", "from_site", "state", "node")
	handover := e.gauge("service_handover", "State of a node's unfinished handover or backup route. Always 1.", "service", "node", "state")
	verified := e.gauge("service_verified", "1 if probes from every site have verified the service's route, or the service itself.",
		"service", "level")
	clients := e.gauge("vip_clients", "What a node sees of a port's clients while probes are lost. Always 1.",
		"service", "node", "vip", "protocol", "port", "verdict")
	attempts := e.gauge("vip_client_attempts", "New connections or UDP requests behind that verdict, in at most loss_time.",
		"service", "node", "vip", "protocol", "port", "result")
	for i := range all {
		s := &all[i]
		if len(s.Paths) > 0 {
			verified.set(boolValue(s.Verified != control.Unverified), s.Name, string(control.RouteVerified))
			verified.set(boolValue(s.Verified == control.ServiceVerified), s.Name, string(control.ServiceVerified))
		}
		for _, p := range s.Paths {
			for _, node := range p.Nodes {
				path.set(1, s.Name, p.VIP.String(), p.Site, string(control.PathReached), node)
			}
			if p.State != control.PathReached {
				path.set(1, s.Name, p.VIP.String(), p.Site, string(p.State), "")
			}
		}
		for _, c := range s.Clients {
			port := strconv.Itoa(c.Port)
			protocol := "tcp"
			if c.UDP {
				protocol = "udp"
			}
			clients.set(1, s.Name, c.Node, c.VIP.String(), protocol, port, c.Verdict)
			attempts.set(float64(c.Completed), s.Name, c.Node, c.VIP.String(), protocol, port, "completed")
			attempts.set(float64(c.Attempts-c.Completed), s.Name, c.Node, c.VIP.String(), protocol, port, "failed")
		}
		for _, h := range s.Handovers {
			handover.set(1, s.Name, h.Node, h.State)
		}
	}
}

// outOfSyncSince returns the earliest time that a VIP went out of sync, or zero if all are in sync.
func outOfSyncSince(vips []announce.VIPStatus) time.Time {
	var first time.Time
	see := func(t time.Time) {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	for i := range vips {
		see(vips[i].Local.Differs)
		for _, r := range vips[i].Routes {
			see(r.Differs)
		}
	}
	return first
}

// checks exports state per target, and aggregates failures and durations by check name.
func (e exposition) checks(runs map[string]checks.Status) {
	up := e.gauge("check_up", "Whether the check is up; absent while its state is unknown.", "check", "target")
	failed := e.counter("check_failures_total", "Failed runs of the check on all targets, by cause.", "check", "cause")
	took := e.histogram("check_duration_seconds", "Duration of health check runs on all targets.", "check")
	type failure struct {
		check string
		cause checks.Cause
	}
	fails := map[failure]uint64{}
	durations := map[string]checks.Durations{}
	for _, c := range runs {
		if c.State == checks.Up || c.State == checks.Down {
			_, target, _ := strings.Cut(c.ID, "@")
			up.set(boolValue(c.State == checks.Up), c.Name, target)
		}
		for cause, n := range c.Causes {
			fails[failure{c.Name, cause}] += n
		}
		d := durations[c.Name]
		d.Merge(c.Took)
		durations[c.Name] = d
	}
	for f, n := range fails {
		failed.set(float64(n), f.check, string(f.cause))
	}
	for name, d := range durations {
		took.add(d, name)
	}
}

func (e exposition) neighbours(all []control.Neighbour) {
	up := e.gauge("bgp_session_up", "Whether the BGP session is established.", "neighbour", "address")
	lost := e.counter("bgp_sessions_lost_total", "Established BGP sessions that ended.", "neighbour", "address")
	bfd := e.gauge("bfd_session_up", "Whether the BFD session is up.", "neighbour", "address")
	bfdLost := e.counter("bfd_sessions_lost_total", "BFD sessions that were lost.", "neighbour", "address")
	for i := range all {
		n := &all[i]
		up.set(boolValue(n.Established), n.Name, n.Address)
		lost.set(float64(n.Flaps), n.Name, n.Address)
		if n.BFD != nil {
			bfd.set(boolValue(n.BFD.State == "up"), n.Name, n.Address)
			bfdLost.set(float64(n.BFD.Flaps), n.Name, n.Address)
		}
	}
}

func (e exposition) cluster(v *cluster.View) {
	up := e.gauge("cluster_node_up", "Whether the node is reachable by gossip.", "node")
	rtt := e.gauge("cluster_round_trip_seconds", "Round trip of the last gossip probe to the host.", "node")
	for _, n := range v.Nodes {
		up.set(boolValue(n.Liveness == cluster.Alive), n.Name)
		if n.RTT > 0 {
			rtt.set(n.RTT.Seconds(), n.Name)
		}
	}
	intents := e.gauge("intent_set_timestamp_seconds", "Time when an active operator override was set.", "kind", "subject")
	for _, i := range v.Intents {
		intents.set(float64(i.Set.Unix()), i.Kind, i.Subject)
	}
}
