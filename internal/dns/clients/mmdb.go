package clients

import (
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
// databases, and the plain region, province and isp of a custom one.
type mmdbRecord struct {
	Region       string      `maxminddb:"region"`
	Province     any         `maxminddb:"province"`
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

// parseMMDB reads a MaxMind database. A record names its place in several ways ("CN-BJ", "Beijing", "CN") and
// its ISP too ("China Telecom", "AS4134"). A network gets the most specific label that is configured. Networks
// that match nothing are dropped and equal adjacent ones are merged, which keeps the map of a worldwide database small.
func parseMMDB(data []byte, labels *matcher) (*Map, error) {
	reader, err := maxminddb.OpenBytes(data)
	if err != nil {
		return nil, fmt.Errorf("%w; use an unpacked .mmdb file", err)
	}
	defer reader.Close()
	var b builder
	byOffset := map[uintptr]Location{} // many networks share a record
	visited := 0
	for entry := range reader.Networks(maxminddb.IncludeNetworksWithoutData()) {
		visited++
		if visited > maxMMDBNetworks {
			return nil, fmt.Errorf("more than %d networks; use a smaller database", maxMMDBNetworks)
		}
		if err := entry.Err(); err != nil {
			return nil, fmt.Errorf("damaged database: %w", err)
		}
		prefix := entry.Prefix()
		if prefix.Bits() > maxBitsIPv6 { // a divided /64 takes the location of its first address
			prefix = netip.PrefixFrom(prefix.Addr(), maxBitsIPv6)
		}
		if !entry.Found() || prefix != prefix.Masked() {
			continue
		}
		location, decoded := byOffset[entry.Offset()]
		if !decoded {
			var record mmdbRecord
			if err := entry.Decode(&record); err != nil {
				return nil, fmt.Errorf("record of %s: %w; use the GeoIP2 layout, or text fields region and isp", prefix, err)
			}
			location = Location{labels.regions.firstOf(record.regionLabels()), labels.isps.firstOf(record.ispLabels())}
			byOffset[entry.Offset()] = location
		}
		if location == (Location{}) {
			continue
		}
		n, err := prefixNetwork(prefix)
		if err == nil {
			err = b.addMerged(n, location)
		}
		if err != nil {
			return nil, err
		}
	}
	return b.build(), nil
}

// regionLabels lists the names of the record's place, most specific first.
func (r *mmdbRecord) regionLabels() []string {
	labels := []string{r.Region}
	if province, isText := r.Province.(string); isText {
		labels = append(labels, province)
	}
	for _, subdivision := range slices.Backward(r.Subdivisions) {
		if subdivision.Code != "" {
			labels = append(labels, r.Country.Code+"-"+subdivision.Code)
		}
		labels = append(labels, slices.Sorted(maps.Values(subdivision.Names))...)
	}
	return slices.Concat(labels, []string{r.Country.Code}, slices.Sorted(maps.Values(r.Country.Names)))
}

func (r *mmdbRecord) ispLabels() (labels []string) {
	for _, c := range []mmdbCarrier{r.mmdbCarrier, r.Traits} {
		labels = append(labels, c.ISP)
		if c.ASN != 0 {
			labels = append(labels, fmt.Sprint("AS", c.ASN))
		}
		labels = append(labels, c.ASName)
	}
	return labels
}
