package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/sys/prose"
	"rhid/services"
)

const namePrefix = "name:"

func explainSubjects(s *control.Status) []string {
	all := serviceNames(s)
	if s.DNS != nil {
		for _, n := range s.DNS.Names {
			all = append(all, namePrefix+n.Name)
		}
	}
	return all
}

// printNames shows the DNS server and the steered names. Unless list is set, many healthy names are only counted.
func printNames(p page, dns *control.DNS, list bool, now time.Time) {
	if dns == nil {
		if list {
			p.say("no names: the configuration has no dns section")
		}
		return
	}
	p.say("DNS server: %s; client prefixes: %d", dnsServerText(dns, now), dns.ClientPrefixes)
	if l := dns.Latency; l != nil {
		p.say("latency: %d of at most %d resolver networks, %d with a faster path; chosen by %s%s",
			l.Resolvers, l.Limit, l.Steered, l.Chooser, prefixed("; cannot probe from ", l.Error))
	}
	if len(dns.Names) == 0 {
		p.say("this node has no answer table yet")
	}
	var affected, healthy [][]string
	omitted := 0
	unverified := 0
	for _, n := range dns.Names {
		switch {
		case n.NeedsAttention():
			affected = append(affected, nameRows(n)...)
		case list || len(dns.Names) <= maxListedRows:
			healthy = append(healthy, nameRows(n)...)
		default:
			omitted++
			if slices.ContainsFunc(n.Sites, control.DNSSite.IsUnverified) {
				unverified++
			}
		}
	}
	tableIfAny(p, "NAME SITE STATE ANSWERS NOTE", slices.Concat(affected, healthy))
	if unverified > 0 {
		p.say("%d of %d names have no known fault, but %d of them are unverified: rhid status names", omitted, len(dns.Names), unverified)
	} else if omitted > 0 {
		p.say("%d of %d names are normal in every site: rhid status names", omitted, len(dns.Names))
	}
	fmt.Fprintln(p)
}

func dnsServerText(dns *control.DNS, now time.Time) string {
	text := "listening on " + cmp.Or(strings.Join(prose.Strings(dns.Listening), ", "), "no address")
	switch {
	case !dns.Connected:
		text = "NOT CONNECTED for " + age(dns.Since, now)
	case !dns.Current:
		text += ", without the latest answers"
	}
	return text + prefixed("; ", dns.Error)
}

func nameRows(n control.DNSName) [][]string {
	if n.BackupOf != "" {
		return [][]string{{n.Name, "-", "-", "-", "backup of " + n.BackupOf}}
	}
	var rows [][]string
	for _, site := range n.Sites {
		eligible := 0
		for _, a := range site.Answers {
			if a.Eligible {
				eligible++
			}
		}
		rows = append(rows, []string{n.Name, site.Site, siteState(site), fmt.Sprintf("%d/%d", eligible, len(site.Answers)), siteNote(n, site)})
	}
	return rows
}

// siteState calls a site normal only if its addresses are known to work.
func siteState(site control.DNSSite) string {
	if site.IsUnverified() {
		return string(control.StateUnverified)
	}
	return string(site.State)
}

func siteNote(n control.DNSName, site control.DNSSite) string {
	var notes []string
	switch {
	case n.AllDown:
		notes = append(notes, "ALL DOWN")
	case n.Shift != nil && n.Shift.To == site.Site:
		notes = append(notes, fmt.Sprintf("%d%% shifted here", n.Shift.Percent))
	case n.Pin == site.Site:
		notes = append(notes, "pinned")
	case n.Active == site.Site:
		notes = append(notes, "active")
	}
	if site.Shed > 0 {
		notes = append(notes, fmt.Sprintf("sheds %d%%", site.Shed))
	}
	notes = append(notes, site.Reason)
	for _, a := range site.Answers {
		lacksEvidence := a.IsUnverified() && site.IsUnverified() && !a.LinkImpaired()
		if (a.AddressImpaired() || lacksEvidence) && !slices.Contains(notes, a.Detail) {
			notes = append(notes, a.Detail)
		}
		if note := fmt.Sprintf("link %s: %s", a.Link, a.LinkState); a.LinkImpaired() && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
		if note := fmt.Sprintf("link %s: load %s, sheds %d%%", a.Link, a.LinkLoad, a.LinkShed); a.LinkLoaded() && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	if site.Shed > 0 || slices.ContainsFunc(site.Answers, func(a control.DNSAnswer) bool { return a.LinkShed > 0 }) {
		notes = append(notes, "the share is of all possible client networks, not of the traffic")
	}
	return prose.Join("; ", notes...)
}

func explainName(cmd *cobra.Command, name, clientText string) error {
	if strings.Trim(name, ".") == "" {
		return usagef("the name is missing; write name:NAME")
	}
	address, err := control.ParseDNSClient(clientText)
	if err != nil {
		return usagef("--client: %v", err)
	}
	e, err := client(cmd).ExplainName(cmd.Context(), name, address)
	if err != nil {
		return err
	}
	return show(cmd, e, false, func(p page) { printNameExplanation(p, e) })
}

// describeAnswers says which addresses a name's clients may get.
func describeAnswers(name *control.DNSName) string {
	if name.BackupOf != "" {
		return "is the backup of " + name.BackupOf
	}
	var sites []string
	for _, site := range name.Sites {
		var addresses []string
		for _, a := range site.Answers {
			if a.Eligible {
				addresses = append(addresses, a.Address.String())
			}
		}
		if len(addresses) > 0 {
			sites = append(sites, fmt.Sprintf("site %s (%s)", site.Site, strings.Join(addresses, ", ")))
		}
	}
	text := "can be answered with " + cmp.Or(strings.Join(sites, " or "), "no address")
	if name.AllDown {
		return "is down in every site, and " + text
	}
	return text
}

func printNameExplanation(p page, e control.NameExplanation) {
	p.say("%s %s; TTL %ds", e.Name.Name, describeAnswers(&e.Name), e.Name.TTL)
	if c := e.Client; c != nil {
		p.say("client %s: region %s, ISP %s", c.Address, cmp.Or(c.Region, "unknown"), cmp.Or(c.ISP, "unknown"))
		fmt.Fprintln(p)
		tableOf(p, "TYPE ANSWER SITE SCOPE WHY", c.Results, func(r control.DNSResult) []string {
			others := prefixed("; followed by ", strings.Join(prose.Strings(r.Others), ", "))
			return []string{r.Type, r.Address.String(), r.Site, r.Scope.String(), r.Reason + ": " + r.Detail + others}
		})
		printResolver(p, c.Resolver)
	}
	name := *cmp.Or(e.Main, &e.Name)
	var sites, answers [][]string
	for _, site := range name.Sites {
		sites = append(sites, []string{site.Site, siteState(site), fmt.Sprint(site.Score), siteNote(name, site)})
		for _, a := range site.Answers {
			answers = append(answers, []string{
				a.Address.String(), site.Site, cmp.Or(a.ISP, "-"), cmp.Or(a.Link, "-"), fmt.Sprint(a.Weight), yesNo(a.Eligible),
				cmp.Or(string(a.State), "-"), a.Detail,
			})
		}
	}
	fmt.Fprintln(p)
	table(p, "SITE STATE SCORE NOTE", sites)
	if e.Main == nil && p.wide() { // eligibility describes only the main name
		fmt.Fprintln(p)
		table(p, "ADDRESS SITE ISP LINK WEIGHT ELIGIBLE STATE EVIDENCE", answers)
	}
}

func printResolver(p page, r *control.DNSResolver) {
	if r == nil {
		return
	}
	fmt.Fprintln(p)
	p.say("resolver network %s, probed at %s; queries with a client subnet ignore these round trips", r.Network, r.Target)
	tableOf(p, "SITE LINK RTT RANGE NOTE", r.Paths, func(path control.DNSRoundTrip) []string {
		median := "-"
		spread := "-"
		note := "not measured"
		if path.MedianMS > 0 {
			median = fmt.Sprintf("%.1fms", path.MedianMS)
			spread = fmt.Sprintf("%.1f-%.1fms", path.MinMS, path.MaxMS)
			note = ""
		}
		if path.Silent {
			note = "no reply"
		} else if path.Preferred {
			note = "preferred"
		}
		return []string{path.Site, cmp.Or(path.Link, "-"), median, spread, note}
	})
}

func printNameEffects(p page, effects []services.NameEffect) {
	if len(effects) == 0 {
		return
	}
	fmt.Fprintln(p)
	tableOf(p, "NAME NOW THEN EFFECT", effects, func(e services.NameEffect) []string {
		note := "stays"
		switch {
		case e.Lost:
			note = "LOST: clients get an address that is down"
		case e.Moves:
			note = "moves as cached answers expire"
		}
		return []string{e.Name, listOrDash(e.Before), listOrDash(e.After), note}
	})
}
