package tcpwatch

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"rhid/internal/sys/capture"
)

const (
	pollInterval        = 25 * time.Millisecond  // a wake-up for each packet would cost more than reading it
	maintenanceInterval = 250 * time.Millisecond // interval for expiring flows and adjusting the sampling
	calmPeriods         = 30                     // quiet seconds after which more connections are sampled
)

// Settings select the traffic to capture.
type Settings struct {
	Server     netip.AddrPort
	Interface  string // the interface that carries the server's packets
	Sample     int    // sample one connection in N, a power of two up to MaxSample; 0 means 1
	MaxPackets int    // packets a second above which fewer connections are sampled; 0 means 5,000
	HTTP       bool   // parse HTTP/1 in the payload
}

// Capture is a running packet capture.
type Capture struct {
	set      Settings
	socket   *capture.Socket
	loopback bool
	stop     chan struct{}
	done     chan struct{}

	mu      sync.Mutex
	tracker *tracker
	sample  int // the current sampling ratio
	err     error
}

// OpenCapture captures in the thread's network namespace. It needs CAP_NET_RAW.
func OpenCapture(set Settings) (*Capture, error) {
	set.Sample = cmp.Or(set.Sample, 1)
	set.MaxPackets = cmp.Or(set.MaxPackets, 5000)
	set.Server = netip.AddrPortFrom(set.Server.Addr().Unmap().WithZone(""), set.Server.Port())
	ifi, err := net.InterfaceByName(set.Interface)
	if err != nil {
		return nil, fmt.Errorf("interface %s: %w", set.Interface, errors.Unwrap(err)) // without package net's prefix
	}
	c := &Capture{
		set: set, sample: set.Sample, stop: make(chan struct{}), done: make(chan struct{}), loopback: ifi.Flags&net.FlagLoopback != 0,
		tracker: newTracker(set.Server, set.HTTP),
	}
	c.socket, err = capture.Open(ifi.Index, snapLength, maintenanceInterval, c.filter(c.sample)...)
	if err != nil {
		return nil, err
	}
	go c.run()
	return c, nil
}

// filter returns a kernel filter that accepts one in sample connections, or none if sample is 0.
func (c *Capture) filter(sample int) []capture.Pattern {
	if sample == 0 {
		return nil
	}
	return []capture.Pattern{packets(c.set.Server, false, sample, c.loopback), packets(c.set.Server, true, sample, c.loopback)}
}

// Close ends the capture. It must be called only once.
func (c *Capture) Close() error {
	close(c.stop)
	<-c.done
	return c.socket.Close()
}

// Read returns the statistics since the previous Read. After an error the capture has ended.
func (c *Capture) Read() (Seen, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := c.tracker.seen
	seen.Sample = c.sample
	c.tracker.seen = Seen{}
	return seen, c.err
}

func (c *Capture) run() {
	defer close(c.done)
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	p := pacer{limit: c.set.MaxPackets, floor: c.set.Sample, since: time.Now()}
	next := time.Now().Add(maintenanceInterval)
	for {
		select {
		case <-c.stop:
			return
		case <-ticker.C:
		}
		err := c.drain(&p)
		if now := time.Now(); err == nil && (!now.Before(next) || p.packets > p.limit) {
			next = now.Add(maintenanceInterval)
			err = c.maintain(&p, now)
		}
		if err != nil {
			c.mu.Lock()
			c.err = fmt.Errorf("capturing on %s: %w", c.set.Interface, err)
			c.mu.Unlock()
			return
		}
	}
}

// drain processes the queued packets, up to the pacer's limit.
func (c *Capture) drain(p *pacer) error {
	for p.packets <= p.limit {
		frame, ok, err := c.socket.Read()
		if !ok {
			return err
		}
		p.packets++
		if s, ok := capture.Parse(frame.Data); ok {
			c.mu.Lock()
			c.tracker.packet(&s, frame.At)
			c.mu.Unlock()
		}
	}
	return nil
}

// maintain counts the dropped packets, adjusts the sampling ratio and expires idle connections.
func (c *Capture) maintain(p *pacer, now time.Time) error {
	drops, err := c.socket.Drops()
	if err != nil {
		return err
	}
	sample := p.next(c.sample, now)
	if sample != c.sample {
		if err := c.socket.Filter(c.filter(sample)...); err != nil {
			return err
		}
		c.socket.Discard()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tracker.seen.Missed += uint64(drops)
	if drops > 0 || sample != c.sample {
		c.tracker.reset()
	}
	c.sample = sample
	c.tracker.expire(now)
	return nil
}

// pacer adapts the sampling ratio to the packet rate.
type pacer struct {
	limit   int // packets a second
	floor   int // the configured sampling ratio
	packets int // in this second
	since   time.Time
	calm    int // consecutive seconds with few packets
}

// next returns the new sampling ratio, or 0 to pause the capture.
func (p *pacer) next(sample int, now time.Time) int {
	if p.packets > p.limit {
		p.packets = 0
		p.since = now
		p.calm = 0
		if sample == MaxSample {
			return 0
		}
		return 2 * sample
	}
	switch {
	case now.Sub(p.since) < time.Second:
		return sample
	case sample == 0:
		return MaxSample
	}
	if p.packets*4 < p.limit {
		p.calm++
	} else {
		p.calm = 0
	}
	p.packets = 0
	p.since = now
	if p.calm >= calmPeriods && sample > p.floor {
		p.calm = 0
		return sample / 2
	}
	return sample
}
