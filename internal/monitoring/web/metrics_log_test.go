package web

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestAbandonedScrapeIsNotLogged(t *testing.T) {
	for err, want := range map[error]bool{
		&net.OpError{Op: "write", Err: syscall.EPIPE}: false,
		errors.New("collecting metrics"):              true,
	} {
		var log strings.Builder
		errorLogger{slog.New(slog.NewTextHandler(&log, nil))}.Println("error:", err)
		if logged := log.Len() > 0; logged != want {
			t.Errorf("%v: logged is %t, want %t", err, logged, want)
		}
	}
}
