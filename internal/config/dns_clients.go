package config

import (
	"fmt"
	"maps"
	"slices"

	"rhid/internal/config/strict"
	"rhid/internal/dns/clients"
)

// LoadClients reads the client file or database, which may take seconds. It returns nil if d is nil or has neither.
func (d *DNS) LoadClients() (locations *clients.Map, err error) {
	switch {
	case d == nil || d.Clients == nil:
	case d.Clients.File != "":
		locations, err = clients.LoadCSV(d.Clients.File)
	default:
		var isps []string
		for name := range d.Names {
			for _, answer := range name.Answers {
				isps = append(isps, answer.ISP)
			}
		}
		locations, err = clients.LoadMMDB(d.Clients.MMDB, slices.Sorted(maps.Keys(d.Regions)), isps)
	}
	if err != nil {
		return nil, fmt.Errorf("dns.clients: %w", err)
	}
	return locations, nil
}

// DNSClients names the source of the clients' locations.
type DNSClients struct {
	File string `yaml:"file" doc:"CSV file with the columns prefix, region and ISP"`
	MMDB string `yaml:"mmdb" default:"" doc:"MaxMind database, in place of file"`
}

func (d *dnsValidator) locations(p strict.Path, conf *DNS) {
	switch c, at := conf.Clients, p.With("clients"); {
	case c == nil:
		d.refuse(len(conf.Regions) > 0, p.With("regions"), "have no effect without clients, which gives each network its region")
	case count(c.File != "", c.MMDB != "") != 1:
		d.fail(at, "needs either file or mmdb")
	case c.File != "":
		d.absolute(at.With("file"), c.File)
	default:
		d.absolute(at.With("mmdb"), c.MMDB)
	}
	seen := map[string]strict.Path{}
	for _, region := range slices.Sorted(maps.Keys(conf.Regions)) {
		at, sites := p.With("regions", region), conf.Regions[region]
		unique(d.validator, seen, at, clients.Normalise(region), "regions are case-insensitive, and there is a region %q already", region)
		d.refuse(len(sites) == 0, at, "must not be empty")
		twice(d.validator, at, sites)
		for i, site := range sites {
			d.known(at.With(i), "site", site, d.siteNames)
		}
	}
}
