//go:build integration

package twodc

import (
	"bytes"
	"context"
	"fmt"
	"image/png"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"rhid/internal/test/lab"
)

// TestPage shows one host's page in a browser while another host fails, and then every server. Screenshots go to
// go test's -outputdir.
func TestPage(t *testing.T) {
	scenarios := []scenario{{"States4", func(d *dc) { testPageStates(d, 4) }}}
	if os.Getenv("RHID_FULL") != "" {
		scenarios = append(scenarios, scenario{"States200", func(d *dc) { testPageStates(d, 200) }},
			scenario{"SpareTakeover", testPageAfterTakeover}, scenario{"SpareStepDown", testPageAfterStepDown})
	}
	play(t, append(scenarios, scenario{"Spare", testPageWithSpare}, scenario{"Page", testPage})...)
}

const (
	pageAt = "127.0.0.1:9152"
	evil   = `<script>document.title = "broken into"</script>`
)

func testPage(d *dc) {
	d.up(settings{more: "web: {listen: \"" + pageAt + "\"}\n"})
	d.Node("b2").Rhid("drain", "node:b2", "--for", "1h", "--why", evil)
	b, leave := d.browse("b1")
	defer leave()
	b.open("en", 1440, "light")
	b.until("a1 is the holder of atm",
		`document.querySelector('#map tr:has([href$=atm]) td:nth-of-type(1)').className.startsWith('holder')`)
	d.kill("a1")
	b.until("a2 is, and nobody loaded the page anew",
		`document.querySelector('#map tr:has([href$=atm]) td:nth-of-type(2)').className.startsWith('holder')`)
	b.until("what an operator wrote is text", fmt.Sprintf(`document.querySelector('#intents').textContent.includes(%q)`, evil))
	b.until("the time line has both", `document.querySelectorAll('#held tbody tr').length > 4`)
	for _, lang := range []string{"en", "zh"} {
		for _, width := range []int64{1440, 390} {
			for _, scheme := range []string{"light", "dark"} {
				b.open(lang, width, scheme)
				b.until("it has the routers of all but a1, of which it says why", `
					[...new Set([...document.querySelectorAll('#routers tbody tr')]
						.map((r) => r.firstElementChild.innerText + ' ' + r.children.length))].join()
						=== 'a1 2,a2 8,b1 8,b2 8'`)
				b.picture(fmt.Sprintf("failover-%d-%s-%s", width, scheme, lang))
			}
		}
	}
	b.open("en", 1440, "light")
	d.servers(false)
	b.until("a total outage is in the title", `document.title.startsWith('Total outage')`)
	b.until("each finding blames the servers, and not the proxy", `[...document.querySelectorAll('.finding')]
		.every((finding) => finding.innerText.includes('Cause: the servers of site'))`)
	b.until("the headline ends above the summary, and leaves most of the screen to the causes", `
		document.querySelector('h1').getBoundingClientRect().bottom <=
			Math.min(document.querySelector('.sum').getBoundingClientRect().top, innerHeight / 4)`)
	if share := b.picture("outage-1440-light-en"); share < 0.1 {
		d.t.Errorf("%.0f %% of the screen have the colour of an alarm, want a banner", 100*share)
	}
	b.wantOutageOnAPhone()
	b.judge()
	d.kill("b1")
	b.until("the page says that it is old", `!document.querySelector('#lost').hidden`)
}

// browser is Chromium showing one host's page.
type browser struct {
	t    *testing.T
	ctx  context.Context //nolint:containedctx // chromedp keeps the browser in it
	base string

	mu       sync.Mutex
	console  []string // console messages
	external []string // requests to other hosts
}

// browse starts Chromium outside the lab, with its own route to the host.
func (d *dc) browse(host string) (b *browser, leave func()) {
	d.t.Helper()
	return startBrowser(d.t, d.Node(host))
}

func startBrowser(t *testing.T, host *lab.Node) (b *browser, leave func()) {
	t.Helper()
	to := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: pageAt})
	to.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return host.Dial(netip.MustParseAddrPort(pageAt), dcUp)
	}}
	way := httptest.NewServer(to)
	ctx, stop := chromedp.NewContext(t.Context(),
		chromedp.WithAllocatorOptions(chromedp.NoSandbox, chromedp.DisableGPU, chromedp.ExecPath("chromium")))
	b = &browser{t: t, ctx: ctx, base: way.URL}
	if err := chromedp.Listen(ctx, b.recordEvent); err != nil {
		t.Fatalf("starting Chromium: %v", err)
	}
	return b, func() { stop(); way.Close() }
}

// recordEvent records console messages and external requests, which the page must not cause.
func (b *browser) recordEvent(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		b.console = append(b.console, fmt.Sprint(e.Type, " ", e.Args))
	case *runtime.EventExceptionThrown:
		b.console = append(b.console, e.ExceptionDetails.Text)
	case *cdplog.EventEntryAdded:
		b.console = append(b.console, e.Entry.Text+" "+e.Entry.URL)
	case *network.EventRequestWillBeSent:
		if !strings.HasPrefix(e.Request.URL, b.base+"/") {
			b.external = append(b.external, e.Request.URL)
		}
	}
}

func (b *browser) judge() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.console)+len(b.external) > 0 {
		b.t.Errorf("on the console: %q; asked for outside: %q", b.console, b.external)
	}
}

// ask runs an action in the browser and returns its result.
func ask[T any](b *browser, what string, do chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, dcUp)
	defer cancel()
	out, err := chromedp.Run(ctx, do)
	if err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string](`document.body.innerText`)) //nolint:errcheck // the first error says it
		b.t.Fatalf("%s: %v\n%s", what, err, text)
	}
	return out
}

func (b *browser) open(lang string, width int64, scheme string) {
	b.t.Helper()
	ask(b, "opening the page", chromedp.Steps(
		chromedp.EmulateViewport(width, 900),
		chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
			})
			return err
		}),
		chromedp.Navigate(b.base+"/?lang="+lang)))
	b.until("nothing is wider than the screen", `document.documentElement.scrollWidth <= innerWidth`)
}

// until waits until an expression is true in the page.
func (b *browser) until(what, expression string) {
	b.t.Helper()
	ask(b, "waiting until "+what, chromedp.Poll[bool](expression, chromedp.WithPollingTimeout(dcUp)))
}

// picture saves a screenshot, and returns the fraction of it that is red.
func (b *browser) picture(name string) float64 {
	b.t.Helper()
	text := ask(b, "taking a picture", chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(b.t.ArtifactDir(), name+".png"), text, 0o600); err != nil {
		b.t.Fatal(err)
	}
	screen, err := png.Decode(bytes.NewReader(text))
	if err != nil {
		b.t.Fatal(err)
	}
	red := 0
	all := screen.Bounds()
	for y := all.Min.Y; y < all.Max.Y; y++ {
		for x := all.Min.X; x < all.Max.X; x++ {
			if r, g, b, _ := screen.At(x, y).RGBA(); r > 2*g && r > 2*b {
				red++
			}
		}
	}
	return float64(red) / float64(all.Dx()*all.Dy())
}
