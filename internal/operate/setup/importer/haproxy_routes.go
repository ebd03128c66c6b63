package importer

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// This file finds the ports of a VIP, and the backends to which HAProxy sends the clients of each.

// haproxyRoute says where the clients of one port go.
type haproxyRoute struct {
	port     int
	frontend *haproxySection
	backends []*haproxySection // in the order of the rules; empty if HAProxy answers by itself
	binds    []*directive      // the port's own line, and those of this HAProxy to which its servers lead back
}

// routesOf returns the routes of a VIP in the order of their ports. It leaves out the ports that are not for clients.
// The clients arrive on one of the devices.
func (f *haproxyFile) routesOf(vip netip.Addr, devices ...string) (routes []haproxyRoute) {
	for _, l := range f.listenersAt(vip, devices) {
		if l.frontend.isOnlyForOperators() {
			f.leaveOut(l.frontend, "has no servers, and is taken for a page of statistics or of health")
			continue
		}
		var binds []*directive
		reached := f.follow(haproxyClient{haproxyListener: &l, destination: vip}, map[*haproxySection]bool{}, &binds)
		backends := slices.DeleteFunc(slices.Clone(reached), func(b *haproxySection) bool { return !f.isWorthChecking(b) })
		answersItself := l.frontend.answersItself() || slices.ContainsFunc(reached, (*haproxySection).answersItself)
		if len(backends) == 0 && !answersItself {
			f.leaveOut(l.frontend, "has a port whose clients reach no server, so that port is left out")
			continue
		}
		if l.ip == vip && !l.hasOption("transparent") {
			f.actionf(l.bind, "a standby can bind the VIP only with the sysctl ip_nonlocal_bind; keep that, or add transparent to this line")
		}
		routes = append(routes, haproxyRoute{port: l.port, frontend: l.frontend, backends: backends, binds: binds})
	}
	return routes
}

// follow returns the backends that a client may reach. A backend that only leads back to this HAProxy, as for routing
// by SNI, stands for the backends behind it. Each bind line on the way is added to binds.
func (f *haproxyFile) follow(client haproxyClient, seen map[*haproxySection]bool, binds *[]*directive) (reached []*haproxySection) {
	*binds = append(*binds, client.bind)
	for _, backend := range f.choose(client) {
		if seen[backend] {
			continue
		}
		seen[backend] = true
		servers := backend.servers()
		if len(servers) == 0 || slices.ContainsFunc(servers, func(server *directive) bool { return f.localListener(server) == nil }) {
			reached = append(reached, backend)
			continue
		}
		for _, server := range servers {
			reached = append(reached, f.follow(haproxyClient{haproxyListener: f.localListener(server)}, seen, binds)...)
		}
	}
	return reached
}

// choose applies a frontend's rules, and returns each backend that they may select for a client.
func (f *haproxyFile) choose(client haproxyClient) (chosen []*haproxySection) {
	for _, rule := range client.frontend.all("use_backend") {
		applies := client.matches(rule.words[min(2, len(rule.words)):])
		if applies == never {
			continue
		}
		if strings.Contains(rule.arg(1), "%") { // If the name leads to no backend, the default one gets the client.
			chosen = append(chosen, f.backendsLike(rule)...)
			if applies == always {
				break
			}
			continue
		}
		chosen = append(chosen, f.backendNamedBy(rule)...)
		if applies == always {
			return chosen
		}
	}
	if rule := client.frontend.setting("default_backend"); rule != nil {
		return append(chosen, f.backendNamedBy(rule)...)
	}
	if client.frontend.keyword() == "listen" {
		chosen = append(chosen, client.frontend)
	}
	return chosen
}

// backendNamedBy returns a list with the backend of a rule, or an empty one after a TODO or an error.
func (f *haproxyFile) backendNamedBy(rule *directive) []*haproxySection {
	name := rule.arg(1)
	at := slices.IndexFunc(f.backends, func(b *haproxySection) bool { return b.name() == name })
	switch {
	case hasUnsetVariable(name):
		reportUnsetVariable(rule, name)
	case at < 0:
		rule.failf("no backend %.60q is defined; if it is in another file, give --haproxy-config the directory of both", name)
	default:
		return f.backends[at : at+1 : at+1]
	}
	return nil
}

// sampleExpression matches what HAProxy replaces in a backend's name for each client, as in be_%[req.hdr(host)].
var sampleExpression = regexp.MustCompile(`%.*\]|%\w*`)

// backendsLike returns the backends that a rule with a computed name may select. It leaves out those that other rules name.
func (f *haproxyFile) backendsLike(rule *directive) []*haproxySection {
	f.notef(rule, "computes the backend's name, so the check reads each backend that fits and that no other rule names")
	fixed := sampleExpression.Split(rule.arg(1), -1)
	isNamed := map[string]bool{}
	for _, frontend := range f.frontends {
		for _, other := range frontend.lines("use_backend", "default_backend") {
			isNamed[other.arg(1)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(f.backends), func(b *haproxySection) bool {
		fits := strings.HasPrefix(b.name(), fixed[0]) && strings.HasSuffix(b.name(), fixed[len(fixed)-1])
		return !fits || isNamed[b.name()] || b.keyword() == "listen"
	})
}

// isWorthChecking reports whether a backend is meant to have a working server. Any other would raise an alarm for good.
func (f *haproxyFile) isWorthChecking(b *haproxySection) bool {
	servers := b.servers()
	isInUse := func(server *directive) bool {
		return server.keyword() == "server-template" || !b.serverHas(server, "disabled", "enabled")
	}
	isChecked := func(server *directive) bool {
		return b.serverHas(server, "check", "no-check") || slices.Contains(server.words, "track")
	}
	switch {
	case len(servers) == 0:
		return false
	case b.isDisabled() || !slices.ContainsFunc(servers, isInUse):
		f.leaveOut(b, "is disabled, or all its servers are")
		return false
	case b.isForHAProxyItself():
		f.leaveOut(b, "has SPOE agents or log servers, which no client reaches")
		return false
	case b.isSample():
		f.leaveOut(b, "is the sample that comes with RHEL's package")
		return false
	case !slices.ContainsFunc(servers, isChecked):
		f.actionf(b.directive, "%.60s has no health checks, so rhid notices dead servers only when clients fail, and never on a standby; "+
			"add check to its server lines", b.name())
	}
	return true
}

func (s *haproxySection) servers() []*directive { return s.all("server", "server-template") }

// serverHas reports whether a server has a switch, by its own line or by default-server.
func (s *haproxySection) serverHas(server *directive, on, off string) (isOn bool) {
	var words []string
	for _, d := range s.lines("default-server") {
		if d.file != server.file || d.line < server.line {
			words = append(words, d.words...)
		}
	}
	for _, word := range append(words, server.words[min(3, len(server.words)):]...) {
		if word == on || word == off {
			isOn = word == on
		}
	}
	return isOn
}

// isForHAProxyItself reports whether a backend's servers take HAProxy's own messages. Before HAProxy 3.1, a backend of
// SPOE agents has the mode tcp, and only its check shows what it is.
func (s *haproxySection) isForHAProxyItself() bool {
	checksAgents := func(option *directive) bool { return option.arg(1) == "spop-check" }
	return isOneOf(s.setting("mode").arg(1), "spop log") || slices.ContainsFunc(s.lines("option"), checksAgents)
}

// serverAddresses returns the IP addresses in all server lines.
func (f *haproxyFile) serverAddresses() (addresses []netip.Addr) {
	for _, backend := range f.backends {
		for _, server := range backend.all("server") {
			if address, _ := parseHAProxyAddress(server.arg(2)); address.ip.IsValid() {
				addresses = append(addresses, address.ip)
			} else if ip, err := netip.ParseAddr(server.arg(2)); err == nil {
				addresses = append(addresses, ip)
			}
		}
	}
	return addresses
}

// isSample reports whether a backend is an unchanged one from the haproxy.cfg of RHEL and Fedora.
func (s *haproxySection) isSample() bool {
	text := s.name()
	for _, server := range s.servers() {
		text += " " + server.arg(2)
	}
	return text == "static 127.0.0.1:4331" || text == "app 127.0.0.1:5001 127.0.0.1:5002 127.0.0.1:5003 127.0.0.1:5004"
}

// answersItself reports whether a section serves clients without a server line, as by a redirect to HTTPS.
func (s *haproxySection) answersItself() bool {
	answers := func(d *directive) bool { return d.keyword() != "http-request" || isOneOf(d.arg(1), "redirect return") }
	return slices.ContainsFunc(s.all("redirect", "dispatch", "http-request"), answers)
}

// isOnlyForOperators reports whether a frontend has no backend, and only shows HAProxy's statistics or health.
func (s *haproxySection) isOnlyForOperators() bool {
	showsStatistics := s.all("stats") != nil
	hasBackend := s.all("server", "server-template", "use_backend", "default_backend") != nil
	inheritsBackend := s.setting("default_backend") != nil
	return !hasBackend && (showsStatistics || (!inheritsBackend && !s.answersItself()))
}
