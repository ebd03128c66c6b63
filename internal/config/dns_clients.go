package config

import (
	"fmt"
	"maps"
	"slices"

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
