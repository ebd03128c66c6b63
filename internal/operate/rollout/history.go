package rollout

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"rhid/internal/sys/state"
)

// keptRevisions is the length of a node's history.
const keptRevisions = 20

// Revision is a configuration that has been in force. Its number is the same on all nodes.
type Revision struct {
	Number  int       `json:"number"`
	Time    time.Time `json:"time"`
	Who     string    `json:"who,omitempty"`
	Why     string    `json:"why,omitempty"`
	Hash    string    `json:"hash"`              // of the configuration and its includes
	Running bool      `json:"running,omitempty"` // in a listing

	// Data has the checksum of each DNS client file and template, by its path. 0.5.0 stored none.
	Data map[string]string `json:"data,omitempty"`
}

func (r Revision) version() version { return version{Hash: r.Hash, Data: r.Data} }

type storedRevision struct {
	Revision
	Files []file `json:"files,omitempty"` // the configuration and its includes
}

// history is a directory with one file for each revision. Data files may be large and seldom change,
// so they are stored once, in its subdirectory data, under their checksums.
type history string

func (h history) path(number int) string {
	return filepath.Join(string(h), fmt.Sprintf("%06d.json", number))
}

func (h history) numbers() (numbers []int) {
	entries, _ := os.ReadDir(string(h)) //nolint:errcheck // the directory is missing before the first rollout
	for _, entry := range entries {
		var number int
		if _, err := fmt.Sscanf(entry.Name(), "%d.json", &number); err == nil && filepath.Base(h.path(number)) == entry.Name() {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

func (h history) read(number int) (r storedRevision, err error) {
	text, err := os.ReadFile(h.path(number))
	if errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("this node has no revision %d; rhid config history lists those it has", number)
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil && (len(r.Files) == 0 || hashOf(r.Files) != r.Hash) {
		err = errors.New("it is damaged")
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w; fetch the revision from another node", h.path(number), err)
	}
	return r, nil
}

// list returns all revisions, oldest first. A damaged revision is listed too, because its number must not be used again.
func (h history) list() (all []Revision) {
	for _, number := range h.numbers() {
		r, err := h.read(number)
		if err != nil {
			r.Revision = Revision{Number: number, Why: err.Error()}
		}
		all = append(all, r.Revision)
	}
	return all
}

// last returns the latest revision, or the zero value. A damaged revision has only its number.
func (h history) last() storedRevision {
	numbers := h.numbers()
	if len(numbers) == 0 {
		return storedRevision{}
	}
	r, err := h.read(numbers[len(numbers)-1])
	if err != nil {
		return storedRevision{Number: numbers[len(numbers)-1]}
	}
	return r
}

func (h history) dataDir() string { return filepath.Join(string(h), "data") }

// readData returns the data files of a revision.
func (h history) readData(r Revision) (files []file, _ error) {
	for _, path := range slices.Sorted(maps.Keys(r.Data)) {
		content, err := os.ReadFile(filepath.Join(h.dataDir(), filepath.Base(r.Data[path])))
		if err == nil && checksum(content) != r.Data[path] {
			err = errors.New("it is damaged")
		}
		if err != nil {
			return nil, fmt.Errorf("the copy of %s in revision %d: %w; fetch the revision from another node", path, r.Number, err)
		}
		files = append(files, file{Path: path, Content: content})
	}
	return files, nil
}

// add stores a revision with its data files, and deletes the oldest revisions.
func (h history) add(r storedRevision, data ...file) error {
	if err := makePrivateDir(string(h)); err != nil {
		return err
	}
	r.Data = checksums(data)
	for _, f := range data {
		if err := h.addData(r.Data[f.Path], f.Content); err != nil {
			return err
		}
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := state.ReplaceFile(h.path(r.Number), text, 0o600, nil); err != nil {
		return err
	}
	return h.prune()
}

func (h history) addData(sum string, content []byte) error {
	path := filepath.Join(h.dataDir(), sum)
	if stored, err := os.ReadFile(path); err == nil && bytes.Equal(stored, content) {
		return nil
	}
	if err := os.MkdirAll(h.dataDir(), 0o700); err != nil {
		return err
	}
	return state.ReplaceFile(path, content, 0o600, nil)
}

// prune deletes the revisions beyond keptRevisions, and the data files that no revision has.
func (h history) prune() (err error) {
	for numbers := h.numbers(); len(numbers) > keptRevisions; numbers = numbers[1:] {
		err = errors.Join(err, os.Remove(h.path(numbers[0])))
	}
	var used []string
	for _, r := range h.list() {
		used = slices.AppendSeq(used, maps.Values(r.Data))
	}
	entries, _ := os.ReadDir(h.dataDir()) //nolint:errcheck // most configurations have no data file
	for _, entry := range entries {
		if !slices.Contains(used, entry.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(h.dataDir(), entry.Name())))
		}
	}
	return err
}
