package web

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/api/controlhttp"
)

// Role is an access level. Each role includes the permissions of the lower ones.
type Role int

// The roles.
const (
	Anybody  Role = iota // may query liveness and readiness
	Viewer               // may read everything
	Operator             // may also run a health check on demand
)

func (r Role) String() string { return [...]string{"anybody", "viewer", "operator"}[r] }

// Access lists the role grants. With no grants the listener is on loopback, and local clients are Viewers.
type Access []Grant

// Grant gives a role to clients that present the token, or a certificate with one of the names.
type Grant struct {
	Role  Role
	Token string // empty disables token authentication
	Names []string
}

// role returns the highest role that the request's credentials grant.
func (a *Access) role(r *http.Request) Role {
	if len(*a) == 0 {
		if isLocalHost(r.Host) {
			return Viewer
		}
		return Anybody
	}
	token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !bearer {
		_, token, _ = r.BasicAuth() // for browsers
	}
	var names []string
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		c := r.TLS.VerifiedChains[0][0]
		names = append(c.DNSNames, c.Subject.CommonName) //nolint:gocritic // a grant may match a DNS name or the common name
	}
	best := Anybody
	for _, g := range *a {
		named := slices.ContainsFunc(names, func(n string) bool { return slices.Contains(g.Names, n) })
		if named || (g.Token != "" && controlhttp.SameToken(token, g.Token)) {
			best = max(best, g.Role)
		}
	}
	return best
}

// isLocalHost reports whether a Host header is an IP address or localhost. This blocks DNS rebinding, where
// the header carries the foreign site's name.
func isLocalHost(host string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || host == "localhost"
}
