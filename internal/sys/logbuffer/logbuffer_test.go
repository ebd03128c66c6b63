package logbuffer

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func textFormat(w io.Writer) slog.Handler { return slog.NewTextHandler(w, nil) }

func TestBlockedDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		b := New(w, len("0\n1\n2\n"), textFormat)
		for i := range 10 {
			fmt.Fprintln(b, i)
		}
		if b.Flush(time.Second) {
			t.Error("Flush succeeded although nothing was read")
		}
		if got := Dropped(b.Logger().With("a", 1).WithGroup("g")); got != 7 {
			t.Errorf("dropped %d lines, want 7", got)
		}
		go func() {
			defer w.Close()
			b.Flush(time.Second)
			fmt.Fprintln(b, "next")
			b.Flush(time.Second)
		}()
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		var lines string
		for line := range strings.Lines(string(text)) {
			if !strings.HasSuffix(line, " lines=7\n") {
				lines += line
			}
		}
		if lines != "0\n1\n2\nnext\n" || strings.Count(string(text), "were dropped") != 1 {
			t.Errorf("want the first three lines, one report of 7 drops and the later line; got:\n%s", text)
		}
	})
}

func TestFailedWritesCountAsDrops(t *testing.T) {
	r, w := io.Pipe()
	r.Close()
	b := New(w, 1<<10, textFormat)
	log := b.Logger()
	log.Info("one")
	log.Info("two")
	if flushed := b.Flush(time.Minute); !flushed || Dropped(log) != 2 {
		t.Errorf("flushed: %t, dropped: %d; want true and 2", flushed, Dropped(log))
	}
}
