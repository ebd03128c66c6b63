// Package async has the two channel operations that every background task needs.
package async

import (
	"context"
	"time"
)

// Signal notifies c without blocking. With a capacity of one, c then has a single pending notification.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Sleep waits for d, and reports false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
