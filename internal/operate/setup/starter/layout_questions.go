package starter

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// LayoutQuestions returns the questions of `rhid init`. They extend Questions: an answer can name sites and services.
func (s *Setup) LayoutQuestions() []*Question {
	questions := s.Questions()
	var bgpQuestions []*Question
	for _, q := range questions {
		switch q.Flag {
		case "node":
			q.Help = "a load balancer's host name and address, as `NAME=ADDRESS` or SITE:NAME=ADDRESS"
			q.parse = s.parseSites
		case "router":
			q.Help = "`address` of a BGP router, or SITE=ADDRESS; may be repeated"
			q.parse = s.parseSiteRouters
			q.owners = s.siteOwners
		case "router-asn":
			q.Help = "AS `number` of the routers, or SITE=NUMBER"
			q.parse = s.parseSiteASNs(func(site *Site, asn uint32) { site.RouterASN = asn })
		case "asn":
			q.Help = "AS `number` of the nodes, or SITE=NUMBER"
			q.parse = s.parseSiteASNs(func(site *Site, asn uint32) { site.ASN = asn })
		case "vip":
			q.Help = "virtual IP `address`, or SERVICE=ADDRESS; may be repeated"
			q.parse = s.parseServices
		case "port":
			q.Help = "TCP `port`, PORT/udp, or SERVICE=PORT; a service's first is health-checked"
			q.Prompt = "Its ports, with /udp after those of UDP"
			q.parse = s.parseServicePorts
			q.owners = s.serviceOwners
		}
		if slices.Contains([]string{"router", "router-asn", "asn"}, q.Flag) {
			q.Irrelevant = s.onlyForBGP
			bgpQuestions = append(bgpQuestions, q)
		}
	}
	questions = slices.Insert(questions, 1, s.protocolQuestion(bgpQuestions)) // after the nodes
	return slices.Concat(questions, s.ospfQuestions(), []*Question{s.mainQuestion(), s.AllowQuestion(), s.haproxyQuestion(), s.keepQuestion()})
}

func (s *Setup) mainQuestion() *Question {
	return &Question{
		Flag:    "main",
		Help:    "the service's main `node`, or SERVICE=NODE; the nodes in turn by default",
		Prompt:  "The main node of each service",
		Example: "atm=lb-1",
		Obvious: func() bool { return len(s.services) < 2 },
		Propose: func() string {
			var pairs []string
			for _, service := range s.Services() {
				pairs = append(pairs, service.Name+"="+service.main)
			}
			return strings.Join(pairs, ",")
		},
		parse: s.parseMainNodes,
	}
}

func (s *Setup) parseSites(words []string) error {
	s.givenNames = nil
	for _, word := range words {
		name, _, _ := strings.Cut(nodeLabel.ReplaceAllString(word, "$2"), "=")
		s.givenNames = append(s.givenNames, name)
	}
	return declare(words, nodeLabel, s.parseNode, &s.Nodes, func(name string, nodes []Node) {
		s.sites = append(s.sites, Site{Name: cmp.Or(name, defaultSite), Nodes: nodes})
	})
}

func (s *Setup) parseServices(words []string) error {
	return declare(words, valueLabel, s.parseVIP, &s.VIPs, func(name string, vips []netip.Prefix) {
		s.services = append(s.services, Service{Name: cmp.Or(name, s.Service), VIPs: vips})
	})
}

func (s *Setup) siteOwners() owners {
	sites := owners{kind: "site", flag: "node"}
	for _, site := range s.sites {
		sites.names = append(sites.names, site.Name)
	}
	return sites
}

func (s *Setup) serviceOwners() owners {
	services := owners{kind: "service", flag: "vip"}
	for _, service := range s.services {
		services.names = append(services.names, service.Name)
	}
	return services
}

func (s *Setup) parseSiteRouters(words []string) error {
	bySite, err := distribute(words, s.siteOwners(), true, func(routers *[]netip.Addr) func([]string) error {
		return parseEach(s.parseAddress, routers)
	})
	for i, routers := range bySite {
		s.sites[i].Routers = routers
		for _, router := range routers {
			if !slices.Contains(s.Routers, router) {
				s.Routers = append(s.Routers, router)
			}
		}
	}
	return err
}

func (s *Setup) parseSiteASNs(set func(*Site, uint32)) func([]string) error {
	return func(words []string) error {
		bySite, err := distribute(words, s.siteOwners(), true, oneASN)
		for i, asn := range bySite {
			set(&s.sites[i], asn)
		}
		return err
	}
}

func (s *Setup) parseMainNodes(words []string) error {
	byService, err := distribute(words, s.serviceOwners(), false, s.oneNode)
	for i, node := range byService {
		s.services[i].main = node
	}
	return err
}

func (s *Setup) oneNode(field *string) func([]string) error {
	return func(words []string) error {
		*field = strings.Join(words, ",")
		if len(s.Nodes) > 0 && !slices.Contains(s.Order(), *field) {
			return fmt.Errorf("%q is not one node; choose among %s", *field, strings.Join(s.Order(), ", "))
		}
		return nil
	}
}
