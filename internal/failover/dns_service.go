package failover

import (
	"rhid/services"
)

// steeredService is a service's part in DNS steering.
type steeredService struct {
	listed bool // by some name, even as optional
	// companions are the services, including this one, of the names that require it.
	companions map[string]bool
	siteLocal  bool // its election never moves it to another site
	overloaded bool // only overload, or the hold-down after it, keeps it from being ready
}

func (e *Engine) markSteeredServices() {
	cfg := e.node.Config()
	listed, parts := cfg.DNS.Services(), map[string][]*service{}
	for _, s := range e.ordered {
		conf := s.Model.Conf
		if s.dns = (steeredService{listed: listed[conf.Of()], overloaded: s.dns.overloaded}); s.dns.listed {
			s.dns.companions, s.dns.siteLocal = map[string]bool{}, conf.Scope == "site" || len(cfg.SitesOf(conf)) == 1
			parts[conf.Of()] = append(parts[conf.Of()], s)
		}
	}
	for name := range cfg.DNS.Names {
		var required []*service
		for _, configured := range name.Services {
			required = append(required, parts[configured]...)
		}
		for _, s := range required {
			for _, companion := range required {
				s.dns.companions[companion.name] = true
			}
		}
	}
}

// otherSiteHasDNSClients reports that another site, at least that fit, serves a name that requires a site-local
// service. The service's own election does not see that site, but must keep a recovered node in hold-down for it.
func (e *Engine) otherSiteHasDNSClients(s *service, least services.Fitness, coldStart bool) bool {
	if !s.dns.siteLocal {
		return false
	}
	for n := range e.node.LivePeers {
		for name := range s.dns.companions {
			peer := n.Says(name)
			serves, startedTogether := peer.Out() && peer.Fitness >= least, coldStart && peer.Young
			if n.Site != e.node.Model.Self.Site && serves && !startedTogether {
				return true
			}
		}
	}
	return false
}

// keepOverloadReason labels the hold-down that follows overload as overload. The site gets its
// DNS clients back in steps; any other hold-down would take all of them away.
func (s *service) keepOverloadReason(state *services.State) {
	if s.dns.overloaded && state.Code == services.CodeFailback {
		state.Code = services.CodeOverloaded
	}
	s.dns.overloaded = s.dns.listed && state.Code == services.CodeOverloaded
}
