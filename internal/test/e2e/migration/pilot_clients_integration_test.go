//go:build integration

package migration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"rhid/internal/test/lab"
)

// pilotClients are terminals and web clients, behind the router and on the LAN.
type pilotClients struct {
	pilot     *pilot
	terminals map[string]*lab.Terminals
	browsers  map[string]*browser
}

func (p *pilot) startClients() *pilotClients {
	p.T.Helper()
	c := &pilotClients{pilot: p, terminals: map[string]*lab.Terminals{}, browsers: map[string]*browser{}}
	options := lab.TerminalOptions{Held: 4, Idle: 1, RequestEvery: 200 * time.Millisecond, TransactionEvery: 200 * time.Millisecond}
	for _, name := range []string{"branch", "app"} {
		c.terminals[name] = p.Lab.Node(name).StartTerminals(atmPort, options)
		c.browsers[name] = p.startBrowser(name)
	}
	return c
}

// wantNoLoss stops the clients. lb-1 must have served all terminals, except during a drill.
func (c *pilotClients) wantNoLoss(during string) {
	p := c.pilot
	p.T.Helper()
	// The clients must need the last state too, so they forget which host had each address.
	for _, name := range []string{"tor", "app"} {
		p.Lab.Node(name).Must("ip", "neighbour", "flush", "to", vrrpVIP+"/31")
	}
	p.awaitTransactions()
	for name, client := range c.terminals {
		held := client.Stop()
		served, failures := c.browsers[name].stop()
		p.T.Logf("%s, %s: %v; web requests: %d, failed %v", during, name, held, served, failures)
		if held.Losses() > 0 || len(failures) > 0 || served == 0 {
			p.T.Errorf("the clients at %s have suffered from %s: %+v", name, during, held.FailedTransactions)
		}
		if moved := held.Transactions["lb-2"]; moved > 0 && !strings.Contains(during, "drill") {
			p.T.Errorf("lb-2 has served %d transactions of %s during %s", moved, name, during)
		}
	}
}

// awaitTransactions waits until a new terminal has completed some transactions, so that the other clients meet the present state too.
func (p *pilot) awaitTransactions() {
	p.T.Helper()
	const count = 20
	client := p.Lab.Node("branch").StartTerminals(atmPort, lab.TerminalOptions{TransactionEvery: 200 * time.Millisecond})
	p.Lab.WaitFor("further transactions", patience, func() bool {
		served := client.Result().Transactions
		return served["lb-1"]+served["lb-2"] >= count
	})
	client.Stop()
}

// browser asks the web VIP for a page again and again. It follows the redirect to TLS.
type browser struct {
	cancel   context.CancelFunc
	done     chan struct{}
	served   int
	failures []string
}

func (p *pilot) startBrowser(node string) *browser {
	p.T.Helper()
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(p.certificate)) {
		p.T.Fatal("openssl has printed no certificate")
	}
	from := p.Lab.Node(node)
	client := &http.Client{Timeout: patience, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return from.Dial(netip.MustParseAddrPort(strings.Replace(address, webName, webVIP, 1)), patience)
		},
		DisableKeepAlives: true,
	}}
	ctx, cancel := context.WithCancel(p.T.Context())
	b := &browser{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(b.done)
		for tick := time.Tick(200 * time.Millisecond); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			if err := fetchPage(context.WithoutCancel(ctx), client); err != nil {
				b.failures = append(b.failures, time.Now().Format(time.TimeOnly)+": "+err.Error())
			} else {
				b.served++
			}
		}
	}()
	return b
}

func fetchPage(ctx context.Context, client *http.Client) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+webName+"/", http.NoBody)
	if err != nil {
		return fmt.Errorf("making the request: %w", err)
	}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("asking: %w", err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return fmt.Errorf("reading the page: %w", err)
	}
	if response.StatusCode != http.StatusOK || response.TLS == nil {
		return fmt.Errorf("%s answered %s", response.Request.URL, response.Status)
	}
	return nil
}

func (b *browser) stop() (served int, failures []string) {
	b.cancel()
	<-b.done
	return b.served, b.failures
}
