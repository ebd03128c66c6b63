package web

import (
	"net/http"

	"rhid/internal/api/controlhttp"
)

// limitStreams refuses long polls before they use up the connections that monitoring needs.
func limitStreams(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("wait") {
			release, ok := controlhttp.ReserveStream(r)
			if !ok {
				w.Header().Set("Retry-After", "3")
				http.Error(w, "too many event streams are open: close some, or poll without wait", http.StatusTooManyRequests)
				return
			}
			defer release()
		}
		next.ServeHTTP(w, r)
	})
}
