package rollout

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rhid/internal/sys/state"
)

// importedName is the file in a history that lists the checksums of the revisions that importFrom has seen.
const importedName = "imported"

// importFrom copies the revisions that 0.5.0 has stored in the daemon's directory. The originals stay there for a
// downgrade, during which 0.5.0 may add more, so the import runs at every start of an agent.
//
// The first run takes every file, because 0.5.0 trusted them all. Later runs take only files that root has written,
// so that the daemon cannot add a revision.
func (h history) importFrom(former history, d disk) error {
	if err := makePrivateDir(string(h)); err != nil {
		return err
	}
	listPath := filepath.Join(string(h), importedName)
	list, err := os.ReadFile(listPath)
	first := errors.Is(err, fs.ErrNotExist)
	if err != nil && !first {
		return err
	}
	seen := strings.Fields(string(list))
	for _, number := range former.numbers() {
		text, info, err := d.read(former.path(number))
		if err != nil || !(first || isPrivate(info)) || slices.Contains(seen, checksum(text)) {
			continue
		}
		if err := h.adopt(number, text, first); err != nil {
			return err
		}
		seen = append(seen, checksum(text))
	}
	if text := strings.Join(seen, "\n"); first || text != string(list) {
		return state.ReplaceFile(listPath, []byte(text), 0o600, nil)
	}
	return nil
}

// adopt stores a revision of 0.5.0 unchanged. If this version had used the same number before a downgrade, the revision
// gets the next free number.
func (h history) adopt(number int, text []byte, first bool) error {
	var r storedRevision
	intact := json.Unmarshal(text, &r) == nil && r.Number == number
	latest := slices.Max(append(h.numbers(), 0))
	switch {
	case first, intact && number > latest:
		return state.ReplaceFile(h.path(number), text, 0o600, nil)
	case intact:
		r.Number = latest + 1
		return h.add(r)
	}
	return nil
}
