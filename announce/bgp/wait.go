package bgp

import "time"

// maxPollInterval is the longest interval between polls of a socket.
const maxPollInterval = 50 * time.Millisecond

// pause waits for d, or until done.
func pause(done <-chan struct{}, d time.Duration) {
	select {
	case <-done:
	case <-time.After(d):
	}
}
