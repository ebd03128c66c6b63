package demo

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	clientInterval = 20 * time.Millisecond
	// clientTimeout is less than the second after which TCP repeats a SYN, so a connection whose SYN is lost has failed.
	clientTimeout = 950 * time.Millisecond
)

// attempt is one connection of the client.
type attempt struct {
	start, end time.Time
	node       string // the node that answered; empty if the connection failed
	wasReset   bool
}

// client is a terminal at the branch. It opens a new connection every clientInterval, whether or not the last has ended.
type client struct {
	dial func(context.Context) (net.Conn, error)

	mu       sync.Mutex
	attempts []attempt // those that have ended, in the order of their start
}

func (c *client) run(ctx context.Context) {
	queue := make(chan chan attempt, 2*clientTimeout/clientInterval)
	defer close(queue)
	go func() {
		for result := range queue {
			c.record(<-result)
		}
	}()
	ticker := time.NewTicker(clientInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		result := make(chan attempt, 1)
		queue <- result
		start := time.Now()
		go func() {
			node, err := c.ask(ctx)
			result <- attempt{start: start, end: time.Now(), node: node, wasReset: errors.Is(err, syscall.ECONNRESET)}
		}()
	}
}

// ask returns the name of the node that answers a new connection.
func (c *client) ask(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	conn, err := c.dial(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	context.AfterFunc(ctx, func() { conn.Close() })
	answer := make([]byte, 64) // The name comes in one segment.
	length, err := conn.Read(answer)
	return string(answer[:length]), err
}

func (c *client) record(a attempt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempts = append(c.attempts, a)
}

// measurement returns the attempts since the last reset.
func (c *client) measurement() measurement {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.attempts)
}

// reset returns the attempts since the last reset, and forgets them.
func (c *client) reset() measurement {
	c.mu.Lock()
	defer c.mu.Unlock()
	attempts := c.attempts
	c.attempts = nil
	return attempts
}

// measurement is a series of attempts, in the order of their start.
type measurement []attempt

func (m measurement) failures() (count int) {
	for _, a := range m {
		if a.node == "" {
			count++
		}
	}
	return count
}

// wasCutOff reports whether a connection has failed otherwise than by a reset. Even a planned move resets a connection
// whose handshake it interrupts, unless the service has keep_connections.
func (m measurement) wasCutOff() bool {
	return slices.ContainsFunc(m, func(a attempt) bool { return a.node == "" && !a.wasReset })
}

// outage adds up the times from the start of a failed attempt to the next answer, as `rhid probe` does.
// An outage that has not ended does not count.
func (m measurement) outage() (total time.Duration) {
	var began, countedUntil time.Time
	for _, a := range m {
		switch {
		case a.node == "" && began.IsZero():
			began = a.start
			if began.Before(countedUntil) { // A slow answer has ended the last outage after this one began.
				began = countedUntil
			}
		case a.node != "" && !began.IsZero() && a.end.After(began):
			total += a.end.Sub(began)
			countedUntil = a.end
			began = time.Time{}
		}
	}
	return total
}

// steadyNode returns the node that has answered each of the last attempts, or "" if no single node has.
func (m measurement) steadyNode() string {
	const count = 25
	if len(m) < count {
		return ""
	}
	last := m[len(m)-count:]
	if slices.ContainsFunc(last, func(a attempt) bool { return a.node != last[0].node }) {
		return ""
	}
	return last[0].node
}
