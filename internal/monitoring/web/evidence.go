package web

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/api/control"
)

const maxEvidenceRows = 4 // ports of one service in the map

// evidenceRow is one port of one VIP, under its service in the map.
type evidenceRow struct {
	VIP   netip.Prefix
	Port  int
	UDP   bool
	Cells []evidenceCell
}

// evidenceCell is the evidence for the clients of one site, or of all sites if they agree.
type evidenceCell struct {
	control.Evidence

	Columns int
}

// urgency puts failing ports first, and then those that no site shows to work.
func (r *evidenceRow) urgency() int {
	switch {
	case slices.ContainsFunc(r.Cells, func(c evidenceCell) bool { return c.Fails() }):
		return 2
	case slices.ContainsFunc(r.Cells, func(c evidenceCell) bool { return c.State == control.StateUp }):
		return 0
	default:
		return 1
	}
}

// evidenceRows arranges a service's evidence by port and site, the most urgent port first.
func (v *view) evidenceRows(s *control.Service) []evidenceRow {
	type port struct {
		vip    netip.Prefix
		number int
		udp    bool
	}
	var rows []evidenceRow
	index := map[port]int{}
	for _, e := range s.Evidence {
		key := port{vip: e.VIP, number: e.Port, udp: e.UDP}
		if _, known := index[key]; !known {
			index[key] = len(rows)
			rows = append(rows, evidenceRow{VIP: e.VIP, Port: e.Port, UDP: e.UDP})
		}
		r := &rows[index[key]]
		r.Cells = append(r.Cells, evidenceCell{Evidence: e})
	}
	for i := range rows {
		rows[i].Cells = v.alignWithSites(rows[i].Cells)
	}
	slices.SortStableFunc(rows, func(a, b evidenceRow) int { return cmp.Compare(b.urgency(), a.urgency()) })
	return rows
}

// alignWithSites returns a cell for each site of the map, or a single cell if all sites have the same evidence.
func (v *view) alignWithSites(cells []evidenceCell) []evidenceCell {
	first := cells[0]
	differs := func(c evidenceCell) bool {
		return c.State != first.State || c.Basis != first.Basis || c.Cause != first.Cause || !slices.Equal(c.Nodes, first.Nodes)
	}
	if len(v.Sites) == 0 || !slices.ContainsFunc(cells, differs) {
		first.Site = ""
		first.Columns = len(v.Hosts)
		return []evidenceCell{first}
	}
	aligned := make([]evidenceCell, len(v.Sites))
	for i := range v.Sites {
		if at := slices.IndexFunc(cells, func(c evidenceCell) bool { return c.Site == v.Sites[i].Site }); at >= 0 {
			aligned[i] = cells[at]
		}
		aligned[i].Columns = v.Sites[i].Hosts
	}
	return aligned
}

// ListedEvidence returns the ports that the map has room for.
func (r row) ListedEvidence() []evidenceRow {
	return r.Evidence[:min(len(r.Evidence), maxEvidenceRows)]
}

// OmittedEvidence counts the ports that ListedEvidence leaves out.
func (r row) OmittedEvidence() int { return len(r.Evidence) - len(r.ListedEvidence()) }

// portName returns a port with its VIP, as in "192.0.2.1 TCP 443". Either may be missing.
func portName(vip netip.Prefix, port int, isUDP bool) string {
	var words []string
	if vip.IsSingleIP() {
		words = append(words, vip.Addr().String())
	} else if vip.IsValid() {
		words = append(words, vip.String())
	}
	protocol := "TCP"
	if isUDP {
		protocol = "UDP"
	}
	if port != 0 {
		words = append(words, protocol+"\u00a0"+strconv.Itoa(port))
	}
	return strings.Join(words, " ")
}

// describeEvidence says in a few words what a port's state rests on.
func (c catalogue) describeEvidence(e control.Evidence) string {
	key := string(e.Basis)
	if e.Port == 0 && c.lookup("basis", key+".no-port") != "" {
		key += ".no-port"
	}
	text := strings.Replace(c.lookup("basis", key), "{nodes}", strings.Join(e.Nodes, ", "), 1)
	if text == "" {
		return e.Detail
	}
	text = strings.Replace(text, "{percent}", strconv.Itoa(e.LostPercent), 1)
	if symptom := c.lookup("symptom", e.Cause); symptom != "" {
		return c.format("page.because", text, symptom)
	}
	return text
}
