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
	// This CSV file has a line for each client network, with its prefix, region and ISP.
	File string `yaml:"file"`

	// rhid reads the regions or ISPs from this MaxMind database instead of `file`.
	MMDB string `yaml:"mmdb" default:""`

	// This says which column of `file` holds what, if rhid cannot tell from the headers.
	Columns *DNSClientColumns `yaml:"columns"`

	// Use this to combine several sources. A client's region and its ISP each come from the first file that has them, so put your
	// exceptions first.
	Files []DNSClientFile `yaml:"files"`

	// For each region in [`dns.regions`](#dnsregions), list what the files call its parts, as in `north: [CN-BJ, CN-HE]`.
	RegionLabels map[string][]string `yaml:"region_labels"`

	// For each ISP that the answers name, list what the files call it, as in `telecom: [AS4134]`.
	ISPLabels map[string][]string `yaml:"isp_labels"`
}

// DNSClientFile is one of several sources of the clients' locations.
type DNSClientFile struct {
	// This is a CSV file, or a plain list with one prefix or address range on each line.
	File string `yaml:"file"`

	// This is a MaxMind database with the City, Country, ISP, ASN or Enterprise layout.
	MMDB string `yaml:"mmdb"`

	// This says which column of `file` holds what, if rhid cannot tell from the headers.
	Columns *DNSClientColumns `yaml:"columns"`

	// Every network in `file` belongs to this region. Use it for a list that has no such column.
	Region string `yaml:"region"`

	// Every network in `file` belongs to this ISP. Use it for a list that has no such column.
	ISP string `yaml:"isp"`
}

// DNSClientColumns names the columns of a CSV file, each by its header or by its number from 1.
type DNSClientColumns struct {
	// This column holds the network as a prefix, a range or a single address.
	Prefix string `yaml:"prefix"`

	// This column holds the netmask or prefix length, if the `prefix` column has only an address.
	Mask string `yaml:"mask"`

	// This column holds the first address of a range. Use it with `end`, in place of `prefix`.
	Start string `yaml:"start"`

	// This column holds the last address of the range that begins at `start`.
	End string `yaml:"end"`

	// This column holds the region. If you name only `isp`, rhid reads no region from the file.
	Region string `yaml:"region"`

	// This column holds the ISP. If you name only `region`, rhid reads no ISP from the file.
	ISP string `yaml:"isp"`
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
