//go:build integration

package clients

import (
	"context"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"
)

// startPrometheus runs Prometheus on lb-2 as the shipped files do: with their rules and intervals, and for every node.
// It returns a function that lists the alerts that page.
func (p *pair) startPrometheus() (paging func() string) {
	p.t.Helper()
	rules, err := os.ReadFile("../../../../packaging/monitoring/rhid.rules.yml")
	if err != nil {
		p.t.Fatal(err)
	}
	p.relayMetrics("127.0.0.1:9153")
	p.lb2.WriteFile("/tmp/rhid.rules.yml", string(rules))
	p.lb2.WriteFile("/tmp/prometheus.yml", `global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [/tmp/rhid.rules.yml]
scrape_configs: [{job_name: rhid, static_configs: [{targets: ["127.0.0.1:9152", "127.0.0.1:9153"]}]}]
`)
	p.lb2.Start("prometheus", "prometheus", "--config.file=/tmp/prometheus.yml", "--storage.tsdb.path=/tmp/prometheus",
		"--web.listen-address=127.0.0.1:9090")
	query := func(expression string) string {
		out, _ := p.lb2.Run("promtool", "query", "instant", "http://127.0.0.1:9090", expression) // fails until Prometheus listens
		return strings.TrimSpace(out)
	}
	p.WaitFor("a scrape of each node", patience, func() bool { return strings.Contains(query("sum(rhid_ready)"), "=> 2") })
	return func() string { return query(`ALERTS{alertstate="firing",severity="critical"}`) }
}

// relayMetrics serves the metrics of lb-1 at an address on lb-2. Both nodes listen only on their loopback addresses.
func (p *pair) relayMetrics(address string) {
	p.t.Helper()
	listener, err := p.lb2.Listen(address)
	if err != nil {
		p.t.Fatal(err)
	}
	metrics := netip.MustParseAddrPort("127.0.0.1:9152")
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: metrics.String()})
	relay.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return p.lb1.Dial(metrics, time.Second) },
	}
	server := &http.Server{Handler: relay, ReadHeaderTimeout: patience}
	go func() { _ = server.Serve(listener) }() // It returns when the server is closed.
	p.t.Cleanup(func() { server.Close() })
}
