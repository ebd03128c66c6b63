package web

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/monitoring/report"
)

//go:embed page.html messages static
var files embed.FS

// Size limits and the refresh interval of the status page.
const (
	maxServices       = 60 // problems first; the rest are counted and can be searched for
	maxAlarms         = 30 // per code
	maxFollowers      = 5  // per leading alarm
	maxEvents         = 30
	minRenderInterval = time.Second // minimum interval between renders of a page, across all clients
	maxCachedPages    = 32          // cached pages
)

// renderedPage is a cached rendering of the status page.
type renderedPage struct {
	text []byte
	at   time.Time
}

// pages returns the page templates by language code.
func pages() map[string]*template.Template {
	out := map[string]*template.Template{}
	for _, lang := range []string{"en", "zh"} {
		messages := loadCatalogue(lang)
		out[lang] = template.Must(template.New("page.html").Funcs(template.FuncMap{
			"t":        messages.format,
			"lookup":   messages.lookup,
			"label":    messages.label,
			"event":    messages.describeEvent,
			"headline": messages.describeHeadline,
			"some":     func(names []string) string { return messages.listNames(slices.Values(names)) },
			"evidence": messages.describeEvidence,
			"text":     messages.text,
			"services": messages.nameServices,
			"title":    messages.alarmTitle,
			"advice":   func(code string, cause alarm.Cause) string { return advise(lang, code, cause) },
			"age":      func(t, now time.Time) string { return messages.withUnits(report.Age(t, now)) },
			"length":   func(d time.Duration) string { return messages.withUnits(formatLength(d)) },
			"clock":    clock,
			"zone":     func(t time.Time) string { return t.Format("MST -07:00") },
			"list":     func(all []string) string { return strings.Join(all, ", ") },
			"port":     portName,

			"english":   messages.isEnglish,
			"facts":     messages.alarmFacts,
			"finding":   messages.describeFinding,
			"readiness": messages.describeReadiness,
			"tooltip":   messages.describeCell,
			"serverWhy": messages.serverWhy,
			"blame":     messages.describeBlame,
			"command":   messages.describeCommand,
		}).ParseFS(files, "page.html"))
	}
	return out
}

// clock formats a time of day, with the date unless it is today.
func clock(t time.Time) string {
	t = t.Local()
	if t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		return t.Format("01-02 15:04")
	}
	return t.Format(time.TimeOnly)
}

// page serves the current status page.
func (s *server) page(w http.ResponseWriter, r *http.Request) {
	p, err := s.render(r)
	if err != nil {
		http.Error(w, "the event loop does not answer", http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Write(p.text) //nolint:errcheck,gosec // the browser is gone
}

// render renders the requested page, or returns a recent one from the cache.
func (s *server) render(r *http.Request) (renderedPage, error) {
	lang := r.FormValue("lang")
	find := r.FormValue("find")
	if s.pages[lang] == nil {
		lang = "en"
		if strings.HasPrefix(r.Header.Get("Accept-Language"), "zh") {
			lang = "zh"
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := lang + " " + find
	if p := s.cache[key]; time.Since(p.at) < minRenderInterval {
		return p, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), loopTimeout)
	defer cancel()
	v, err := s.buildView(ctx, find)
	if err != nil {
		return renderedPage{}, err
	}
	v.Lang = lang
	p := renderedPage{at: time.Now()}
	var out bytes.Buffer
	if err := s.pages[lang].Execute(&out, v); err != nil {
		return p, fmt.Errorf("writing the page: %w", err)
	}
	p.text = out.Bytes()
	if len(s.cache) >= maxCachedPages {
		clear(s.cache)
	}
	s.cache[key] = p
	return p, nil
}

// buildView collects the page's data from the daemon. The history comes first, because it may wait for the peers, and the
// snapshot must not grow old meanwhile.
func (s *server) buildView(ctx context.Context, find string) (*view, error) {
	since := time.Now().Add(-timelineWindow)
	held, err := s.src.Held(ctx, since)
	if err != nil {
		return nil, err
	}
	snap, err := s.src.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	now, stop := context.WithCancel(ctx)
	stop() // a cancelled context returns the existing events without blocking
	events, err := s.src.Events(now, 0)
	if err != nil {
		return nil, err
	}
	v := newViewWith(snap, history{held: held, summary: s.src.Summary(since)}, find)
	own := report.Locally(snap, &v.Status, events)
	own.CountConnections(snap, s.src.Connections(ctx))
	v.Reports = s.hosts(ctx, host{Local: own, Node: v.Node}, v.Hosts)
	v.countConnections()
	if len(snap.Servers) > 0 {
		servers := s.servers.latest(ctx, s.src)
		v.allServers = servers.Servers
		v.Servers = listServers(servers, find)
	}
	v.groupAlarms()
	recorded := s.src.RecordedEvents()
	v.distrustBlindTime(recorded)
	v.listOutages()
	v.events(recorded)
	v.held = v.reconcile(held)
	v.timeline(v.held)
	return v, nil
}
