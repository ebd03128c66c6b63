//go:build integration

package twodc

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	promURL = "http://127.0.0.1:9090"
	webConf = `web: {listen: "self:9152", tls: {cert_file: /tmp/web.crt, key_file: /tmp/web.key}, viewer: {token_file: /tmp/web.token}}` + "\n"
	// scraped is the manual's Prometheus configuration, with shorter intervals.
	scraped = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [/tmp/rhid.rules.yml]
scrape_configs:
  - job_name: rhid
    scheme: https
    tls_config: {ca_file: /tmp/web.crt}
    authorization: {credentials_file: /tmp/web.token}
    static_configs: [{targets: ["10.7.0.11:9152", "10.7.0.12:9152", "10.7.0.21:9152", "10.7.0.22:9152"]}]
`
)

// TestAlerts has Prometheus scrape four hosts. Each shipped alert must fire during an outage and clear after it.
func TestAlerts(t *testing.T) {
	t.Parallel()
	play(t, scenario{"Alerts", func(d *dc) {
		d.prepareScraping()
		d.up(settings{announcers: "announcers: 2",
			failback: "failback: {mode: auto, delay: 1s}\n    damping: {penalty: 0}", more: webConf})
		d.Node("a1").Start("prometheus", "prometheus", "--config.file=/tmp/prometheus.yml", "--storage.tsdb.path=/tmp/prometheus",
			"--web.listen-address=127.0.0.1:9090")
		d.until("Prometheus scrapes four hosts", func() string {
			if out := d.query(`count(rhid_ready == 1)`); !strings.Contains(out, "=> 4 @") {
				return out
			}
			return ""
		})
		d.alerts("nothing is wrong", nil, func(bool) {})
		d.alerts("three hosts lose their way to the servers", []string{"RhidCannotServe", "RhidFewHolders", "RhidNoStandby"}, func(broken bool) {
			d.routeToServers([]string{"a1", "a2", "b1"}, !broken)
		})
		d.alerts("a drain is forgotten", []string{"RhidIntentForgotten"}, func(broken bool) {
			d.Node("a1").Must("rhid", map[bool]string{true: "drain", false: "undrain"}[broken], "node:b1")
		})
		d.alerts("no router has a session", []string{"RhidNoHolder", "RhidNotAsWanted", "RhidNotReady", "RhidSessionDown"}, func(broken bool) {
			for _, core := range []string{"core-a", "core-b"} {
				if broken {
					d.Node(core).RefuseTCP(179)
				} else {
					d.Node(core).AcceptTCP(179)
				}
			}
		})
		d.alerts("a host dies", []string{"RhidAlarm", "RhidHostDown"}, func(broken bool) {
			if broken {
				d.kill("b2")
			} else {
				d.start("b2")
			}
		})
	}})
}

// prepareScraping prepares the hosts for scraping, and installs the shipped rules with shorter delays.
func (d *dc) prepareScraping() {
	d.t.Helper()
	rules, err := os.ReadFile("../../../../packaging/monitoring/rhid.rules.yml")
	if err != nil {
		d.t.Fatal(err)
	}
	text := regexp.MustCompile(`(?m)^( +for:) .*`).ReplaceAllString(string(rules), "$1 1s")
	a1 := d.Node("a1")
	shorter := strings.NewReplacer("> 86400", "> 1", "[15m]", "[5s]", "[5m]", "[5s]", "[1m]", "[5s]", "[15s]", "[2s]")
	a1.WriteFile("/tmp/rhid.rules.yml", shorter.Replace(text))
	a1.WriteFile("/tmp/prometheus.yml", scraped)
	a1.Must("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30", "-subj", "/CN=rhid",
		"-addext", "subjectAltName=IP:10.7.0.11,IP:10.7.0.12,IP:10.7.0.21,IP:10.7.0.22", "-keyout", "/tmp/web.key", "-out", "/tmp/web.crt")
	a1.WriteFile("/tmp/web.token", "0123456789abcdef\n")
	for _, h := range dcHosts() {
		n := d.Node(h.name)
		for _, file := range []string{"/tmp/web.key", "/tmp/web.crt", "/tmp/web.token"} {
			text, err := a1.ReadFile(file)
			if err != nil {
				d.t.Fatal(err)
			}
			n.WriteFile(file, text)
			n.Must("chmod", "600", file)
		}
	}
}

// query returns Prometheus's response, or the error while it is unavailable.
func (d *dc) query(expr string) string {
	out, err := d.Node("a1").Run("promtool", "query", "instant", promURL, expr)
	if err != nil {
		return fmt.Sprintf("%v %s", err, out)
	}
	return out
}

// alerts applies a fault, waits until each wanted alert fires, repairs the fault, and waits until no alert fires.
func (d *dc) alerts(what string, want []string, broken func(bool)) {
	d.t.Helper()
	firing := func() []string {
		var all []string
		for _, m := range regexp.MustCompile(`alertname="(\w+)"`).FindAllStringSubmatch(d.query(`ALERTS{alertstate="firing"}`), -1) {
			all = append(all, m[1])
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	began := time.Now()
	seen := map[string]time.Duration{}
	broken(true)
	d.until("the alerts fire while "+what, func() string {
		now := firing()
		for _, a := range now {
			if _, known := seen[a]; !known {
				seen[a] = time.Since(began).Round(100 * time.Millisecond)
			}
		}
		if slices.ContainsFunc(want, func(a string) bool { return seen[a] == 0 }) {
			return fmt.Sprint(now)
		}
		return ""
	})
	broken(false)
	d.until("no alert is left of: "+what, func() string { return strings.Join(firing(), " ") })
	d.t.Logf("%s: %v", what, seen)
}
