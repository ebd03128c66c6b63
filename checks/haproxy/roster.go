package haproxy

import (
	"slices"
	"time"

	"rhid/checks"
)

// serverRoster follows the servers of one check's backend from probe to probe.
type serverRoster struct {
	last    *checks.ProxyServers
	scratch []checks.ProxyServer
}

// update returns the servers of a reading. That is the previous value if nothing has changed, so that a probe at rest allocates nothing.
// Unless only is empty, it lists just the server with that name.
func (r *serverRoster) update(backends []portBackend, only string, now time.Time) *checks.ProxyServers {
	r.scratch = r.scratch[:0]
	lacksActive := false
	for _, b := range backends {
		r.add(b, only, now)
		lacksActive = lacksActive || (b.lostActiveServers() && !b.areAllSilent())
	}
	if r.last == nil || r.last.LacksActive != lacksActive || !slices.Equal(r.last.List, r.scratch) {
		r.last = &checks.ProxyServers{List: slices.Clone(r.scratch), LacksActive: lacksActive}
	}
	return r.last
}

// warn sets the warning of the latest value, and returns the value.
func (r *serverRoster) warn(warning string, since time.Time) *checks.ProxyServers {
	if r.last.Warning != warning || !r.last.WarningSince.Equal(since) {
		r.last = &checks.ProxyServers{List: r.last.List, LacksActive: r.last.LacksActive, Warning: warning, WarningSince: since}
	}
	return r.last
}

func (r *serverRoster) add(b portBackend, only string, now time.Time) {
	first := len(r.scratch)
	for i := range b.servers {
		row := &b.servers[i]
		if (row.status == statusNoAddress && row.spare) || (only != "" && row.name != only) {
			continue
		}
		server := row.asServer(b.name)
		if only == "" && len(r.scratch) == first {
			server.Unlisted = b.unlisted.servers
		}
		if server.State == checks.ServerDown || server.State == checks.ServerUnchecked { // A reload of HAProxy repairs no server.
			server.DownSince = r.downSince(b.name, row.name)
		}
		if server.State == checks.ServerDown && server.DownSince.IsZero() {
			server.DownSince = now
		}
		r.scratch = append(r.scratch, server)
	}
}

func (r *serverRoster) downSince(backend, name string) time.Time {
	if r.last != nil {
		if i := slices.IndexFunc(r.last.List, func(s checks.ProxyServer) bool { return s.Backend == backend && s.Name == name }); i >= 0 {
			return r.last.List[i].DownSince
		}
	}
	return time.Time{}
}

// RuntimeSocket returns the path of the socket that the check reads, or "".
func (o *options) RuntimeSocket() string { return o.Socket }
