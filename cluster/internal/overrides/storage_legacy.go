package overrides

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/state"
)

// Release 0b7fce8 stored two files instead of cluster.json. They stay in place as a backup.
const (
	legacyIntentsFile = "intents.json"
	legacyStartsFile  = "incarnation"
	legacyMarkerFile  = "intents.json.superseded" // prevents a second import if cluster.json is deleted
)

// loadLegacy reads the state of release 0b7fce8, unless it has been superseded.
func (d Disk) loadLegacy(wall time.Time) (m File) {
	if d.Exists(legacyMarkerFile) {
		return m
	}
	m.legacy = true
	d.Dir.Load(legacyIntentsFile, func(text []byte) (err error) {
		m.entries, err = parseLegacyIntents(text, wall)
		return err
	})
	var starts uint64
	result := d.Dir.Load(legacyStartsFile, func(text []byte) (err error) {
		starts, err = strconv.ParseUint(strings.TrimSpace(string(text)), 10, 30) // well below maxStartCount
		return err
	})
	if result == state.Loaded {
		m.Starts = starts
	}
	return m
}

// claimLegacyIntents makes this node the origin of imported intents, so that it signs them. Peers would treat an
// unsigned intent of another node as a forgery. The true origin's version ranks higher, which restores the attribution
// once that node is upgraded.
func claimLegacyIntents(intents []record.Entry, self string) {
	for n := range intents {
		v := &intents[n].Ver
		if v.Origin == self {
			v.Lo++
		}
		v.Origin = self
	}
}

// SupersedeLegacy writes the marker that prevents a second import of the legacy files. Call it after Save, so that the
// marker reaches the disk after cluster.json.
func (d Disk) SupersedeLegacy() {
	if d.Exists(legacyIntentsFile) && !d.Exists(legacyMarkerFile) {
		d.Put(legacyMarkerFile, []byte("intents.json is a backup; the current state is in cluster.json\n"), 0o640)
	}
}

// parseLegacyIntents reads intents.json: the format of cluster.json, without record names.
func parseLegacyIntents(text []byte, wall time.Time) ([]record.Entry, error) {
	var m File
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, err
	}
	for n := range m.Intents {
		var body Body
		plain, err := wire.Unpack(m.Intents[n].recordBody())
		if err == nil {
			err = json.Unmarshal(plain, &body)
		}
		if err != nil {
			return nil, fmt.Errorf("intent %d: %w", n+1, err)
		}
		m.Intents[n].Name = body.key()
	}
	return m.parseIntents(wall)
}
