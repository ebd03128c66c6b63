package controlhttp

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
)

// auditedSource notes the callers that it is told, and answers every request for a change with err.
type auditedSource struct {
	source
	err      error
	named    []string
	refusals []Request
}

func (s *auditedSource) note(who string) error {
	s.named = append(s.named, who)
	return s.err
}

func (s *auditedSource) RecordRefusal(r Request, _ error)                 { s.refusals = append(s.refusals, r) }
func (s *auditedSource) RecordReports(r Request)                          { s.named = append(s.named, r.Who) }
func (s *auditedSource) Report(context.Context, []control.Report) error   { return s.err }
func (s *auditedSource) Confirm(_ context.Context, who string) error      { return s.note(who) }
func (s *auditedSource) Intend(_ context.Context, i control.Intent) error { return s.note(i.Who) }
func (s *auditedSource) RotateKey(ctx context.Context, _ []byte) error    { return s.note(Caller(ctx)) }

func (s *auditedSource) RecordRollout(_ context.Context, r control.RolloutRecord) error {
	return s.note(r.Who)
}

func (s *auditedSource) ReloadWith(_ context.Context, r control.ReloadRequest) (control.ReloadResult, error) {
	return control.ReloadResult{}, s.note(r.Who)
}

func (s *auditedSource) TrustNode(_ context.Context, t control.Trust) (control.Trust, error) {
	return t, s.note(t.Who)
}

func (s *auditedSource) StartDrill(_ context.Context, r control.DrillRequest) (control.DrillRef, error) {
	return control.DrillRef{}, s.note(r.Who)
}

func (s *auditedSource) StopDrill(_ context.Context, _, who string) (control.DrillRef, error) {
	return control.DrillRef{}, s.note(who)
}

// The routes come from the server, so a new one fails here until it names its caller.
func TestEveryChangingRouteNamesItsCaller(t *testing.T) {
	changeNothing := map[string]bool{"POST /v1/preview": true, "POST /v1/checks/{name}/test": true, "POST /v1/standby-probes": true}
	bodies := map[string]string{"POST /v1/reports": `[{"service":"atm","ok":1}]`}
	ctx := withConn(t.Context(), &limitedConn{peer: &unix.Ucred{Uid: uint32(os.Getuid())}}) //nolint:gosec // a user ID fits
	who := Caller(ctx)
	if !strings.Contains(who, fmt.Sprint("uid ", os.Getuid())) {
		t.Fatalf("the caller is %q", who)
	}
	log := slog.New(slog.DiscardHandler)
	handleAll(func(pattern string, _ func(*http.Request) (any, error)) {
		method, path, _ := strings.Cut(pattern, " ")
		if method == http.MethodGet || changeNothing[pattern] {
			return
		}
		ask := func(handler func(control.Source, *slog.Logger) http.Handler, err error, body string) *auditedSource {
			src := &auditedSource{err: err}
			request := httptest.NewRequestWithContext(ctx, method, path+"?confirm=1m", strings.NewReader(body))
			handler(src, log).ServeHTTP(httptest.NewRecorder(), request)
			return src
		}
		body, isSpecial := bodies[pattern]
		if !isSpecial {
			body = "{}"
		}
		if src := ask(Handler, nil, body); len(src.named) != 1 || src.named[0] != who || len(src.refusals) > 0 {
			t.Errorf("%s names %q and records the refusals %v, want only %q", pattern, src.named, src.refusals, who)
		}
		for how, src := range map[string]*auditedSource{
			"by the daemon":            ask(Handler, control.ErrRefused, body),
			"with an invalid body":     ask(Handler, control.ErrRefused, "{"),
			"on the monitoring socket": ask(MonitorHandler, nil, body),
		} {
			if len(src.refusals) != 1 || src.refusals[0].Who != who || src.refusals[0].Route != pattern {
				t.Errorf("%s, refused %s, is recorded as %+v", pattern, how, src.refusals)
			}
		}
	}, &auditedSource{})
}

func TestWrongTokenIsRecordedWithTheAddress(t *testing.T) {
	src := &auditedSource{}
	ctx := withConn(t.Context(), &limitedConn{from: "192.0.2.7"})
	handler := ReportsHandler(func() string { return "right" }, src, slog.New(slog.DiscardHandler))
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, "/v1/reports", nil))
	want := Request{Route: "POST /v1/reports", Who: "the client at 192.0.2.7", IsRemote: true}
	if len(src.refusals) != 1 || src.refusals[0] != want {
		t.Errorf("the refusals are %+v, want %+v", src.refusals, want)
	}
}
