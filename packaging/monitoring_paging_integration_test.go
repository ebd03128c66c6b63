//go:build integration

package packaging

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// monitoredNode is the configuration of daemon number #, with the list NODES. The daemons share a network namespace, and have no
// router. The check's certificate has ten days left, and would take the service down if that counted as degraded.
const monitoredNode = `
cluster: {insecure: true, state_dir: DIR/state#, path_probes: false}
control: {socket: DIR/#.sock, group: ""}
web: {listen: "127.0.0.1:915#"}
kernel: {protocol: 20#}
vip: {label: "lo:r#"}
bgp: {asn: 65010, port: -1}
sites: [{name: bj, routers: [{name: core, address: 10.1.0.1, asn: 65000}]}]
nodes: [NODES]
checks: {web: {type: https, address: "127.0.0.1:8443", skip_verify: true}}
services: [{name: web, vips: [10.200.0.1/32], check: web, degraded: down}]
`

const monitoringPrometheus = `
global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [rhid.rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ["127.0.0.1:9093"]}]}]}
scrape_configs: [{job_name: rhid, static_configs: [{targets: [TARGETS], labels: {team: payments}}]}]
`

// monitoring is Prometheus and Alertmanager with the shipped files, and the pager of the person on duty.
type monitoring struct {
	t   *testing.T
	dir string

	mu    sync.Mutex
	pages []string // the status, cluster_id and team of each RhidClusterDown that was sent
}

func (m *monitoring) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status string
			Labels map[string]string
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		m.t.Error(err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, alert := range message.Alerts {
		if alert.Labels["alertname"] == "RhidClusterDown" {
			m.pages = append(m.pages, alert.Status+" "+alert.Labels["cluster_id"]+" "+alert.Labels["team"])
		}
	}
}

func (m *monitoring) paged() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.pages, "; ")
}

func (m *monitoring) write(name, text string, replacements ...string) {
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(strings.NewReplacer(replacements...).Replace(text)), 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func (m *monitoring) install(name string, replacements ...string) {
	text, err := os.ReadFile(filepath.Join("monitoring", name))
	if err != nil {
		m.t.Fatal(err)
	}
	m.write(name, string(text), replacements...)
}

// start runs a program until the test ends, or until the result is called.
func (m *monitoring) start(argv ...string) (kill func()) {
	var output strings.Builder
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = m.dir
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // fails only if the program has ended, which the test then shows
		_ = cmd.Wait()
		if m.t.Failed() {
			m.t.Logf("%v:\n%s", argv, output.String())
		}
	})
	m.t.Cleanup(kill)
	return kill
}

func (m *monitoring) startDaemon(binary, number, name, nodes string) (kill func()) {
	lab.Command(m.t, "ip address add 10.1.0.1"+number+"/32 dev lo")
	m.write(number+".yaml", monitoredNode, "DIR", m.dir, "#", number, "NODES", nodes)
	return m.start(binary, "run", "--config", number+".yaml", "--node", name)
}

func (m *monitoring) startPrometheus(targets string) (kill func()) {
	m.write("prometheus.yml", monitoringPrometheus, "TARGETS", targets)
	return m.start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--web.listen-address=127.0.0.1:9090")
}

// await waits until a query has a result.
func (m *monitoring) await(expr string) {
	m.t.Helper()
	var out []byte
	if _, ok := lab.Poll(time.Minute, func() bool {
		out, _ = exec.Command("promtool", "query", "instant", "http://127.0.0.1:9090", expr).CombinedOutput() // fails during a start
		return strings.Contains(string(out), "=>")
	}); !ok {
		m.t.Fatalf("%s has no result: %s", expr, out)
	}
}

// Two clusters have the same names and labels. One loses a node, then the other node, and then its targets.
func TestLossOfAClusterPages(t *testing.T) {
	binary := lab.BuildRhid(t, false)
	lab.InNamespace(t, func(t *testing.T) {
		m := &monitoring{t: t, dir: t.TempDir()}
		pager := httptest.NewServer(m)
		defer pager.Close()
		m.install("rhid.rules.yml", "for: 30s", "for: 2s")
		m.install("alertmanager.yml", "https://duty.bank.example", pager.URL, "mail.bank.example", "127.0.0.1")
		lab.Command(t, fmt.Sprintf("openssl req -x509 -newkey ed25519 -nodes -days 10 -subj /CN=web -keyout %s/key -out %[1]s/crt", m.dir))
		m.start("openssl", "s_server", "-accept", "127.0.0.1:8443", "-cert", "crt", "-key", "key", "-www")
		m.start("prometheus-alertmanager", "--config.file=alertmanager.yml", "--storage.path=alerts",
			"--web.listen-address=127.0.0.1:9093", "--cluster.listen-address=")
		const pair = "{name: lb-1, site: bj, address: 10.1.0.11}, {name: lb-2, site: bj, address: 10.1.0.12}"
		killFirst := m.startDaemon(binary, "1", "lb-1", pair)
		killSecond := m.startDaemon(binary, "2", "lb-2", pair)
		m.startDaemon(binary, "3", "lb-1", "{name: lb-1, site: bj, address: 10.1.0.13}")
		killPrometheus := m.startPrometheus(`"127.0.0.1:9151", "127.0.0.1:9152", "127.0.0.1:9153"`)
		m.await(`count(rhid:target:up{cluster_id!=""} == 1) == 3`)
		m.await(`count(rhid_alarms{code="certificate-expiring"}) == 3 and count(rhid_check_up == 1) == 3`)
		m.await(`absent(rhid_alarms{code="degraded"})`)

		killFirst()
		m.await(`count(ALERTS{alertname="RhidHostDown",alertstate="firing"}) unless count(ALERTS{alertname="RhidClusterDown"})`)
		killSecond()
		const page = "firing rhid@10.1.0.11 payments"
		if _, ok := lab.Poll(time.Minute, func() bool { return m.paged() == page }); !ok {
			t.Fatalf("pages: %q, want %q", m.paged(), page)
		}
		m.await(`absent(ALERTS{alertname="RhidHostDown"})`)

		killPrometheus()
		restart := time.Now().Unix()
		m.startPrometheus(`"127.0.0.1:9153"`)
		m.await(fmt.Sprintf(`timestamp(ALERTS{alertname="RhidClusterDown",alertstate="firing",cluster_id="rhid@10.1.0.11"}) > %d`, restart+1))
		if got := m.paged(); got != page {
			t.Errorf("pages after the restart: %q, want %q", got, page)
		}
	})
}
