//go:build integration

package web

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

const (
	browserPatience = time.Minute
	viewerToken     = "a-token-of-a-viewer"
)

// scene is a state of the cluster. The daemon's version is its name, by which the test sees that it has reached the page.
type scene struct {
	snap    *report.Snapshot
	servers []control.Server
	outages []journal.Outage
}

// stage is a fake daemon that shows one scene at a time.
type stage struct {
	quiet
	now atomic.Pointer[scene]
}

func (s *stage) Snapshot(context.Context) (*report.Snapshot, error) { return s.now.Load().snap, nil }

func (s *stage) Summary(time.Time) journal.Summary {
	return journal.Summary{Outages: s.now.Load().outages}
}

func (s *stage) Servers(context.Context, []string) (control.Servers, error) {
	return control.Servers{Servers: s.now.Load().servers}, nil
}

// newScene returns a healthy cluster with servers and DNS names, which each of the changes then alters.
func newScene(t *testing.T, name string, changes ...func(*scene)) *scene {
	t.Helper()
	s := &scene{snap: withNames(twoSites(t))}
	s.snap.Version = name
	s.snap.Servers = map[string]*checks.ProxyServers{"echo": {}}
	zone := &s.snap.DNS.Table.Zones[0]
	zone.Names = zone.Names[maxServices-9 : maxServices+1] // enough for the search form, and none that is down
	for _, server := range []string{"web-1", "web-2"} {
		s.servers = append(s.servers, control.Server{
			Services: []string{"atm"}, Backend: "atm", Name: server, Nodes: []control.ServerAt{{Node: "a1", State: checks.ServerUp}},
		})
	}
	for _, change := range changes {
		change(s)
	}
	return s
}

func loseNode(s *scene) { takeOut(s.snap, 2, cluster.Dead, services.Out, services.CodeNodeAbsent) }

// failService takes the second service down, so that its rows move to the top.
func failService(s *scene) {
	s.snap.View.Nodes[0].State.Services["pos"] = cluster.ServiceState{}
	s.snap.Services[1].Short = before(5)
	s.outages = []journal.Outage{{
		Service: "pos", LastGood: before(5), Seconds: 5, Ongoing: true, Blame: control.Blame{Cause: control.OutageOfServers, Site: "a"},
	}}
}

func failServer(s *scene) { s.servers[1].Nodes[0].State = checks.ServerDown }

func failName(s *scene) {
	zone := &s.snap.DNS.Table.Zones[0]
	zone.Names = zone.Names[:len(zone.Names)+1]
	s.snap.DNS.Server = nil
}

// watchUpdates compares the document with each page that the script has received, as soon as the script has shown it.
// It also records each update that has moved the focus, or the element that has it on the screen.
const watchUpdates = `(() => {
	Object.assign(window, { faults: [], updates: 0 });
	const parse = DOMParser.prototype.parseFromString;
	const describe = (node) => node.nodeType !== Node.ELEMENT_NODE ? node.data : '<' + node.nodeName +
		[...node.attributes].filter((a) => a.name !== 'open').map((a) => ' ' + a.name + '=' + a.value).sort().join('') + '>' +
		[...node.childNodes].map(describe).join('') + '</>';
	DOMParser.prototype.parseFromString = function (html, type) {
		const sent = parse.call(this, html, type);
		const focused = document.activeElement;
		const top = focused.getBoundingClientRect().top;
		queueMicrotask(() => {
			const [want, got] = [sent, document].map((d) => d.title + describe(d.body));
			const at = [...Array(want.length).keys()].find((i) => want[i] !== got[i]);
			if (want !== got) faults.push('got ' + got.slice(at, at + 80) + ', want ' + want.slice(at, at + 80));
			if (document.activeElement !== focused) faults.push('the focus has left ' + focused.outerHTML.slice(0, 80));
			const moved = focused.getBoundingClientRect().top - top;
			if (window.staysInPlace && Math.abs(moved) > 2) faults.push('the page has jumped by ' + moved);
			updates++;
		});
		return parse.call(this, html, type);
	};
	return true;
})()`

// tab is a tab of Chromium.
type tab struct {
	t   *testing.T
	ctx context.Context //nolint:containedctx // chromedp keeps the tab in it
}

func inTab[T any](b tab, what string, do chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, browserPatience)
	defer cancel()
	out, err := chromedp.Run(ctx, do)
	if err != nil {
		b.t.Fatalf("%s: %v", what, err)
	}
	return out
}

// until waits until an expression is true. It polls by time, because a hidden tab draws no frames.
func (b tab) until(expression string) {
	b.t.Helper()
	inTab(b, "waiting until "+expression, chromedp.Poll[bool](expression,
		chromedp.WithPollingTimeout(browserPatience), chromedp.WithPollingInterval(50*time.Millisecond)))
}

func (b tab) untilScene(s *scene) {
	b.t.Helper()
	b.until(fmt.Sprintf(`document.querySelector('footer').textContent.startsWith('rhid %s ')`, s.snap.Version))
}

func (b tab) wantNoFaults() {
	b.t.Helper()
	b.until(`updates > 0`)
	if faults := inTab(b, "reading the faults", chromedp.Evaluate[[]string](`faults.splice(0)`)); len(faults) > 0 {
		b.t.Errorf("%s", strings.Join(faults, "\n"))
	}
}

func (b tab) picture(name string) {
	b.t.Helper()
	image := inTab(b, "taking a picture", chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(b.t.ArtifactDir(), name+".png"), image, 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// openTab opens a page in a new tab of the browser in ctx, and watches its updates.
func openTab(ctx context.Context, t *testing.T, url string) tab {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	if err := chromedp.Listen(ctx, func(any) {}); err != nil { // The first action binds the tab to its context.
		t.Fatal(err)
	}
	b := tab{t: t, ctx: ctx}
	inTab(b, "opening the page", chromedp.Steps(chromedp.EmulateViewport(1280, 700), chromedp.Navigate(url)))
	b.until(watchUpdates)
	return b
}

// TestLiveUpdates shows a page that needs a token in Chromium, while the cluster changes. Screenshots go to go test's -outputdir.
func TestLiveUpdates(t *testing.T) {
	daemon := &stage{}
	daemon.now.Store(newScene(t, "start"))
	var access atomic.Pointer[Access]
	access.Store(&Access{{Role: Viewer, Token: viewerToken}})
	server := httptest.NewServer(Handler(daemon, access.Load, slog.New(slog.DiscardHandler)))
	defer server.Close()
	signedIn := strings.Replace(server.URL, "://", "://li.wei:"+viewerToken+"@", 1)
	browser, stop := chromedp.NewContext(t.Context(),
		chromedp.WithAllocatorOptions(chromedp.NoSandbox, chromedp.DisableGPU, chromedp.ExecPath("chromium")))
	defer stop()
	if err := chromedp.Listen(browser, func(any) {}); err != nil {
		t.Fatalf("starting Chromium: %v", err)
	}

	for _, lang := range []string{"en", "zh"} {
		t.Run(lang, func(t *testing.T) { playScenes(openTab(browser, t, signedIn+"/?lang="+lang), daemon) })
	}
	t.Run("seven tabs", func(t *testing.T) {
		var tabs []tab
		for range 7 {
			tabs = append(tabs, openTab(browser, t, signedIn))
		}
		fault := newScene(t, "tabs", loseNode)
		daemon.now.Store(fault)
		for _, b := range tabs {
			b.untilScene(fault)
			b.wantNoFaults()
		}
	})
	t.Run("the token is withdrawn for a while", func(t *testing.T) {
		b := openTab(browser, t, signedIn)
		granted := access.Swap(&Access{{Role: Viewer, Token: "another-token-1234"}})
		b.until(`!document.querySelector('#lost').hidden && document.title.startsWith('Out of date')`)
		access.Store(granted)
		inTab(b, "signing in again", chromedp.Navigate(signedIn))
		b.until(watchUpdates)
		b.wantNoFaults()
	})
}

// playScenes lets faults come and go, with the focus on one part of the page after another.
func playScenes(b tab, daemon *stage) {
	t := b.t
	t.Helper()
	show := func(s *scene, sign string) {
		t.Helper()
		daemon.now.Store(s)
		b.untilScene(s)
		b.until(sign)
		b.wantNoFaults()
	}
	focus := func(selector string, staysInPlace bool) {
		t.Helper()
		b.until(fmt.Sprintf(`(() => {
			const element = document.querySelector(%q);
			element.focus();
			element.scrollIntoView();
			window.staysInPlace = %v;
			return document.activeElement === element;
		})()`, selector, staysInPlace))
	}
	const isCalm = `!document.querySelector('#alarms, #servers .down, #names .red, #outages')`
	show(newScene(t, "calm"), isCalm)
	b.until(`(document.querySelector('#find').value = 'typed') && (document.querySelector('#why-pos').open = true)`)
	for i, part := range []struct {
		selector     string
		staysInPlace bool // The others move within their table, or cannot be scrolled to the top.
	}{{"#find", false}, {"#row-pos a", false}, {"#why-pos summary", false}, {"#servers-table", true}, {"#names-table", true}} {
		focus(part.selector, part.staysInPlace)
		show(newScene(t, fmt.Sprint("outage", i), loseNode, failService, failName),
			`!!document.querySelector('#alarms .red') && !!document.querySelector('.finding .hint') && !!document.querySelector('#names .red')`)
		show(newScene(t, fmt.Sprint("calm", i)), isCalm)
	}
	focus("#servers-table", true)
	show(newScene(t, "server", failServer), `!!document.querySelector('#servers tbody tr:first-child .down')`)
	b.until(`document.querySelector('#find').value === 'typed' && document.querySelector('#why-pos').open`)

	focus("#language", false)
	inTab(b, "showing more of the page", chromedp.EmulateViewport(1280, 2000))
	show(newScene(t, "outage", failServer, failService), `!!document.querySelector('#outages')`)
	b.picture("outage")
	show(newScene(t, "drained", func(s *scene) { drainEverywhere(s.snap) }), `document.querySelectorAll('#map td.drained').length === 8`)
	b.picture("drained")
}
