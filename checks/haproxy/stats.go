package haproxy

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"rhid/checks"
)

const (
	statsLimit   = 8 << 20 // bytes of statistics that are read
	serversLimit = 4096    // servers of one backend that are listed; further ones are only counted
)

// ErrStatsLimit means that HAProxy's answer is longer than statsLimit.
var ErrStatsLimit = fmt.Errorf("HAProxy's statistics are larger than %d MiB, which is the most that rhid reads; "+
	"give HAProxy fewer servers, or fewer slots of a server-template", statsLimit>>20)

// statsRow holds the needed columns of one line of HAProxy's statistics: a server, or a backend's total
// (HAProxy management guide, 9.1).
type statsRow struct {
	name     string
	status   string // UP, UP 1/3, UP (UNPUB), DOWN, MAINT, NOLB, DRAIN, no check
	active   uint64 // 1 for an active server, 0 for a backup; for a backend, the number of active servers that are up
	weight   uint64 // effective weight
	uweight  uint64 // as configured, or as set by an operator
	queued   uint64
	sessions uint64 // current sessions
	http     bool   // false in TCP mode, which counts no responses
	counters trafficCounters
	attempts connectionAttempts

	lacksSourcePorts bool // It has had clients, and its latest health check has found no free source port.

	unchecked bool // up only because HAProxy assumes so until its first health check
	failing   bool // still up, although its latest health check has failed
	silent    bool // Its latest health check got no answer to its SYN.
	spare     bool // a slot that holds no server, as of a server-template

	// serverCauses sets these, because the statistics do not show them.
	unresolved bool // It is down because DNS has no address for its name.
	drained    bool // It fails its checks, but has been drained, so it may be switched off.

	checkStatus string // the result of its latest health check
	checkCode   string // the status code in the answer to that check, as of HTTP
	tracked     string // the server whose state it follows
}

// trafficCounters count since the start of HAProxy.
type trafficCounters struct {
	sessions  uint64 // sessions started, without retries; each HTTP request is one
	answers   uint64 // responses with any status; for a backend, including HAProxy's own
	status5xx uint64 // responses with a 5xx status
	failed    uint64 // sessions whose connection failed, or broke before the response
}

type backendStats struct {
	sum      statsRow
	servers  []statsRow
	unlisted serverTally // the servers beyond serversLimit
	id       string
	frontend frontendStats // zero if the statistics lack it

	ports []portBackend // the backends of the service's further ports

	missing []string // the backends of backend_ports that the statistics lack
}

func (b *backendStats) exists() bool { return b.sum.name != "" }

// serverTally adds up servers.
type serverTally struct {
	servers int
	serving int // They take clients. This includes backups.

	// These leave out backups and spare slots.
	active, activeUp, activeServing int
	weight, weightUp                float64
}

// add counts a server. HAProxy before 2.4 has no uweight column, so the effective weight is used instead.
func (t *serverTally) add(s *statsRow) {
	t.servers++
	if s.takesClients() {
		t.serving++
	}
	if s.active == 0 || s.spare {
		return
	}
	t.active++
	t.weight += float64(max(s.uweight, s.weight))
	if s.up() {
		t.activeUp++
		t.weightUp += float64(s.weight)
	}
	if s.takesClients() {
		t.activeServing++
	}
}

type frontendStats struct {
	id           string
	status       string // OPEN, FULL, PAUSED, STOP
	belowBackend bool   // declared after the backend

	sessions, maxconn uint64
	hasMaxconn        bool   // The statistics have maxconn, which an operator may have set to 0.
	rate, rateLimit   uint64 // new sessions a second
	usesTLS           bool   // It has had a TLS client.

	// fullListener describes a listener that accepts no more. Only "option socket-stats" shows the listeners.
	fullListener string
}

func newFrontendStats(rec []string, columns columnIndex) frontendStats {
	f := frontendStats{id: proxyID(rec, columns), status: columns.value(rec, "status")}
	// A missing number is 0.
	f.sessions, _ = strconv.ParseUint(columns.value(rec, "scur"), 10, 31)
	f.maxconn, _ = strconv.ParseUint(columns.value(rec, "slim"), 10, 31)
	f.hasMaxconn = columns.value(rec, "slim") != ""
	f.usesTLS = strings.Trim(columns.value(rec, "ssl_sess"), "0") != ""
	f.rate, _ = strconv.ParseUint(columns.value(rec, "rate"), 10, 64)
	f.rateLimit, _ = strconv.ParseUint(columns.value(rec, "rate_lim"), 10, 64)
	return f
}

// whyFull says which limit the frontend has reached, or returns "".
func (f *frontendStats) whyFull() string {
	switch {
	case f.full():
		return fmt.Sprintf("%d connections, maxconn is %d", f.sessions, f.maxconn)
	case usage{f.rate, f.rateLimit}.isRateReached():
		return fmt.Sprintf("%d sessions a second, rate-limit sessions is %d", f.rate, f.rateLimit)
	default:
		return f.fullListener
	}
}

// addListener notes a listener that is at its own maxconn, or that HAProxy has paused for lack of a resource.
func (f *frontendStats) addListener(name, status string) {
	if status == "FULL" || status == "WAITING" {
		f.fullListener = fmt.Sprintf("listener %s is %s", checks.OneLine([]byte(name), checks.QuoteLimit), status)
	}
}

// full reports whether the frontend is at its maxconn. It compares the numbers, because HAProxy 2.6 reports a full
// frontend as OPEN.
func (f *frontendStats) full() bool { return f.hasMaxconn && f.sessions >= f.maxconn }

// closed reports whether the frontend is disabled. A FULL frontend is not closed: its clients wait, and are not
// refused.
func (f *frontendStats) closed() bool { return f.status == "PAUSED" || f.status == "STOP" }

// statistics has the proxies of one answer of HAProxy, by name.
type statistics map[string]*proxyStats

// proxyStats is the backend and the frontend that have one name. Either may be missing.
type proxyStats struct {
	backend  backendStats
	frontend frontendStats

	// These are the positions of their totals in the answer. A frontend that a second command has asked for has none.
	backendRow, frontendRow int

	portBackends []string // the names of the backends of its further ports
}

// backendWithFrontend returns a copy of a backend, to which it adds a frontend and the service's further backends.
func (s statistics) backendWithFrontend(backend, frontend string, further ...string) *backendStats {
	var b backendStats
	backendRow := 0
	if proxy := s[backend]; proxy != nil {
		b = proxy.backend
		b.servers = slices.Clone(b.servers)
		backendRow = proxy.backendRow
		for _, name := range proxy.portBackends {
			_, port := cutPort(name)
			b.ports = append(b.ports, portBackend{backendStats: s.backendWithFrontend(name, ""), name: name, port: port})
		}
	}
	for _, name := range further {
		if other := s.backendWithFrontend(name, ""); other.exists() {
			b.ports = append(b.ports, portBackend{backendStats: other, name: name})
		} else {
			b.missing = append(b.missing, name)
		}
	}
	if proxy := s[frontend]; proxy != nil {
		b.frontend = proxy.frontend
		b.frontend.belowBackend = b.exists() && proxy.frontendRow > backendRow
	}
	if b.sum.http {
		// Count the 5xx responses that HAProxy generated itself as failures. econ and eresp count some
		// failures twice and miss others.
		b.sum.counters.failed = b.sum.counters.status5xx
		for i := range b.servers {
			b.sum.counters.failed = subtractOrZero(b.sum.counters.failed, b.servers[i].counters.status5xx)
		}
	}
	return &b
}

// readBackendStats reads HAProxy's statistics in CSV and returns one backend and one frontend.
func readBackendStats(in io.Reader, backend, frontend string, further ...string) (*backendStats, error) {
	isWanted := func(name string) bool {
		return name == backend || name == frontend || isBackendOfPort(name, backend) || slices.Contains(further, name)
	}
	stats, err := readProxies(in, isWanted)
	b := stats.backendWithFrontend(backend, frontend, further...)
	// A backend's total follows its servers, so the limit has then cut off only other proxies.
	isComplete := b.exists() && (frontend == "" || frontend == backend || b.frontend.status != "")
	if errors.Is(err, ErrStatsLimit) && isComplete {
		return b, nil
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}

// limitStats returns a reader that fails after statsLimit bytes. exceedsStatsLimit recognises its error.
func limitStats(in io.Reader) io.Reader {
	return http.MaxBytesReader(nil, io.NopCloser(in), statsLimit)
}

func exceedsStatsLimit(err error) bool {
	var tooLarge *http.MaxBytesError
	return errors.As(err, &tooLarge)
}

// readProxies reads HAProxy's statistics in CSV and returns the wanted proxies. It finds
// columns by name, because their order is not guaranteed. If the answer is too long or breaks off, it also returns what came before.
func readProxies(in io.Reader, isWanted func(name string) bool) (statistics, error) {
	r := newCSVReader(limitStats(in))
	head, err := r.read()
	switch {
	case errors.Is(err, io.EOF):
		return nil, errors.New("not the statistics of HAProxy: nothing came")
	case err != nil:
		return nil, fmt.Errorf("not the statistics of HAProxy: %w", err)
	case head[0] == "No such proxy.":
		return statistics{}, nil
	case head[0] != "# pxname":
		return nil, fmt.Errorf("not the statistics of HAProxy: %s", checks.OneLine([]byte(strings.Join(head, ",")), checks.QuoteLimit))
	}
	columns := newColumnIndex(head)
	for _, need := range []string{"svname", "status", "act", "weight", "stot", "hrsp_2xx", "hrsp_5xx", "econ", "eresp"} {
		if _, exists := columns[need]; !exists {
			return nil, fmt.Errorf("the statistics of HAProxy lack the column %s", need)
		}
	}
	return readRows(r, columns, isWanted)
}

func readRows(r *csvReader, columns columnIndex, isWanted func(name string) bool) (statistics, error) {
	stats := statistics{}
	secondReply := false // the reply to the separate command for the frontend
	for position := 1; ; position++ {
		rec, err := r.read()
		if errors.Is(err, io.EOF) {
			stats.linkPortBackends()
			return stats, nil
		}
		if exceedsStatsLimit(err) {
			stats.linkPortBackends()
			return stats, ErrStatsLimit
		}
		if err != nil {
			return stats, fmt.Errorf("reading the statistics of HAProxy: %w", err)
		}
		name := rec[0]
		secondReply = secondReply || name == "# pxname"
		if !isWanted(name) {
			continue
		}
		proxy := stats[name]
		if proxy == nil {
			proxy = &proxyStats{}
			stats[name] = proxy
		}
		if err := proxy.addRow(rec, columns, position); err != nil {
			return nil, err
		}
		if secondReply {
			proxy.frontendRow = 0
		}
	}
}

// linkPortBackends tells each backend which backends serve its further ports.
func (s statistics) linkPortBackends() {
	for name, proxy := range s {
		if service, port := cutPort(name); port != 0 && proxy.backend.exists() && s[service] != nil {
			s[service].portBackends = append(s[service].portBackends, name)
			slices.Sort(s[service].portBackends)
		}
	}
}

func (p *proxyStats) addRow(rec []string, columns columnIndex, position int) error {
	name := columns.value(rec, "svname")
	switch isListener := columns.value(rec, "type") == "3"; {
	case isListener:
		p.frontend.addListener(name, columns.value(rec, "status"))
		return nil
	case name == "FRONTEND":
		p.frontend = newFrontendStats(rec, columns)
		p.frontendRow = position
		return nil
	}
	row, err := newStatsRow(rec, columns)
	switch {
	case err != nil:
		return err
	case name == "BACKEND":
		p.backend.sum = row
		p.backend.id = proxyID(rec, columns)
		p.backendRow = position
	case len(p.backend.servers) < serversLimit:
		p.backend.servers = append(p.backend.servers, row)
	default:
		p.backend.unlisted.add(&row)
	}
	return nil
}

// columnIndex has the position of each column in a line, by the column's name.
type columnIndex map[string]int

func newColumnIndex(names []string) columnIndex {
	columns := make(columnIndex, len(names))
	for position, name := range slices.Backward(names) { // The first of two equal names counts.
		columns[name] = position
	}
	return columns
}

// value returns the field of a line that is in the named column, or "" if there is none.
func (columns columnIndex) value(rec []string, name string) string {
	if i, exists := columns[name]; exists && i < len(rec) {
		return rec[i]
	}
	return ""
}

// columnValue is like columnIndex.value, for an answer with few columns.
func columnValue(rec, columns []string, name string) string {
	if i := slices.Index(columns, name); i >= 0 && i < len(rec) {
		return rec[i]
	}
	return ""
}

// printableValue copies a value of HAProxy's answer. It writes control characters, and bytes that are not UTF-8, as in \xb1. So a name is
// valid in JSON and as a metric's label, and two names stay different.
func printableValue(raw string) string {
	var text strings.Builder
	text.Grow(len(raw))
	for raw != "" {
		r, size := utf8.DecodeRuneInString(raw)
		if isInvalid := r == utf8.RuneError && size == 1; isInvalid || unicode.IsControl(r) {
			size = 1
			text.WriteString(fmt.Sprintf(`\x%02x`, raw[0]))
		} else {
			text.WriteRune(r)
		}
		raw = raw[size:]
	}
	return text.String()
}

// proxyID returns the proxy's ID, or "" if it is not a number. The ID becomes part of a command, so it must not
// contain any other text.
func proxyID(rec []string, columns columnIndex) string {
	if id := columns.value(rec, "iid"); isNumber(id) {
		return id
	}
	return ""
}

func newStatsRow(rec []string, columns columnIndex) (row statsRow, err error) {
	get := func(col string) string { return columns.value(rec, col) }
	row = statsRow{name: printableValue(get("svname")), status: printableValue(get("status")), tracked: printableValue(get("tracked"))}
	// A server that tracks another has no check status, but starts as "UP 1/N" like it.
	tracksUnchecked := row.tracked != "" && strings.HasPrefix(row.status, "UP 1/")
	row.unchecked = (strings.HasPrefix(row.status, "UP") && strings.HasSuffix(get("check_status"), "INI")) || tracksUnchecked
	row.failing = strings.HasPrefix(row.status, "UP ") && strings.Contains(row.status, "/") && !row.unchecked
	row.checkStatus = printableValue(get("check_status"))
	if code := get("check_code"); strings.HasSuffix(row.checkStatus, "L7STS") && isNumber(code) {
		row.checkCode = strings.Clone(code)
	}
	row.silent = strings.HasSuffix(row.checkStatus, "L4TOUT")
	// A slot waits for an address from DNS, or has been disabled from the start, so that it has never gone down.
	// The address itself is not shown at the level "user".
	row.spare = row.status == statusNoAddress || (row.status == "MAINT" && get("chkdown") == "0")
	// An empty field is 0: HAProxy omits values that do not apply to a row.
	number := func(col string) uint64 {
		text := get(col)
		if text == "" {
			return 0
		}
		n, perr := strconv.ParseUint(text, 10, 63)
		if perr != nil && err == nil {
			err = fmt.Errorf("column %s of %s/%s is %s, not a number", col, rec[0], row.name, checks.Quoted(text))
		}
		return n
	}
	row.active = number("act")
	row.weight = number("weight")
	row.uweight = number("uweight")
	row.queued = number("qcur")
	row.sessions = number("scur")
	row.http = get("hrsp_2xx") != ""
	c := &row.counters
	for _, col := range []string{"hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx", "hrsp_other"} {
		c.answers += number(col)
	}
	c.status5xx = number("hrsp_5xx")
	c.sessions = number("stot")
	c.failed = number("econ") + number("eresp")
	row.attempts = connectionAttempts{
		unopened: subtractOrZero(number("connect")+number("reuse"), c.sessions),
		retried:  number("wretr") + number("wredis"), lost: number("econ"),
	}
	// The status of such a check is that of a refused one. Only HAProxy's description tells them apart.
	checkFails := row.failing || strings.HasPrefix(row.status, "DOWN")
	row.lacksSourcePorts = checkFails && c.sessions > 0 && strings.Contains(strings.ToLower(get("last_chk")), "source port")
	if row.name != "BACKEND" {
		c.sessions = subtractOrZero(c.sessions, number("wretr")) // a server's count includes retries
	}
	if row.http && row.name != "BACKEND" {
		c.failed = min(c.failed, subtractOrZero(c.sessions, c.answers)) // a broken answer counts twice in eresp
	}
	return row, err
}

// subtractOrZero subtracts without going below 0.
func subtractOrZero(a, b uint64) uint64 { return a - min(a, b) }

// before reports whether a counter of c is lower than in o, as after a restart of HAProxy.
func (c trafficCounters) before(o trafficCounters) bool {
	return c.sessions < o.sessions || c.answers < o.answers || c.status5xx < o.status5xx
}

func (c trafficCounters) minus(o trafficCounters) trafficCounters {
	return trafficCounters{
		sessions: subtractOrZero(c.sessions, o.sessions), answers: subtractOrZero(c.answers, o.answers),
		status5xx: subtractOrZero(c.status5xx, o.status5xx), failed: subtractOrZero(c.failed, o.failed),
	}
}

// outcomes returns the number of all outcomes and of the bad ones. An outcome is a session in TCP mode, and a
// request in HTTP mode.
func (r *statsRow) outcomes() (all, bad uint64) {
	c := r.counters
	switch {
	case !r.http:
		return c.sessions, min(c.failed, c.sessions)
	case r.name == "BACKEND":
		return c.answers, c.status5xx // HAProxy answers failures with 502, 503 or 504
	default:
		return c.answers + c.failed, c.status5xx + c.failed
	}
}

// since returns the counts since an earlier reading.
func (r *statsRow) since(before *statsRow) checks.Counts {
	all, bad := r.outcomes()
	allBefore, badBefore := before.outcomes()
	out := checks.Counts{Fail: subtractOrZero(bad, badBefore)}
	out.OK = subtractOrZero(subtractOrZero(all, allBefore), out.Fail)
	if out.Fail == 0 {
		return out
	}
	c := r.counters.minus(before.counters)
	var parts []string
	if c.answers > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d answers were of class 5xx", c.status5xx, c.answers))
	}
	if c.failed > 0 || !r.http {
		parts = append(parts, fmt.Sprintf("%d of %d sessions had a connection that failed or broke", c.failed, c.sessions))
	}
	out.Detail = strings.Join(parts, "; ")
	return out
}

// up reports whether the server or backend can take clients. An unpublished backend (HAProxy 3.4) cannot, because
// no frontend sends clients to it.
func (r *statsRow) up() bool {
	return (strings.HasPrefix(r.status, "UP") && !strings.Contains(r.status, "UNPUB")) || r.status == "no check"
}

// active returns the number of active servers that are up, their total number, and the percentage of their
// weight that is up. Backup servers and spare slots do not count.
func (b *backendStats) active() (up, all, percent int) {
	tally := b.unlisted
	for i := range b.servers {
		tally.add(&b.servers[i])
	}
	if tally.weight > 0 {
		percent = int(100 * tally.weightUp / tally.weight)
	}
	return tally.activeUp, tally.active, percent
}

// describeUnlisted names the limit of servers if the backend exceeds it, as the end of a sentence. Otherwise it returns "".
func (b *backendStats) describeUnlisted() string {
	if b.unlisted.servers == 0 {
		return ""
	}
	return fmt.Sprintf("; rhid lists only the first %d of the backend's %d servers", len(b.servers), len(b.servers)+b.unlisted.servers)
}

// takesClients reports whether HAProxy may send a new client to the server.
func (r *statsRow) takesClients() bool { return r.up() && r.weight > 0 }

// isDraining reports whether the server is meant to get no new clients, and to keep those that it has.
func (r *statsRow) isDraining() bool {
	return r.drained || strings.HasPrefix(r.status, "DRAIN") || strings.HasPrefix(r.status, "NOLB")
}

// lostActiveServers reports whether the backend has active servers or slots for them, and none takes clients.
func (b *backendStats) lostActiveServers() bool {
	isActive := func(s statsRow) bool { return s.active > 0 }
	serves := func(s statsRow) bool { return isActive(s) && s.takesClients() }
	return slices.ContainsFunc(b.servers, isActive) && !slices.ContainsFunc(b.servers, serves) && b.unlisted.activeServing == 0
}

// areAllSilent reports whether the backend has active servers and backups, and none of them answers its health check.
func (b *backendStats) areAllSilent() bool {
	checked := slices.DeleteFunc(slices.Clone(b.servers), func(s statsRow) bool { return strings.HasPrefix(s.status, "MAINT") })
	isActive := func(s statsRow) bool { return s.active > 0 }
	isBackup := func(s statsRow) bool { return s.active == 0 }
	answers := func(s statsRow) bool { return !s.silent }
	return slices.ContainsFunc(checked, isActive) && slices.ContainsFunc(checked, isBackup) && !slices.ContainsFunc(checked, answers)
}

// describeIdle names the active servers that take no clients although they have not failed a check, as in
// " (active servers: 2 in maintenance)". It returns "" if there are none.
func (b *backendStats) describeIdle() string {
	counts := map[string]int{}
	for i := range b.servers {
		switch s := &b.servers[i]; {
		case s.active == 0:
		case s.unresolved:
			counts["with a name that DNS does not resolve"]++
		case s.spare:
			counts["disabled or without an address"]++
		case strings.HasPrefix(s.status, "MAINT"):
			counts["in maintenance"]++
		case s.isDraining():
			counts["draining"]++
		case s.status == statusDownByAgent:
			counts["reported down by an agent"]++
		case s.up() && s.weight == 0:
			counts["with weight 0"]++
		}
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[state], " ", state))
	}
	if parts == nil {
		return ""
	}
	return " (active servers: " + strings.Join(parts, ", ") + ")"
}

// assumeDown marks the servers that pass a test as down, and returns their number.
func (b *backendStats) assumeDown(passes func(*statsRow) bool) (marked int) {
	usable := b.unlisted.serving > 0
	for i := range b.servers {
		s := &b.servers[i]
		if passes(s) {
			s.status = "DOWN"
			marked++
		}
		usable = usable || s.takesClients()
	}
	if marked > 0 && !usable {
		b.sum.status = "DOWN"
	}
	return marked
}
