package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

const defaultTeardownTimeout = 3 * time.Second

// teardown closes resources in reverse order of opening.
type teardown struct {
	log      *slog.Logger
	deadline time.Time // set by the loop on a stop request; zero means defaultTeardownTimeout after run starts
	steps    []teardownStep
}

type teardownStep struct {
	name string
	f    func(context.Context) error
}

func (t *teardown) add(name string, f func(context.Context) error) {
	t.steps = append(t.steps, teardownStep{name: name, f: f})
}

// run executes every step, even if some fail.
func (t *teardown) run() error {
	ctx, cancel := context.WithDeadline(context.Background(), cmp.Or(t.deadline, time.Now().Add(defaultTeardownTimeout)))
	defer cancel()
	var errs []error
	for _, s := range slices.Backward(t.steps) {
		start := time.Now()
		err := s.f(ctx)
		t.log.Debug("closed", "part", s.name, "took", time.Since(start), "error", err)
		if err != nil {
			errs = append(errs, fmt.Errorf("closing %s: %w", s.name, err))
		}
	}
	return errors.Join(errs...)
}
