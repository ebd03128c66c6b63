package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"rhid/internal/config/strict"
	"rhid/internal/dns/clients"
)

// DNSClients names the sources of the clients' locations.
type DNSClients struct {
	File    string            `yaml:"file" doc:"CSV file with the columns prefix, region and ISP"`
	MMDB    string            `yaml:"mmdb" default:"" doc:"MaxMind database, in place of file"`
	Columns *DNSClientColumns `yaml:"columns" since:"0.4" doc:"the columns of file, where its headers do not tell"`
	Files   []DNSClientFile   `yaml:"files" since:"0.4" doc:"several files; the first that has a client's region or ISP gives it"`

	RegionLabels map[string][]string `yaml:"region_labels" since:"0.4" doc:"for each of regions, the files' labels that belong to it"`
	ISPLabels    map[string][]string `yaml:"isp_labels" since:"0.4" doc:"for each isp of the answers, the files' labels that mean it"`
}

// DNSClientFile is one of several sources of the clients' locations.
type DNSClientFile struct {
	File    string            `yaml:"file" since:"0.4" doc:"CSV file, or list of prefixes or ranges"`
	MMDB    string            `yaml:"mmdb" since:"0.4" doc:"MaxMind database, in place of file"`
	Columns *DNSClientColumns `yaml:"columns" since:"0.4" doc:"the columns of file, where its headers do not tell"`
	Region  string            `yaml:"region" since:"0.4" doc:"the region of every network in file"`
	ISP     string            `yaml:"isp" since:"0.4" doc:"the ISP of every network in file"`
}

// DNSClientColumns names the columns of a CSV file, each by its header or by its number from 1.
type DNSClientColumns struct {
	Prefix string `yaml:"prefix" since:"0.4" doc:"header, or number from 1, of the column with a prefix, range or address"`
	Mask   string `yaml:"mask" since:"0.4" doc:"column with the netmask or length, if prefix has only the address"`
	Start  string `yaml:"start" since:"0.4" doc:"column with the first address of a range, in place of prefix"`
	End    string `yaml:"end" since:"0.4" doc:"column with the last address of a range"`
	Region string `yaml:"region" since:"0.4" doc:"column with the region; if only isp is named, no region is read"`
	ISP    string `yaml:"isp" since:"0.4" doc:"column with the ISP; if only region is named, no ISP is read"`
}

// LoadClients reads the client files, which may take seconds. It returns nil if d is nil or has none.
// The map's Warnings list the labels and configured names that match nothing.
func (d *DNS) LoadClients() (locations *clients.Map, err error) {
	if sources := d.clientSources(); sources != nil {
		locations, err = clients.Load(sources, clients.Names{
			Regions: slices.Collect(maps.Keys(d.Regions)), ISPs: d.answerISPs(),
			RegionLabels: d.Clients.RegionLabels, ISPLabels: d.Clients.ISPLabels,
		})
	}
	if err != nil {
		return nil, fmt.Errorf("dns.clients: %w", err)
	}
	return locations, nil
}

// ClientWarnings reads the client files, and returns their warnings at the position of dns.clients in file. d may be nil.
func (d *DNS) ClientWarnings(file string) (warnings Errors, err error) {
	locations, err := d.LoadClients()
	if len(locations.Warnings()) == 0 {
		return nil, err
	}
	warning := positionIn(file, strict.Path{"dns", "clients"})
	for _, warning.Msg = range locations.Warnings() {
		warnings = append(warnings, warning)
	}
	return warnings, nil
}

// positionIn returns the position of p in a file, as an error without a message. If the file can no longer be read,
// the position is its start.
func positionIn(file string, p strict.Path) strict.Error {
	position := strict.Error{File: file, Line: 1, Column: 1, Path: p.String()}
	text, err := ReadFile(file)
	if err != nil {
		return position
	}
	if doc, err := strict.Read(file, text); err == nil {
		doc.Errorf(p, "")
		first := doc.Errors()[0]
		position.Line = first.Line
		position.Column = first.Column
	}
	return position
}

// ClientFiles returns the path of each client file once. d may be nil.
func (d *DNS) ClientFiles() (paths []string) {
	for _, source := range d.clientSources() {
		if !slices.Contains(paths, source.Path) {
			paths = append(paths, source.Path)
		}
	}
	return paths
}

// clientSources returns the client files in order of precedence.
func (d *DNS) clientSources() (sources []clients.Source) {
	if d == nil || d.Clients == nil {
		return nil
	}
	for _, f := range append([]DNSClientFile{d.Clients.single()}, d.Clients.Files...) {
		source := clients.Source{Path: cmp.Or(f.File, f.MMDB), MMDB: f.File == "", Fixed: clients.Location{Region: f.Region, ISP: f.ISP}}
		if f.Columns != nil {
			source.Columns = clients.Columns(*f.Columns)
		}
		if source.Path != "" {
			sources = append(sources, source)
		}
	}
	return sources
}

// single returns the client file that is written directly under clients, and not in the list files. It may be empty.
func (c *DNSClients) single() DNSClientFile {
	return DNSClientFile{File: c.File, MMDB: c.MMDB, Columns: c.Columns}
}

func (d *DNS) answerISPs() (isps []string) {
	for name := range d.Names {
		for _, answer := range name.Answers {
			if answer.ISP != "" && !slices.Contains(isps, answer.ISP) {
				isps = append(isps, answer.ISP)
			}
		}
	}
	return isps
}

func (d *dnsValidator) locations(p strict.Path, conf *DNS) {
	c := conf.Clients
	at := p.With("clients")
	if c == nil {
		d.refuse(len(conf.Regions) > 0, p.With("regions"), "have no effect without clients, which gives each network its region")
	} else {
		if single := c.single(); single != (DNSClientFile{}) || len(c.Files) == 0 {
			d.clientFile(at, single)
		}
		for i, file := range c.Files {
			d.clientFile(at.With("files", i), file)
		}
		d.refuse(len(conf.clientSources()) > clients.MaxSources, at.With("files"), "more than %d files; join some", clients.MaxSources)
		d.clientLabels(at.With("region_labels"), "region", c.RegionLabels, slices.Sorted(maps.Keys(conf.Regions)))
		d.clientLabels(at.With("isp_labels"), "ISP", c.ISPLabels, conf.answerISPs())
	}
	seen := map[string]strict.Path{}
	for _, region := range slices.Sorted(maps.Keys(conf.Regions)) {
		at := p.With("regions", region)
		sites := conf.Regions[region]
		unique(d.validator, seen, at, clients.Normalise(region), "regions are case-insensitive, and there is a region %q already", region)
		d.refuse(len(sites) == 0, at, "must not be empty")
		refuseDuplicates(d.validator, at, sites)
		for i, site := range sites {
			d.known(at.With(i), "site", site, d.siteNames)
		}
	}
}

func (d *dnsValidator) clientFile(p strict.Path, f DNSClientFile) {
	switch {
	case countTrue(f.File != "", f.MMDB != "") != 1:
		d.fail(p, "needs either file or mmdb")
	case f.MMDB != "":
		d.absolute(p.With("mmdb"), f.MMDB)
		d.refuse(f != DNSClientFile{MMDB: f.MMDB}, p, "columns, region and isp apply only to a file, not to mmdb")
	default:
		d.absolute(p.With("file"), f.File)
		if f.Columns != nil {
			d.clientColumns(p.With("columns"), f)
		}
	}
}

func (d *dnsValidator) clientColumns(p strict.Path, f DNSClientFile) {
	c := f.Columns
	d.refuse(c.Prefix+c.Mask != "" && c.Start+c.End != "", p, "takes either prefix and mask, or start and end")
	d.refuse((c.Start == "") != (c.End == ""), p, "needs both start and end")
	d.refuse(c.Region != "" && f.Region != "", p.With("region"), "has no effect, since the whole file has the region %q", f.Region)
	d.refuse(c.ISP != "" && f.ISP != "", p.With("isp"), "has no effect, since the whole file has the ISP %q", f.ISP)
	seen := map[string]strict.Path{}
	for _, column := range []struct{ key, name string }{
		{"prefix", c.Prefix}, {"mask", c.Mask}, {"start", c.Start}, {"end", c.End}, {"region", c.Region}, {"isp", c.ISP},
	} {
		if column.name != "" {
			number, err := strconv.Atoi(column.name)
			d.refuse(err == nil && number < 1, p.With(column.key), "columns are numbered from 1")
			unique(d.validator, seen, p.With(column.key), clients.Normalise(column.name), "the column %q is named twice", column.name)
		}
	}
}

func (d *dnsValidator) clientLabels(p strict.Path, kind string, labels map[string][]string, names []string) {
	seen := map[string]strict.Path{}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		at := p.With(name)
		if !slices.ContainsFunc(names, func(n string) bool { return clients.Normalise(n) == clients.Normalise(name) }) {
			d.known(at, kind, name, names)
		}
		d.refuse(len(labels[name]) == 0, at, "must not be empty")
		for i, label := range labels[name] {
			d.refuse(clients.Normalise(label) == "", at.With(i), "must not be empty")
			unique(d.validator, seen, at.With(i), clients.Normalise(label), "the label %q is listed twice", label)
		}
	}
}
