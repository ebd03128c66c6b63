package notify

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestWebhookRedirectNeverLeavesHTTPS(t *testing.T) {
	for _, tt := range []struct {
		from, to string
		follows  bool
	}{{"https", "https", true}, {"http", "https", true}, {"http", "http", true}, {"https", "http", false}} {
		first := httptest.NewRequestWithContext(t.Context(), http.MethodPost, tt.from+"://pager.example/a", nil)
		next := httptest.NewRequestWithContext(t.Context(), http.MethodPost, tt.to+"://pager.example/b", nil)
		if err := followOnlyPOST(next, []*http.Request{first}); (err == nil) != tt.follows {
			t.Errorf("from %s to %s: %v", tt.from, tt.to, err)
		}
	}
}
