package haproxy

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

// This file covers a service whose further ports each have a backend, as in the file of `rhid init`. Such a backend has the name of the
// check's backend, a colon and the port, as in atm:8002. The service is healthy while any of its backends is, so that a dead port does not
// take the others down. Backends with other names are listed in backend_ports, and are treated alike.

// portNamesMaxAge is how soon a check that sends its own requests notices a new backend, if it cannot see the reload.
const portNamesMaxAge = 30 * time.Second

// portBackend is the backend of one port.
type portBackend struct {
	*backendStats

	name string
	port uint16 // the port in its name; 0 for the check's own backend, and for one that only backend_ports names
}

// listedBackends has the content of backend_ports.
type listedBackends struct {
	ports   map[string][]uint16 // by backend
	further []string            // the backends that the check would not read otherwise
	ids     map[string]string   // HAProxy's numeric IDs, once a name has selected another section
}

func newListedBackends(own string, entries []string) listedBackends {
	l := listedBackends{ports: map[string][]uint16{}, ids: map[string]string{}}
	for _, entry := range entries {
		name, port := cutPort(entry)
		if l.ports[name] == nil && name != own && !isBackendOfPort(name, own) {
			l.further = append(l.further, name)
		}
		if !slices.Contains(l.ports[name], port) {
			l.ports[name] = append(l.ports[name], port)
		}
	}
	return l
}

func (l *listedBackends) rememberIDs(backends []portBackend) {
	clear(l.ids)
	for _, backend := range backends {
		l.ids[backend.name] = backend.id
	}
}

// portsOf returns the ports of a backend's clients, or nil if they are not known.
func (l *listedBackends) portsOf(backend portBackend) []uint16 {
	if l.ports[backend.name] == nil && backend.port != 0 {
		return []uint16{backend.port}
	}
	return l.ports[backend.name]
}

func (o *options) backendPortProblems() (ps checks.Problems) {
	if o.Server != "" && len(o.BackendPorts) > 0 {
		ps.Add("backend_ports", "cannot be combined with server, which judges one server of one backend")
	}
	for _, entry := range o.BackendPorts {
		if name, port := cutPort(entry); port == 0 || name == "" || strings.ContainsAny(name, nameSeparators) {
			ps.Add("backend_ports", "%q is not the name of a backend and a port of its clients; write it as in web:443", entry)
		}
	}
	return ps
}

// portsOfFurtherBackends returns the ports that have another backend than the check's own.
func (p *prober) portsOfFurtherBackends() (ports []uint16) {
	for _, other := range p.backends[1:] {
		ports = append(ports, p.listed.portsOf(other)...)
	}
	return ports
}

// clientPortsOf returns the ports of a backend's clients. Unless the check says otherwise, its own backend has the services' other ports.
func (p *prober) clientPortsOf(backend portBackend) []uint16 {
	if ports := p.listed.portsOf(backend); ports != nil || p.clientPorts == nil {
		return ports
	}
	further := p.portsOfFurtherBackends()
	if rest := slices.DeleteFunc(p.clientPorts.Numbers(), func(port uint16) bool { return slices.Contains(further, port) }); len(rest) > 0 {
		return rest
	}
	return p.clientPorts.Numbers()
}

// sharesPort reports whether another backend, which has servers, gets clients at one of this backend's ports.
func (p *prober) sharesPort(backend portBackend) bool {
	isOwnPort := func(port uint16) bool { return slices.Contains(p.clientPortsOf(backend), port) }
	return slices.ContainsFunc(p.backends, func(other portBackend) bool {
		return other.name != backend.name && !p.historyOf(other.name).lacksServers() && slices.ContainsFunc(p.clientPortsOf(other), isOwnPort)
	})
}

// cutPort splits the name of a port's backend. The port is 0 for any other name.
func cutPort(backend string) (service string, port uint16) {
	at := strings.LastIndexByte(backend, ':')
	if at < 0 {
		return backend, 0
	}
	number, err := strconv.ParseUint(backend[at+1:], 10, 16)
	if err != nil || number == 0 {
		return backend, 0
	}
	return backend[:at], uint16(number)
}

func isBackendOfPort(name, service string) bool {
	base, port := cutPort(name)
	return port != 0 && base == service
}

// portBackendNames has the names of the ports' backends, which a request at the socket must list.
type portBackendNames struct {
	names  []string
	pid    int
	readAt time.Time
}

// refreshPortNames asks HAProxy for its backends, if they may have changed.
func (r *statsReader) refreshPortNames(ctx context.Context) {
	known := &r.portNames
	if !r.readsPorts || (known.pid == r.worker.pid && time.Since(known.readAt) < portNamesMaxAge) {
		return
	}
	s := r.askSocket(ctx, "show backend")
	defer s.close()
	answer := s.readAll()
	if answer == nil {
		return
	}
	known.names = slices.DeleteFunc(strings.Fields(string(answer)), func(name string) bool { return !isBackendOfPort(name, r.Backend) })
	known.pid = r.worker.pid
	known.readAt = time.Now()
}

// backendsOf returns the check's own backend, followed by those of the further ports.
func (p *prober) backendsOf(b *backendStats) []portBackend {
	p.backends = append(p.backends[:0], portBackend{backendStats: b, name: p.statsReader.Backend})
	if p.readsPorts {
		p.backends = append(p.backends, b.ports...)
	}
	return p.backends
}

// serverGrade says how well a backend is supplied with servers. A higher grade is better.
type serverGrade int

const (
	tooFewServers serverGrade = iota
	uncheckedServers
	onlyBackupServers
	failingServers
	workingServers
)

func (p *prober) gradeServers(b *backendStats) serverGrade {
	trial := *b
	trial.servers = slices.Clone(b.servers)
	lacksServersWithout := func(isLeftOut func(*statsRow) bool) bool {
		trial.assumeDown(isLeftOut)
		return len(p.missingServers(&trial, &trial.sum)) > 0
	}
	switch {
	case len(p.missingServers(b, &b.sum)) > 0:
		return tooFewServers
	case lacksServersWithout(func(s *statsRow) bool { return s.unchecked }):
		return uncheckedServers
	case trial.lostActiveServers():
		return onlyBackupServers
	case lacksServersWithout(func(s *statsRow) bool { return s.failing }):
		return failingServers
	default:
		return workingServers
	}
}

// judgeByBestPort gives the check's own backend, which is the first, the servers of the backend that is best supplied.
func (p *prober) judgeByBestPort(backends []portBackend) {
	best, bestGrade := backends[0], tooFewServers
	for _, backend := range backends {
		if grade := p.gradeServers(backend.backendStats); grade > bestGrade {
			best, bestGrade = backend, grade
		}
	}
	if best.name != backends[0].name {
		backends[0].servers = slices.Clone(best.servers)
		backends[0].unlisted = best.unlisted
		backends[0].sum.status = best.sum.status
	}
}
