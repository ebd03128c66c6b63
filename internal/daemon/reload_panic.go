package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"time"

	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// panicError is a panic that Contain has caught.
type panicError struct {
	value any
	stack []byte
}

func (e *panicError) Error() string {
	return fmt.Sprintf("internal error: %v; this is a bug in rhid, so please report it with the configuration", e.value)
}

// Contain runs f and returns its panic as an error. It surrounds the work on a configuration that is not in force
// yet: if a new file triggers a bug, the file must be refused, and the routes must stay.
func Contain(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{value: value, stack: debug.Stack()}
		}
	}()
	return f()
}

// PanicStack returns the stack of a panic that Contain has caught, or "" for any other error.
func PanicStack(err error) string {
	if caught, ok := errors.AsType[*panicError](err); ok {
		return string(caught.stack)
	}
	return ""
}

func logPanic(log *slog.Logger, err error) {
	if stack := PanicStack(err); stack != "" {
		log.Error("a configuration caused an internal error", "error", err, "stack", stack)
	}
}

// rehearse runs a model in a failover engine of its own, whose effects go nowhere. A model that makes the engine panic
// is thus found before the running engine or a backend has been touched.
func rehearse(m *model.Model) error {
	return Contain(func() error {
		now := time.Now()
		failover.New(m, failover.Options{}, now).Step(now)
		m.ProbeSettings()
		m.Reported()
		return nil
	})
}

// applyModelOrRestore calls applyModel, and survives a panic in it. After an error, applyModel rolls back by itself.
// After a panic, the old model is applied again, which resets every backend and the engine, however far the change
// had come.
//
// A second panic is not caught: the engine would be in an unknown state, and a restart is the better repair.
func (l *loop) applyModelOrRestore(m *model.Model, handOver ...failover.Regression) error {
	old := l.m
	err := Contain(func() error {
		if err := l.applyModel(m, handOver...); err != nil {
			return err
		}
		l.step() // the first ordinary evaluation, while the reload can still be refused
		return nil
	})
	if PanicStack(err) == "" {
		return err
	}
	l.m = old // applyModel rolls back to l.m after an error
	return errors.Join(err, l.applyModel(old))
}
