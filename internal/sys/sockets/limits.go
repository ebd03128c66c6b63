package sockets

import (
	"errors"
	"time"
)

// ErrCutShort means that a kernel table was too large to be read in full. The entries that were visited are real, but
// the absence of others proves nothing.
var ErrCutShort = errors.New("the table is too large to be read in full")

// The limits of one read of a kernel table.
const (
	maxDumpEntries = 2_000_000
	maxDumpTime    = 2 * time.Second

	// Before Linux 6.14 the kernel walks the connections of IPVS from their start for each page that it lists, so that
	// 140,000 of them take a minute. The walk includes the connections of other network namespaces.
	maxIPVSEntries = 4000
	maxIPVSTime    = 250 * time.Millisecond
)

// budget is what is left of the limits of one read.
type budget struct {
	entries  int
	deadline time.Time
}

func newBudget(entries int, limit time.Duration) *budget {
	return &budget{entries: entries, deadline: time.Now().Add(limit)}
}

// spend accounts for one entry, and reports whether it is within the limits.
func (b *budget) spend() bool {
	b.entries--
	return b.entries >= 0 && time.Now().Before(b.deadline)
}
