package cli

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/logbuffer"
)

const (
	logBufferSize   = 1 << 20 // bytes
	logFlushTimeout = 2 * time.Second
)

// withLogger calls run with a logger that never blocks, and flushes it afterwards.
func withLogger(level, format string, run func(*slog.Logger) error) error {
	var minLevel slog.Level
	if err := minLevel.UnmarshalText([]byte(level)); err != nil {
		return usagef("--log-level %s: must be debug, info, warn or error", level)
	}
	if format != "text" && format != "json" {
		return usagef("--log-format %s: must be text or json", format)
	}
	// The log gets its own descriptor: a blocked write holds its file's lock, which on os.Stderr would block the exit.
	fd, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("duplicate stderr for the log: %w", err)
	}
	buffer := logbuffer.New(os.NewFile(uintptr(fd), "stderr"), logBufferSize, func(w io.Writer) slog.Handler {
		opts := &slog.HandlerOptions{Level: minLevel}
		if format == "json" {
			return slog.NewJSONHandler(w, opts)
		}
		return slog.NewTextHandler(w, opts)
	})
	// By default a write to a closed stderr kills the process. Unlike Ignore,
	// Notify is not inherited by child processes.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	err = run(buffer.Logger())
	if !buffer.Flush(logFlushTimeout) && err != nil {
		return &exitError{code: exitNo} // printing err would block the exit, and so the restart
	}
	return err
}
