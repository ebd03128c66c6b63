package journal

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
)

// Link is a record's place in one node's hash chain. A copy of it on another system proves the chain up to that record.
type Link struct {
	N    uint64
	Hash string
}

// String returns the link as NUMBER:HASH.
func (l Link) String() string { return strconv.FormatUint(l.N, 10) + ":" + l.Hash }

// ParseLink reads the form that String returns.
func ParseLink(text string) (Link, error) {
	number, hash, _ := strings.Cut(text, ":")
	n, err := strconv.ParseUint(number, 10, 64)
	sum, hexErr := hex.DecodeString(hash)
	if err != nil || n == 0 || hexErr != nil || len(sum) != sha256.Size {
		return Link{}, errors.New("write the record's number, a colon, and all 64 digits of its hash")
	}
	return Link{N: n, Hash: hex.EncodeToString(sum)}, nil
}

// LinkOf returns the link of a node's record. It reports false if the record is not on disk, or no longer in memory.
func (j *Journal) LinkOf(node string, id uint64) (Link, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range slices.Backward(j.kept) {
		if r.ID == id && r.Node == node {
			return r.Link, r.Link.N != 0
		}
	}
	return Link{}, false
}

// AwaitWritten waits until the records so far are on disk, or ctx ends. It does not wait for a disk that has failed.
func (j *Journal) AwaitWritten(ctx context.Context) {
	wanted, _ := j.Growth()
	for {
		j.mu.Lock()
		isDone := j.files == nil || j.written >= wanted || j.lastError != ""
		progress := j.progress
		j.mu.Unlock()
		if isDone {
			return
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return
		}
	}
}

// noteWritten gives the records in memory the links of a batch that is now on disk.
func (j *Journal) noteWritten(records []Record) {
	links := make(map[recordKey]Link, len(records))
	for i := range records {
		if r := &records[i]; r.Kind != "journal" {
			links[r.key()] = r.Link
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	taken := j.kept[:uint64(len(j.kept))-(j.total-j.taken)]
	for i := max(0, len(taken)-batch); i < len(taken); i++ {
		if link, isWritten := links[taken[i].key()]; isWritten {
			linked := *taken[i] // a reader may hold the old one
			linked.Link = link
			taken[i] = &linked
		}
	}
	j.written = j.taken
	close(j.progress)
	j.progress = make(chan struct{})
}
