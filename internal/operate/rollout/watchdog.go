package rollout

import (
	"errors"
	"io"
	"slices"
	"time"

	"rhid/internal/sys/async"
)

var errNotRead = errors.New("the operator's side does not read the replies")

// watchedReader restarts a timer whenever bytes arrive, so that a large request on a slow link does not count as silence.
type watchedReader struct {
	in      io.Reader
	silence *time.Timer
}

func (r watchedReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	r.silence.Reset(silenceLimit)
	return n, err
}

// writeLine writes a line, and gives up when out has accepted nothing for silenceLimit. A write cannot be interrupted,
// so it runs in a goroutine that is then abandoned; the agent rolls back and exits.
func writeLine(out io.Writer, line []byte) error {
	const chunkBytes = 16 << 10
	progress := make(chan struct{}, 1)
	done := make(chan error, 1)
	go func() {
		for chunk := range slices.Chunk(append(line, '\n'), chunkBytes) {
			if _, err := out.Write(chunk); err != nil {
				done <- err
				return
			}
			async.Signal(progress)
		}
		done <- nil
	}()
	for {
		select {
		case err := <-done:
			return err
		case <-progress:
		case <-time.After(silenceLimit):
			return errNotRead
		}
	}
}
