package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/dns/clients"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
)

// DNS is the state of DNS steering; zero without a dns section. Its table and client map are never modified.
type DNS struct {
	Table   *policy.Table // nil until this node has settled
	Clients *clients.Map  // nil without a client file

	ClientsError    string // why the client file was last rejected
	ClientsFailedAt time.Time
	OtherClientData map[string]time.Time // the live peers whose client data differs, and since when

	Server      *feed.Status // nil in simulations
	BehindSince time.Time    // since when the server lacks the latest table
}

// dnsServerGrace lets the DNS process start or restart without an alarm.
const dnsServerGrace = 5 * time.Second

// dnsClientsGrace lets a new client file be reloaded on one node after another without an alarm.
const dnsClientsGrace = time.Minute

func (s *Snapshot) dnsAlarms() []control.Alarm {
	d := &s.DNS
	alarms := d.clientDataAlarms(s.Now)
	if d.Table != nil {
		alarms = slices.Concat(d.nameAlarms(), d.addressAlarms(), d.familyAlarms(), alarms)
	}
	add := func(code string, since time.Time, detail string) {
		alarms = append(alarms, control.Alarm{Code: code, What: s.Model.Self.Name, Since: since, Detail: detail})
	}
	if d.ClientsError != "" {
		fallback := "; the last valid client data stays in use"
		if d.Clients == nil {
			fallback = "; answers ignore region and ISP"
		}
		add(control.AlarmDNSClients, d.ClientsFailedAt, d.ClientsError+fallback)
	}
	overdue := func(since time.Time) bool { return !since.IsZero() && s.Now.Sub(since) >= dnsServerGrace }
	switch server := d.Server; {
	case server == nil:
	case !server.Connected:
		if overdue(server.Since) {
			add(control.AlarmDNSServerDown, server.Since, "rhid dns is not connected to "+s.Model.Config.DNS.Socket)
		}
	case overdue(d.BehindSince):
		add(control.AlarmDNSStale, d.BehindSince, cmp.Or(server.Error, "rhid dns has not confirmed the latest answer table"))
	case server.Error != "" && d.BehindSince.IsZero():
		add(control.AlarmDNSServerDown, server.Since, server.Error)
	}
	return alarms
}

// nameAlarms returns one alarm for each zone with names that no site can serve. The services'
// own alarms miss the case in which each site lacks a different service, or its links.
func (d *DNS) nameAlarms() []control.Alarm {
	var alarms []control.Alarm
	for _, zone := range d.Table.Zones {
		var down []*policy.Name
		for i := range zone.Names {
			if isDownEverywhere(&zone.Names[i]) {
				down = append(down, &zone.Names[i])
			}
		}
		if down == nil {
			continue
		}
		var causes []string
		for _, site := range slices.Sorted(maps.Keys(down[0].Sites)) {
			causes = append(causes, fmt.Sprintf("%s (%s)", site, down[0].Sites[site].Reason))
		}
		detail := down[0].Name + " is down in " + strings.Join(causes, ", ")
		if len(down) > 1 {
			detail += fmt.Sprintf("; and %d more", len(down)-1)
		}
		alarms = append(alarms, control.Alarm{Code: control.AlarmDNSNameDown, What: zone.Zone, Detail: detail})
	}
	return alarms
}

func isDownEverywhere(name *policy.Name) bool {
	for _, site := range name.Sites {
		if site.State != policy.Down {
			return false
		}
	}
	return len(name.Sites) > 0
}

// familyAlarms returns one alarm for each zone with names whose A or AAAA clients cannot leave a drained or failed site.
func (d *DNS) familyAlarms() []control.Alarm {
	var alarms []control.Alarm
	for _, zone := range d.Table.Zones {
		var details []string
		drill := true
		for i := range zone.Names {
			name := &zone.Names[i]
			for _, family := range steering.Stranded(name, d.Table.Links) {
				details = append(details, fmt.Sprintf("%s has %s answers only in %s, and still gives them",
					name.Name, family.Type, describeUnusableSites(name, family.Sites)))
				drill = drill && slices.ContainsFunc(family.Sites, func(site string) bool { return name.Sites[site].OnlyDrilled })
			}
		}
		if details == nil {
			continue
		}
		if len(details) > 1 {
			details[0] += fmt.Sprintf("; and %d more", len(details)-1)
		}
		alarms = append(alarms, control.Alarm{Code: control.AlarmDNSFamilyDown, What: zone.Zone, Detail: details[0], Drill: drill})
	}
	return alarms
}

func describeUnusableSites(name *policy.Name, sites []string) string {
	described := make([]string, len(sites))
	for i, site := range sites {
		cause := "their link is down"
		if h := name.Sites[site]; h.State == policy.Drained || h.State == policy.Down {
			cause = h.Reason
		} else if len(name.Impaired) > 0 {
			cause = "they are unreachable, or their link is down"
		}
		described[i] = fmt.Sprintf("%s (%s)", site, cause)
	}
	return strings.Join(described, ", ")
}

func (d *DNS) clientDataAlarms(now time.Time) []control.Alarm {
	var alarms []control.Alarm
	for _, peer := range slices.Sorted(maps.Keys(d.OtherClientData)) {
		if since := d.OtherClientData[peer]; now.Sub(since) >= dnsClientsGrace {
			detail := "its client data differs from this node's, so the two may give a client different answers"
			alarms = append(alarms, control.Alarm{
				Code: control.AlarmDNSClientsDiffer, What: peer, Since: since, Detail: detail,
				AffectedNode: peer,
			})
		}
	}
	return alarms
}
