package clients

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/oschwald/maxminddb-golang/v2"
)

const (
	maxMMDBBytes    = 256 << 20
	maxMMDBNetworks = 50_000_000 // nodes may be shared, so the file size does not bound the walk
)

// mmdbRecord has the fields of MaxMind's City, Country, ISP, ASN and Enterprise
// databases, and the plain region and isp of a custom one.
type mmdbRecord struct {
	Region       string      `maxminddb:"region"`
	Subdivisions []mmdbPlace `maxminddb:"subdivisions"` // largest first
	Country      mmdbPlace   `maxminddb:"country"`
	mmdbCarrier
	Traits mmdbCarrier `maxminddb:"traits"`
}

type mmdbPlace struct {
	Code  string            `maxminddb:"iso_code"`
	Names map[string]string `maxminddb:"names"` // by language
}

type mmdbCarrier struct {
	ISP    string `maxminddb:"isp"`
	ASN    uint32 `maxminddb:"autonomous_system_number"`
	ASName string `maxminddb:"autonomous_system_organization"`
}

// LoadMMDB reads a MaxMind database. A record names its place in several ways ("CN-BJ", "Beijing", "CN") and
// its ISP too ("China Telecom", "AS4134"). A network gets the most specific name that is among the configured
// regions and isps. Networks that match neither are dropped, which keeps the map of a worldwide database small.
func LoadMMDB(path string, regions, isps []string) (*Map, error) {
	data, err := readFile(path, maxMMDBBytes) // not mapped: overwriting a mapped file would crash the process
	if err != nil {
		return nil, err
	}
	reader, err := maxminddb.OpenBytes(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w; use an unpacked .mmdb file", path, err)
	}
	defer reader.Close()
	m, err := convertMMDB(reader, newLabelSet(regions), newLabelSet(isps))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return m, nil
}

func convertMMDB(reader *maxminddb.Reader, regions, isps labelSet) (*Map, error) {
	var b builder
	byOffset := map[uintptr]Location{} // many networks share a record
	visited := 0
	for network := range reader.Networks(maxminddb.IncludeNetworksWithoutData()) {
		if visited++; visited > maxMMDBNetworks {
			return nil, fmt.Errorf("more than %d networks; use a smaller database", maxMMDBNetworks)
		}
		if err := network.Err(); err != nil {
			return nil, fmt.Errorf("damaged database: %w", err)
		}
		prefix := network.Prefix()
		if prefix.Bits() > maxBitsIPv6 { // a divided /64 takes the location of its first address
			prefix = netip.PrefixFrom(prefix.Addr(), maxBitsIPv6)
		}
		if !network.Found() || prefix != prefix.Masked() {
			continue
		}
		location, decoded := byOffset[network.Offset()]
		if !decoded {
			var record mmdbRecord
			if err := network.Decode(&record); err != nil {
				return nil, fmt.Errorf("record of %s: %w; use the GeoIP2 layout, or text fields region and isp", prefix, err)
			}
			location = Location{regions.firstOf(record.regionNames()), isps.firstOf(append(record.names(), record.Traits.names()...))}
			byOffset[network.Offset()] = location
		}
		if location == (Location{}) {
			continue
		}
		if err := b.add(prefix, location); err != nil {
			return nil, err
		}
	}
	if m := b.build(); m.Len() > 0 {
		return m, nil
	}
	return nil, errors.New("no network has a configured region or ISP; name them as the database does, such as CN-BJ or AS4134")
}

// regionNames lists the names of the record's place, most specific first.
func (r *mmdbRecord) regionNames() []string {
	names := []string{r.Region}
	for _, subdivision := range slices.Backward(r.Subdivisions) {
		names = append(names, r.Country.Code+"-"+subdivision.Code)
		names = append(names, slices.Sorted(maps.Values(subdivision.Names))...)
	}
	return slices.Concat(names, []string{r.Country.Code}, slices.Sorted(maps.Values(r.Country.Names)))
}

func (c mmdbCarrier) names() []string { return []string{c.ISP, fmt.Sprint("AS", c.ASN), c.ASName} }

// labelSet holds normalised regions or ISPs.
type labelSet map[string]bool

func newLabelSet(labels []string) labelSet {
	set := labelSet{}
	for _, label := range labels {
		set[Normalise(label)] = true
	}
	return set
}

func (s labelSet) firstOf(labels []string) string {
	for _, label := range labels {
		if label = Normalise(label); label != "" && s[label] {
			return label
		}
	}
	return ""
}
