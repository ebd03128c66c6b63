package starter

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
)

// OSPF has the answers of a cluster that announces its VIPs through a routing daemon on each host.
type OSPF struct {
	Daemon     string // routerconf.FRR or routerconf.BIRD
	FRRVersion string // empty if it is not known

	hostInterfaces   []string // of each of Setup.Nodes
	routerInterfaces []string // of each of Setup.Sites
	areas            []string // of each of Setup.Sites; nil or empty for the backbone
	areaTypes        []string // of each of Setup.Sites; nil or empty for a normal area
}

// UsesOSPF reports whether the cluster uses OSPF instead of BGP.
func (s *Setup) UsesOSPF() bool { return s.OSPF.Daemon != "" }

func (s *Setup) onlyForBGP() string {
	if s.UsesOSPF() {
		return "is for BGP, and OSPF does not need it; leave it out"
	}
	return ""
}

func (s *Setup) onlyForOSPF() string {
	if !s.UsesOSPF() {
		return "is for OSPF; add --ospf frr or --ospf bird, or leave it out"
	}
	return ""
}

// protocolQuestion chooses between BGP and OSPF. It is not asked if a flag has answered one of the questions about BGP.
func (s *Setup) protocolQuestion(bgpQuestions []*Question) *Question {
	return &Question{
		Flag:    "ospf",
		Help:    "use OSPF instead of BGP, through this routing `daemon` on each host: frr or bird",
		Prompt:  "OSPF instead of BGP? Answer no, or the hosts' routing daemon, frr or bird",
		Example: routerconf.FRR,
		Propose: func() string { return answerNo },
		Obvious: func() bool {
			return slices.ContainsFunc(bgpQuestions, func(q *Question) bool { return len(q.Words) > 0 })
		},
		parse: func(words []string) error {
			switch answer := strings.ToLower(strings.Join(words, ",")); answer {
			case answerNo:
				s.OSPF.Daemon = ""
			case routerconf.FRR, routerconf.BIRD:
				s.OSPF.Daemon = answer
			default:
				return fmt.Errorf("%q is not a routing daemon for the hosts; choose frr or bird", answer)
			}
			return nil
		},
	}
}

// ospfQuestions returns the questions that only OSPF has. They must follow those about the nodes and the VIPs.
func (s *Setup) ospfQuestions() []*Question {
	questions := []*Question{
		{
			Flag:    "interface",
			Help:    "with --ospf: `name` of the hosts' interface towards the routers, or NODE=NAME",
			Prompt:  "The hosts' interface towards the routers",
			Example: "ens3",
			parse: func(words []string) (err error) {
				s.OSPF.hostInterfaces, err = distribute(words, owners{kind: "node", flag: "node", names: s.Order()}, true, oneInterface)
				return err
			},
		},
		{
			Flag:    "router-interface",
			Help:    "with --ospf: `name` of the routers' interface towards the hosts, or SITE=NAME",
			Prompt:  "The routers' interface towards the hosts",
			Example: "vlan10",
			parse: func(words []string) (err error) {
				s.OSPF.routerInterfaces, err = distribute(words, s.siteOwners(), true, oneInterface)
				return err
			},
		},
		s.areaQuestion(),
		s.areaTypeQuestion(),
		{
			Flag:    "frr-version",
			Help:    "with --ospf: FRR's `version`, as 8.4; it decides the OSPFv3 commands and authentication",
			Prompt:  "The version of FRR",
			Propose: func() string { return "8.4" },
			Obvious: func() bool { return s.OSPF.Daemon != routerconf.FRR && s.Vendor != routerconf.FRR },
			parse:   oneChecked(config.CheckFRRVersion, &s.OSPF.FRRVersion),
		},
	}
	for _, q := range questions {
		q.Irrelevant = s.onlyForOSPF
	}
	return questions
}

func (s *Setup) areaQuestion() *Question {
	return &Question{
		Flag:    "area",
		Help:    "with --ospf: `ID` of the hosts' OSPF area, or SITE=ID; 0 by default",
		Prompt:  "The OSPF area of that link",
		Propose: func() string { return backbone },
		parse:   s.parseForSites(routerconf.CheckArea, &s.OSPF.areas),
	}
}

func (s *Setup) areaTypeQuestion() *Question {
	check := func(answer string) error {
		if answer != config.AreaNormal && answer != config.AreaNSSA {
			return errors.New("is not a type of area that carries VIPs; choose normal or nssa")
		}
		return nil
	}
	return &Question{
		Flag:    "area-type",
		Help:    "with --ospf: `type` of that area, normal or nssa, or SITE=TYPE; normal by default",
		Prompt:  "The type of that area, normal or nssa",
		Propose: func() string { return config.AreaNormal },
		Obvious: func() bool {
			return !slices.ContainsFunc(s.OSPF.areas, func(area string) bool { return !isBackbone(area) })
		},
		parse: func(words []string) error {
			if err := s.parseForSites(check, &s.OSPF.areaTypes)(words); err != nil {
				return err
			}
			for i, areaType := range s.OSPF.areaTypes {
				if areaType == config.AreaNSSA && isBackbone(s.siteLink(i).Area) {
					return fmt.Errorf("the site %s is in area 0, which cannot be an NSSA; give its area with --area", s.sites[i].Name)
				}
			}
			return nil
		},
	}
}

// parseForSites returns a parser that stores one checked value for each site. A site that gets none has an empty one.
func (s *Setup) parseForSites(check func(string) error, field *[]string) func([]string) error {
	return func(words []string) (err error) {
		*field, err = distribute(words, s.siteOwners(), false, func(value *string) func([]string) error { return oneChecked(check, value) })
		return err
	}
}

func oneInterface(field *string) func([]string) error {
	return func(words []string) error {
		*field = strings.Join(words, ",")
		if !config.IsRouterInterface(*field) {
			return fmt.Errorf("%q is not the name of one interface", *field)
		}
		return nil
	}
}

// oneChecked returns a parser that stores an answer if it passes a check.
func oneChecked(check func(string) error, field *string) func([]string) error {
	return func(words []string) error {
		answer := strings.Join(words, ",")
		if err := check(answer); err != nil {
			return fmt.Errorf("%q %w", answer, err)
		}
		*field = answer
		return nil
	}
}
