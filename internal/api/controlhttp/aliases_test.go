package controlhttp

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestOnlyTheControlSocketSendsAliases(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	for want, handler := range map[bool]http.Handler{true: Handler(&source{}, log), false: MonitorHandler(&source{}, log)} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/status", nil))
		if strings.Contains(w.Body.String(), `"readiness"`) != want {
			t.Errorf("want readiness: %t, got %s", want, w.Body)
		}
	}
}

func TestIntentAcceptsBothDurationFields(t *testing.T) {
	for fields, want := range map[string]int{
		`"for": 60000000000`:                  http.StatusOK,
		`"for_ms": 60000`:                     http.StatusOK,
		`"for": 60000000000, "for_ms": 60000`: http.StatusOK,
		`"for": 60000, "for_ms": 60000`:       http.StatusBadRequest,
		`"for": "1m"`:                         http.StatusBadRequest,
	} {
		src := &source{intent: make(chan control.Intent, 1)}
		w := httptest.NewRecorder()
		body := strings.NewReader(`{"kind": "drain", "subject": "node:lb-1", ` + fields + "}")
		Handler(src, slog.New(slog.DiscardHandler)).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/intents", body))
		if w.Code != want {
			t.Errorf("%s: status %d, want %d: %s", fields, w.Code, want, w.Body)
		} else if want == http.StatusOK {
			if got := time.Duration((<-src.intent).For); got != time.Minute {
				t.Errorf("%s: the drain lasts %s, want 1m", fields, got)
			}
		}
	}
}
