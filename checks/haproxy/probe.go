package haproxy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/checks"
)

type options struct {
	accessOptions `yaml:",inline"`

	// The check fails while this frontend is disabled. The default is the frontend with the backend's name, and `none` turns the
	// test off.
	Frontend string `yaml:"frontend"`

	// If the service has several backends, list each with a port of its clients, as in `web:443`, and once more for each further port.
	// The check then passes while any of them has its servers, so that [a dead backend](../how-to/load-balancers.md#several-backends)
	// does not take the others' clients down. By default it reads `backend`, and the backends that are named after it and a port.
	BackendPorts []string `yaml:"backend_ports"`

	// The check is degraded while a connection or rate limit of HAProxy locks out new clients, so that you learn of a full proxy.
	// A check without a frontend, or with `invert`, does without this.
	WatchMaxconn bool `yaml:"watch_maxconn" default:"true" former:"false"`

	// Another node takes over as soon as HAProxy exits, without waiting for `fall`. A restart is then a move, and a reload is not.
	// A check without `socket`, or with `invert`, does without this.
	WatchExit bool `yaml:"watch_exit" default:"true" former:"false"`

	// The check reads the state of the servers four times a second, and does not wait for `fall` or `rise`, because HAProxy has
	// confirmed it. A node that has only backup servers left gives way to a node that has active ones. A backend without servers
	// fails, so turn this off for one that answers by itself. A check with `invert` does without this.
	WatchServers bool `yaml:"watch_servers" default:"true" former:"false"`

	// At least this many servers must be up, not counting backups. By default one server is enough, even a backup.
	MinServers int `yaml:"min_servers" min:"0" max:"4096"`

	// The servers that are up must have at least this percentage of the weight. Backups do not count, nor do the spare slots of a
	// `server-template`, for which DNS has no further address, or which have `check` and are `disabled` in HAProxy's file. A server
	// whose name has stopped resolving counts as down. By default weights do not matter.
	MinWeight int `yaml:"min_weight" min:"0" max:"100"`

	// The check fails with more concurrent sessions than this. By default there is no limit. Take care, because the load follows a
	// service that moves.
	MaxSessions int `yaml:"max_sessions" min:"0" max:"1000000000"`

	// The check fails with more queued requests than this. By default there is no limit.
	MaxQueue int `yaml:"max_queue" min:"0" max:"1000000000"`

	// The check fails if more than this percentage of the responses have a status of 5xx. By default there is no limit.
	Max5xx int `yaml:"max_5xx" min:"0" max:"99"`

	// The check fails if the connection fails or breaks in more than this percentage of the sessions. By default there is no limit.
	MaxErrors int `yaml:"max_errors" min:"0" max:"99"`

	// The percentages for `max_5xx` and `max_errors` are computed over this past period.
	Over time.Duration `yaml:"over" default:"10s" max:"1h"`

	// `max_5xx` and `max_errors` apply only with at least this many responses or sessions, so that a single error does not decide.
	MinSamples int `yaml:"min_samples" default:"20" min:"0" max:"1000000000"`
}

func (o *options) Problems() checks.Problems {
	ps := o.accessOptions.Problems()
	if o.Server != "" && (o.MinServers > 0 || o.MinWeight > 0) {
		ps.Add("server", "cannot be combined with min_servers or min_weight, which apply to the whole backend")
	}
	if strings.ContainsAny(o.Frontend, nameSeparators) {
		ps.Add("frontend", "%q is not the name of a frontend", o.Frontend)
	}
	ps = append(ps, o.backendPortProblems()...)
	if o.WatchMaxconn && !o.hasFrontend() {
		ps.Add("watch_maxconn", "needs a frontend; name it with frontend")
	}
	if o.WatchExit && o.Socket == "" {
		ps.Add("watch_exit", "needs socket, because the statistics page does not lead to HAProxy's process")
	}
	return ps
}

func (o *options) hasFrontend() bool {
	return o.Frontend != "none" && (o.Frontend != "" || o.Server == "")
}

// AdaptDefaults turns off the defaults that this check cannot use. An inverted check asks for a failure, so they mean nothing to it.
func (o *options) AdaptDefaults(isWritten func(key string) bool, isInverted bool) {
	if !isWritten("watch_maxconn") && (isInverted || !o.hasFrontend()) {
		o.WatchMaxconn = false
	}
	if !isWritten("watch_exit") && (isInverted || o.Socket == "") {
		o.WatchExit = false
	}
	if !isWritten("watch_servers") && isInverted {
		o.WatchServers = false
	}
}

// LoadLimit returns the key of a setting that makes heavy load fail the check, or "" if there is none.
func (o *options) LoadLimit() string {
	switch {
	case o.MaxSessions > 0:
		return "max_sessions"
	case o.MaxQueue > 0:
		return "max_queue"
	default:
		return ""
	}
}

// WatchesExit reports whether the check notices HAProxy's exit at once.
func (o *options) WatchesExit() bool { return o.WatchExit }

// WatchesServers reports whether the check follows HAProxy's state of the servers without counting it again.
func (o *options) WatchesServers() bool { return o.WatchServers }

// prober keeps recent readings, to compute rates from the counters.
type prober struct {
	*statsReader
	*options
	past    []counterReading // the oldest first
	failing bool             // the last probe failed
	queue   queueHistory
	roster  serverRoster

	backends  []portBackend              // of the latest reading
	histories map[string]*backendHistory // by backend
	failures  *checks.ClientFailures

	clientPorts checks.ClientPorts // nil if they are not known
	testsFrom   checks.Target      // the source of the connections that test the servers
	requests    sync.Map           // the names of the backends whose test has been asked for

	silence *silenceWatch // nil without a socket, or without the services' ports
}

type counterReading struct {
	at time.Time
	trafficCounters
}

const (
	mostReadings   = 64 // maximum number kept within over
	defaultSamples = 20 // minimum for computing a rate
)

func (o *options) Prober(t checks.Target) (checks.Prober, error) {
	p, err := o.newProbe(t)
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (o *options) newProbe(t checks.Target) (*prober, error) {
	r, err := o.reader(t)
	if err != nil {
		return nil, err
	}
	switch {
	case o.Frontend == "none":
	case o.Frontend != "":
		r.frontend = o.Frontend
		r.frontendRequired = true
	case o.Server == "":
		r.frontend = o.Backend
	}
	r.readsPorts = o.Server == ""
	r.listed = newListedBackends(o.Backend, o.BackendPorts)
	p := &prober{statsReader: r, options: o, histories: map[string]*backendHistory{}, clientPorts: t.Clients}
	p.testsFrom = checks.Target{Source: t.Source, Device: t.Device, Mark: t.Mark}
	if o.Socket != "" && t.Clients != nil {
		p.silence = newSilenceWatch(sharedSources.watcherOf(o.Socket), t.Clients)
	}
	return p, nil
}

func (p *prober) Probe(ctx context.Context) checks.Result {
	res := p.evaluateWithAcceptQueue(ctx)
	p.failing = !res.OK
	switch {
	case !p.WatchExit:
		res.PID = 0
	case !res.LostView:
		p.nameWorker(&res)
	}
	return res
}

// evaluateWithAcceptQueue adds the second sign to the statistics; see silence.go.
func (p *prober) evaluateWithAcceptQueue(ctx context.Context) checks.Result {
	if p.silence == nil {
		return p.evaluate(ctx)
	}
	p.silence.beginProbe()
	res := p.evaluate(ctx)
	if res.NoProxy || res.MayHang {
		return p.silence.unanswered(res, p.statsReader.Socket, p.readEndedAt)
	}
	return p.silence.answered(res, p.worker, loadOf(p.backends))
}

// Watch implements checks.Holder. The callback gets the failure of a proxy that has stalled.
func (p *prober) Watch(stalled func(checks.Result)) {
	if p.silence != nil {
		p.silence.setReport(stalled)
	}
}

// Inherit implements checks.Holder. Without it, a reload of rhid would move a service whose statistics are lost.
func (p *prober) Inherit(from checks.Holder) {
	old, isHAProxy := from.(*prober)
	if isHAProxy {
		p.histories = old.histories // The Runner starts no probe while the old prober has one in flight.
	}
	if !isHAProxy || old.silence == nil || p.silence == nil {
		from.Release()
		return
	}
	old.silence.setPorts(p.silence.ports)
	p.silence.release()
	p.silence = old.silence
}

// Release implements checks.Holder.
func (p *prober) Release() {
	if p.silence != nil {
		p.silence.release()
	}
}

func (p *prober) evaluate(ctx context.Context) checks.Result {
	b, row, f := p.read(ctx)
	if f == nil && b.frontend.closed() && !p.failing {
		b, row, f = p.read(ctx) // during a reload, the stopping process may have answered
	}
	if f != nil {
		res := p.excuseWithoutFiles(f)
		res.NoProxy = f.Denied || res.Cause == checks.CauseRefused || res.Cause == checks.CauseTimeout || res.Cause == checks.CauseNetwork
		return res
	}
	backends := p.backendsOf(b)
	p.markCauses(ctx, backends, time.Now())
	servers := p.roster.update(backends, p.statsReader.Server, time.Now())
	var failures *checks.ClientFailures
	if p.readsPorts { // The clients of a single server may be served by another.
		failures = p.followClients(ctx, backends, time.Now())
		servers = p.roster.warn(p.describeLostClients(time.Now()))
	}
	res := p.judge(ctx, b, row)
	res.Detail += b.describeUnlisted()
	if len(b.missing) > 0 && res.OK {
		res.Degraded = true
		res.Detail = "HAProxy has no backend " + strings.Join(b.missing, ", ") + ", which backend_ports lists; " + res.Detail
	}
	res.Servers = servers
	res.ClientFailures = failures
	res.ClientsFailToo = res.ServersFailing && (!p.readsPorts || p.clientsFail(time.Now()))
	return res
}

// judge compares HAProxy's statistics with the check's limits.
func (p *prober) judge(ctx context.Context, b *backendStats, row *statsRow) checks.Result {
	missing := p.missingServers(b, row)
	rates, tooHigh := p.rates(row.counters, time.Now())
	if wrong := slices.Concat(p.closedFrontend(b), missing, p.exceededLimits(row), tooHigh); len(wrong) > 0 {
		res := checks.Failf(checks.CauseAnswer, "%s", strings.Join(wrong, "; ")).Result("")
		res.Confirmed = p.WatchServers && len(missing) > 0 && !b.frontend.closed()
		res.Indirect = len(missing) == 0 && !b.frontend.closed()
		res.AllServersSilent = res.Confirmed && b.areAllSilent()
		return res
	}
	// This is no failure, because the statistics do not show whether the backend answers requests by itself.
	if len(b.servers) == 0 {
		return checks.Result{OK: true, Degraded: true, Detail: "the backend has no servers; set min_servers: 1 to fail in this case"}
	}
	res := checks.Result{OK: true, Confirmed: p.WatchServers, OnBackups: p.isOnBackups(b)}
	res.Detail = strings.Join(append([]string{describeRow(b, row)}, rates...), "; ")
	unchecked := b.assumeDown(func(s *statsRow) bool { return s.unchecked })
	if len(p.missingServers(b, row)) > 0 || p.isOnBackups(b) != res.OnBackups {
		return p.inconclusive(unchecked, len(b.servers))
	}
	if res.OnBackups {
		res.Degraded = true
		res.Detail = describeBackups(b)
	}
	if p.WatchServers && b.assumeDown(func(s *statsRow) bool { return s.failing }) > 0 {
		res.ServersFailing = len(p.missingServers(b, row)) > 0
	}
	if !p.WatchMaxconn {
		return res
	}
	if why := p.whyFull(ctx, b); why != "" {
		res.Degraded = true
		res.Full = true
		res.Detail = why + "; " + res.Detail
	}
	return res
}

// inconclusive repeats the outcome of the last probe. It is used while the outcome depends on servers that HAProxy
// has not checked yet.
func (p *prober) inconclusive(unchecked, all int) checks.Result {
	res := checks.Result{OK: !p.failing, Inconclusive: true, Confirmed: p.WatchServers}
	res.Detail = fmt.Sprintf("HAProxy has not yet checked %d of %d servers; the state is unchanged", unchecked, all)
	if p.failing {
		res.Cause = checks.CauseAnswer
	}
	return res
}

// isOnBackups reports whether watch_servers finds that the backend, which is up, can use none of its active servers.
func (p *prober) isOnBackups(b *backendStats) bool {
	return p.WatchServers && p.options.Server == "" && b.lostActiveServers()
}

func describeBackups(b *backendStats) string {
	if idle := b.describeIdle(); idle != "" {
		return "only backup servers take clients" + idle
	}
	return "only backup servers are up"
}

func describeRow(b *backendStats, row *statsRow) string {
	state := fmt.Sprintf("server %s is %s", row.name, row.status)
	if row == &b.sum {
		up, all, weight := b.active()
		state = fmt.Sprintf("backend is %s: %d of %d active servers up with %d %% of the weight", row.status, up, all, weight)
	}
	return fmt.Sprintf("%s, %d sessions, %d waiting", state, row.sessions, row.queued)
}

func (p *prober) closedFrontend(b *backendStats) []string {
	if !b.frontend.closed() {
		return nil
	}
	return []string{fmt.Sprintf("frontend %s is disabled (%s)", p.frontend, b.frontend.status)}
}

// missingServers says in which ways too few servers are up.
func (p *prober) missingServers(b *backendStats, row *statsRow) (wrong []string) {
	up, all, weight := b.active()
	what := "server " + row.name
	idle := ""
	if row == &b.sum {
		what = "backend"
		idle = b.describeIdle()
	}
	if !row.up() {
		wrong = append(wrong, fmt.Sprintf("HAProxy says that the %s is %s%s", what, cmp.Or(row.status, "without a status"), idle))
		idle = "" // It is said once.
	}
	if p.WatchServers && len(b.servers) == 0 {
		wrong = append(wrong, "the backend has no servers")
	}
	if up < p.MinServers {
		wrong = append(wrong, fmt.Sprintf("%d of %d active servers are up, min_servers is %d%s", up, all, p.MinServers, idle))
	}
	if weight < p.MinWeight {
		wrong = append(wrong, fmt.Sprintf("%d %% of the active servers' weight is up, min_weight is %d %%%s", weight, p.MinWeight, idle))
	}
	return wrong
}

func (p *prober) exceededLimits(row *statsRow) (wrong []string) {
	if p.MaxSessions != 0 && row.sessions > uint64(p.MaxSessions) {
		wrong = append(wrong, fmt.Sprintf("%d sessions, max_sessions is %d", row.sessions, p.MaxSessions))
	}
	if p.MaxQueue != 0 && row.queued > uint64(p.MaxQueue) {
		wrong = append(wrong, fmt.Sprintf("%d requests are waiting, max_queue is %d", row.queued, p.MaxQueue))
	}
	return wrong
}

func (p *prober) rates(now trafficCounters, at time.Time) (notes, wrong []string) {
	if p.Max5xx == 0 && p.MaxErrors == 0 {
		return nil, nil
	}
	then := p.since(now, at)
	d := now.minus(then.trafficCounters)
	age := at.Sub(then.at).Round(time.Second / 10)
	evaluate := func(limit int, part, all uint64, of, key string) {
		switch {
		case limit == 0:
		case all < uint64(cmp.Or(p.MinSamples, defaultSamples)):
			notes = append(notes, fmt.Sprintf("%d %s in %s, too few to judge %s", all, strings.Fields(of)[0], age, key))
		default:
			text := fmt.Sprintf("%g %% of %d %s in %s", percentOf(part, all), all, of, age)
			if part*100 > uint64(limit)*all {
				wrong = append(wrong, fmt.Sprintf("%s, %s is %d %%", text, key, limit))
			}
			notes = append(notes, text)
		}
	}
	evaluate(p.Max5xx, d.status5xx, d.answers, "answers were of class 5xx", "max_5xx")
	evaluate(p.MaxErrors, min(d.failed, d.sessions), d.sessions, "sessions had a connection that failed or broke", "max_errors")
	return notes, wrong
}

// since stores a reading and returns the baseline for it: the newest reading that is at least p.Over old,
// or else the oldest.
func (p *prober) since(now trafficCounters, at time.Time) counterReading {
	over := cmp.Or(p.Over, 10*time.Second)
	n := len(p.past)
	if n > 0 && now.before(p.past[n-1].trafficCounters) { // HAProxy has restarted
		p.past = nil
		n = 0
	}
	if n == 0 || at.Sub(p.past[n-1].at) >= over/mostReadings {
		p.past = append(p.past, counterReading{at, now})
	}
	for len(p.past) > 1 && at.Sub(p.past[1].at) >= over {
		p.past = p.past[1:]
	}
	return p.past[0]
}

func percentOf(part, all uint64) float64 {
	if all == 0 {
		return 0
	}
	return float64(int64(1000*float64(part)/float64(all)+0.5)) / 10
}
