// Package conncount counts the clients' TCP connections on this host, those of IPVS included. A daemon has one Counter,
// which the forwarder, the status page and the peers' queries share, so that their number does not add to the cost.
package conncount

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"rhid/internal/sys/ipvs"
	"rhid/internal/sys/kerneltable"
	"rhid/internal/sys/probemark"
	"rhid/internal/sys/sockets"
	"rhid/internal/sys/vrf"
)

const (
	// MinInterval is how long a count is reused, even if it was cheap.
	MinInterval = 500 * time.Millisecond

	// maxAge is the age up to which a count is returned to a caller who cannot wait for the next.
	maxAge = time.Minute
	// maxAddresses limits the size of a count. A VIP that is a large prefix can have an address for each connection.
	maxAddresses = 1 << 16

	// openStates are the TCP states in which data may still be in transit.
	openStates = sockets.Connected | sockets.Opening | sockets.Closing
)

// Counts is the result of one read of the kernel's tables. Its maps are shared, and must not be modified.
type Counts struct {
	// Open has, by this host's address, the connections that a client on another host depends on.
	Open map[netip.Addr]int
	// Established has those of Open that are neither opening nor closing.
	Established map[netip.Addr]int
	// BoundToLink has those of Open whose socket takes packets from one link only, so that no other node can forward any to it.
	BoundToLink map[netip.Addr]int
	// LongLived has those of Established that a count had found LongLivedAge ago. It leaves out the connections of IPVS.
	LongLived map[netip.Addr]int
	// Incomplete means that there may be more connections, at any address: a table was too large, or could not be read.
	Incomplete bool
	// Err says why a table could not be read. A table that is too large is no error.
	Err error
	// At is when the read began.
	At time.Time
}

// Counter reads the kernel's tables on demand, one read at a time, and caches the result. The zero value is ready to use,
// and is safe for concurrent use. Its methods wait for the kernel, so the daemon's loop must not call them.
type Counter struct {
	read func() Counts // nil means readKernel
	ages ages          // Only the running read uses it.

	mu   sync.Mutex
	last Counts
	done chan struct{} // It is closed when the running read ends, and nil if none is running.

	// Each method rests after its own reads, so that the regular counts do not hold up one that an operator waits for.
	countPace, recountPace kerneltable.Pace
}

// Count returns the cached count, or a new one if that is due. If ctx ends first, the read goes on for the next caller,
// and Count returns the previous count, or an incomplete one if there is no recent count.
func (c *Counter) Count(ctx context.Context) Counts {
	c.mu.Lock()
	if time.Since(c.last.At) >= MinInterval {
		c.startIfRested(&c.countPace)
	}
	done := c.done
	c.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.last.At) > maxAge {
		return Counts{Incomplete: true}
	}
	return c.last
}

// Recount returns a count that has begun since the call. It waits for the rest after the previous recount, because that
// bounds the cost. If ctx ends first, the count is incomplete.
func (c *Counter) Recount(ctx context.Context) Counts {
	asked := time.Now()
	for ctx.Err() == nil {
		c.mu.Lock()
		if last := c.last; !last.At.Before(asked) {
			c.mu.Unlock()
			return last
		}
		c.startIfRested(&c.recountPace)
		done := c.done
		var rested <-chan time.Time
		if done == nil {
			rested = time.After(c.recountPace.RestLeft())
		}
		c.mu.Unlock()
		select {
		case <-done:
		case <-rested:
		case <-ctx.Done():
		}
	}
	return Counts{Incomplete: true}
}

// startIfRested starts a read, unless one is running or the pace asks for a rest. The caller holds c.mu.
func (c *Counter) startIfRested(pace *kerneltable.Pace) {
	started := time.Now()
	if c.done != nil || pace.IsResting() {
		return
	}
	read := c.read
	if read == nil {
		read = c.readKernel
	}
	c.done = make(chan struct{})
	go func() {
		counts := read()
		counts.At = started
		c.mu.Lock()
		defer c.mu.Unlock()
		c.last = counts
		pace.Record(started)
		close(c.done)
		c.done = nil
	}()
}

// readKernel counts the sockets and the connections of IPVS. Package kerneltable limits each read in time and entries.
func (c *Counter) readKernel() Counts {
	counts := Counts{
		Open: map[netip.Addr]int{}, Established: map[netip.Addr]int{}, BoundToLink: map[netip.Addr]int{}, LongLived: map[netip.Addr]int{},
	}
	layout := sync.OnceValue(vrf.ReadLayout)
	c.ages.beginCount(time.Now())
	err := sockets.EachTCP(openStates, func(s sockets.Socket) {
		address := s.Local.Addr()
		if !hasRemoteClient(s) || !counts.add(address, 1, s.State == sockets.Established) {
			return
		}
		if s.Interface != 0 && layout().OfLink(s.Interface).Index != s.Interface {
			counts.BoundToLink[address]++
		}
		if s.State == sockets.Established && c.ages.see(s.Cookie()) >= LongLivedAge {
			counts.LongLived[address]++
		}
	})
	c.ages.forgetClosed()
	if _, ok := errors.AsType[sockets.MissingModuleError](err); ok {
		err = fmt.Errorf("%w: load it", err)
	}
	counts.noteError("TCP connections", err)

	virtual, err := ipvs.CountConnections()
	for address, n := range virtual {
		counts.add(address, n, true)
	}
	counts.noteError("the connections of IPVS", err)
	return counts
}

// add counts connections, and reports whether there was room for their address.
func (c *Counts) add(address netip.Addr, n int, established bool) bool {
	if len(c.Open) >= maxAddresses && c.Open[address] == 0 {
		c.Incomplete = true
		return false
	}
	c.Open[address] += n
	if established {
		c.Established[address] += n
	}
	return true
}

// Sum adds up the connections at some VIPs, from one of the maps of Counts.
func Sum(byAddress map[netip.Addr]int, vips []netip.Prefix) (total int) {
	for _, vip := range vips {
		if vip.IsSingleIP() {
			total += byAddress[vip.Addr()]
			continue
		}
		for address, count := range byAddress {
			if vip.Contains(address) {
				total += count
			}
		}
	}
	return total
}

// noteError records the outcome of reading one table.
func (c *Counts) noteError(table string, err error) {
	if err == nil {
		return
	}
	c.Incomplete = true
	if c.Err == nil && !errors.Is(err, kerneltable.ErrCutShort) {
		c.Err = fmt.Errorf("counting %s: %w", table, err)
	}
}

// hasRemoteClient reports whether a client on another host depends on a socket.
func hasRemoteClient(s sockets.Socket) bool {
	closedAndDelivered := s.State == sockets.FinWait2 && !s.Owned
	fromThisHost := s.Remote.Addr() == s.Local.Addr() || s.Remote.Addr().IsLoopback() // such as a health check
	return !closedAndDelivered && !fromThisHost && !probemark.IsAbandonedHandshake(s)
}
