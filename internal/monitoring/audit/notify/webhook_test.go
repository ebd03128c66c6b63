package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/config"
)

func newWebhook(t *testing.T, format string, handler http.HandlerFunc) *Notifier {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return newNotifier(config.Notify{Webhook: &config.Webhook{URL: server.URL, Format: format}})
}

func TestWebhookReplies(t *testing.T) {
	for name, tt := range map[string]struct {
		format               string
		status               int
		header, reply, alarm string
		wait                 time.Duration
	}{
		"dingtalk accepts":    {"dingtalk", 200, "", `{"errcode":0,"errmsg":"ok"}`, "", 3 * time.Second},
		"dingtalk signature":  {"dingtalk", 200, "", `{"errcode":310000,"errmsg":"sign not match"}`, "sign not match", 0},
		"dingtalk rate limit": {"dingtalk", 200, "", `{"errcode":410100}`, "410100", 10 * time.Minute},
		"dingtalk older code": {"dingtalk", 200, "", `{"errcode":130101}`, "130101", 10 * time.Minute},
		"feishu rate limit":   {"feishu", 400, "", `{"code":9499,"msg":"too many request","data":{}}`, "9499", time.Minute},
		"feishu bad body":     {"feishu", 400, "", `{"code":9499,"msg":"Bad Request","data":{}}`, "Bad Request", 0},
		"wecom rate limit":    {"wecom", 200, "", `{"errcode":45009}`, "45009", time.Minute},
		"wecom proxy page":    {"wecom", 200, "", `<html>`, "not a wecom reply", 0},
		"feishu accepts":      {"feishu", 200, "", `{"code":0,"msg":"success"}`, "", 0},
		"feishu signature":    {"feishu", 200, "", `{"code":19021,"msg":"sign match fail"}`, "19021", 0},
		"json ignores codes":  {"json", 200, "", `{"code":1}`, "", 0},
		"Retry-After seconds": {"slack", 429, "Retry-After: 600", "", "429", 10 * time.Minute},
		"Retry-After date":    {"json", 503, "Retry-After: Fri, 01 Jan 2100 00:00:00 GMT", "", "503", maxRetryAfter},
		"302 to login":        {"json", 302, "Location: /login", "", "login page", 0},
		"307 to login":        {"json", 307, "Location: /login", "", "login page", 0},
		"308 to the API":      {"json", 308, "Location: /v2", "", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			n := newWebhook(t, tt.format, func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/login":
					fmt.Fprint(w, "<html>Sign in")
				case "/":
					if key, value, ok := strings.Cut(tt.header, ": "); ok {
						w.Header().Set(key, value)
					}
					w.WriteHeader(tt.status)
					fmt.Fprint(w, tt.reply)
				}
			})
			start := time.Now()
			n.addOutage(stateFiring)
			n.step(t)
			n.wantAlarm(t, tt.alarm)
			if delivered := n.notified["no-holder pos"]; delivered != (tt.alarm == "") {
				t.Errorf("recorded as delivered: %v", delivered)
			}
			if wait := n.nextSend.Sub(start); wait < tt.wait || wait >= tt.wait+time.Minute {
				t.Errorf("waits %s, want %s", wait, tt.wait)
			}
		})
	}
}

func TestClusterKeepsBotRateLimit(t *testing.T) {
	for _, tt := range []struct {
		format           string
		nodes, perMinute int
	}{{"dingtalk", 1, 20}, {"dingtalk", 3, 20}, {"wecom", 4, 20}, {"dingtalk", 20, 20}, {"dingtalk", 32, 20}, {"feishu", 3, 100}} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var sent []time.Time
			senders := map[string]bool{}
			sites := map[string]string{}
			for i := range tt.nodes {
				sites[fmt.Sprint("node", i)] = "bj"
			}
			for name := range sites {
				n := newNotifier(config.Notify{Every: time.Second, Webhook: &config.Webhook{Format: tt.format}})
				n.addEvents("first")
				n.readJournal()
				n.Self = name
				n.Sites = sites
				n.send = func(context.Context, Message) (int, error) {
					mu.Lock()
					defer mu.Unlock()
					sent = append(sent, time.Now())
					senders[name] = true
					return 0, nil // the event stays queued, as in a burst that does not end
				}
				go n.Run(t.Context())
			}
			<-time.After(5 * time.Minute)
			mu.Lock()
			defer mu.Unlock()
			for i := tt.perMinute; i < len(sent); i++ {
				if span := sent[i].Sub(sent[i-tt.perMinute]); span <= time.Minute {
					t.Fatalf("%+v: %d messages in %s", tt, tt.perMinute+1, span)
				}
			}
			if len(senders) != tt.nodes || len(sent) < 3*tt.perMinute { // a pause is rounded up to the next poll
				t.Errorf("%+v: only %d messages from %d nodes in 5 minutes", tt, len(sent), len(senders))
			}
		})
	}
}

func TestChatMessagesAreSplitAndEscaped(t *testing.T) {
	for format, tt := range map[string]struct {
		path             string
		maxText, maxBody int
	}{
		"slack":    {"text", 40000, 1 << 20},
		"dingtalk": {"text.content", 20000, 20000},
		"wecom":    {"text.content", 2048, 20000},
		"feishu":   {"content.text", 20000, 20000},
	} {
		var lines atomic.Int64
		n := newWebhook(t, format, func(w http.ResponseWriter, r *http.Request) {
			var value any
			if err := json.NewDecoder(io.LimitReader(r.Body, int64(tt.maxBody))).Decode(&value); err != nil {
				t.Errorf("%s: %v", format, err)
			}
			for key := range strings.SplitSeq(tt.path, ".") {
				if object, ok := value.(map[string]any); ok {
					value = object[key]
				}
			}
			text, ok := value.(string)
			if !ok || len(text) > tt.maxText || strings.Contains(text, "<") {
				t.Errorf("%s: %d bytes: %.80q", format, len(text), text)
			}
			lines.Add(int64(strings.Count(text, "drain set")))
			fmt.Fprint(w, `{"errcode":0,"code":0}`)
		})
		n.addEvents(strings.Repeat("&", 50_000))
		n.addEvents(slices.Repeat([]string{`柜台 <!channel> <at user_id="all">`}, 200)...)
		for range 20 {
			n.step(t)
		}
		if lines.Load() != 201 {
			t.Errorf("%s: %d of 201 alerts arrived", format, lines.Load())
		}
	}
}

// The signatures are from openssl dgst -sha256 -hmac.
func TestBotSignatures(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("\ufeffSECabc\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for format, want := range map[string]string{
		"dingtalk": "/send?access_token=t&sign=jcUpW0QmtKduN03n4JqQ0PBosVjqnM8gU7fIIvsDmCM%3D&timestamp=1700000000000 {}",
		"feishu":   `/send?access_token=t {"sign":"XprR1de+0SSBnwWyU/4k6x2TL+Q2SJlM5NNEdAv7MWg=","timestamp":"1700000000"}`,
	} {
		hook := &config.Webhook{URL: "/send?access_token=t", Format: format, SecretFile: secret}
		address, body, err := signRequest(hook, []byte("{}"), time.Unix(1700000000, 0))
		if got := address + " " + string(body); got != want {
			t.Errorf("%s: got %s (%v), want %s", format, got, err, want)
		}
	}
}

func FuzzRetryAfter(f *testing.F) {
	f.Add("4294967295")
	f.Add("Sun, 06 Nov 1994 08:49:37 GMT")
	f.Fuzz(func(t *testing.T, value string) {
		if wait := parseRetryAfter(value, time.Now()); wait < 0 || wait > maxRetryAfter {
			t.Errorf("%q: %s", value, wait)
		}
	})
}
