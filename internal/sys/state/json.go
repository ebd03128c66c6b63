package state

import (
	"encoding/json"
	"fmt"
)

// LoadJSON is Load for a JSON file. Unless the result is Loaded, it returns the zero
// value, never a partly decoded one.
func LoadJSON[T any](d *Dir, name string) (T, LoadResult) {
	var value, zero T
	if result := d.Load(name, func(b []byte) error { return json.Unmarshal(b, &value) }); result != Loaded {
		return zero, result
	}
	return value, Loaded
}

// PutJSON is Put for a JSON file that only its owner may read. A value that cannot be
// encoded is a fault, and leaves the file unchanged.
func (d *Dir) PutJSON(name string, value any) {
	content, err := json.Marshal(value)
	if err != nil {
		d.ReportFault(name, fmt.Sprintf("state is kept in memory only: %v", err))
		return
	}
	d.Put(name, content, 0o600)
}
