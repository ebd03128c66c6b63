//go:build integration

package workloads

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/internal/test/testfile"
)

const (
	patience   = 30 * time.Second
	startLimit = 2 * time.Minute // allows for a fail-back after the default hold-down

	configFile      = "/etc/rhid/rhid.yaml"
	proxyFile       = "/etc/haproxy/haproxy.cfg"
	certificateFile = "/etc/haproxy/bank.pem"
)

var (
	nodesByAddress  = map[string]string{"10.1.0.11": "a1", "10.1.0.12": "a2", "10.2.0.11": "b1", "10.2.0.12": "b2"}
	sourceAddresses = map[string]string{"a1": "10.1.0.111", "a2": "10.1.0.112", "b1": "10.2.0.111", "b2": "10.2.0.112"}
)

func siteOf(node string) string { return node[:1] }

// workloadLab is two sites with the files of `rhid init`, FRR with BFD, HAProxy, and Prometheus with the shipped rules.
type workloadLab struct {
	*labcluster.Cluster

	t        *testing.T
	services []*service
	daemons  map[*lab.Node]*lab.Proc
	began    time.Time // of the run

	certificate tls.Certificate
	authorities *x509.CertPool
}

// startLab returns when every workload is served by a1, and has its terminal.
func startLab(t *testing.T, workloads []workload) *workloadLab {
	t.Helper()
	cluster := labcluster.Start(t, "testdata/workloads.clab.yml", "a1", "a2", "b1", "b2")
	l := &workloadLab{Cluster: cluster, t: t, daemons: map[*lab.Node]*lab.Proc{}}
	l.makeCertificate()
	for i, w := range workloads {
		if w.ports == nil {
			w.ports = []int{80}
		}
		s := &service{workload: w, lab: l, number: i + 1}
		s.startServers()
		l.services = append(l.services, s)
	}
	l.configureNodes()
	l.configureRouters()
	l.loadFirewalls()
	for _, n := range l.Hosts {
		startProxy(n)
		l.daemons[n] = n.StartRhid(configFile)
	}
	version, _, _ := strings.Cut(l.Hosts[0].Must("haproxy", "-v"), " - ")
	t.Log(version)
	l.startPrometheus()
	l.awaitRest()
	for _, s := range l.services {
		s.connectTerminal()
		for _, router := range []string{"router-a", "router-b"} {
			s.routes = append(s.routes, l.Node(router).WatchFIB(s.vip().String()+"/32"))
		}
	}
	return l
}

func startProxy(n *lab.Node) {
	n.Must("haproxy", "-W", "-D", "-f", proxyFile, "-p", "/run/haproxy.pid")
}

// makeCertificate gives every host one certificate, which serves HAProxy, the servers and rhid's metrics.
func (l *workloadLab) makeCertificate() {
	names := "subjectAltName=DNS:" + serverName
	pem := l.Node("client").Must("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN="+serverName, "-addext", names, "-keyout", "-")
	var err error
	if l.certificate, err = tls.X509KeyPair([]byte(pem), []byte(pem)); err != nil {
		l.t.Fatal(err)
	}
	l.authorities = x509.NewCertPool()
	l.authorities.AddCert(l.certificate.Leaf)
	for _, n := range append([]*lab.Node{l.Node("client")}, l.Hosts...) {
		n.WriteFile(certificateFile, pem)
		n.Must("chmod", "600", certificateFile)
	}
}

// configureNodes runs `rhid init`, and puts the workloads in place of the one service in its files.
func (l *workloadLab) configureNodes() {
	const flags = `init --dir /tmp --asn 65010
		--node a:a1=10.1.0.11,a2=10.1.0.12 --router a=10.1.0.1 --router-asn a=65000
		--node b:b1=10.2.0.11,b2=10.2.0.12 --router b=10.2.0.1 --router-asn b=65100
		--vip 10.255.0.1 --port 80 --haproxy 10.9.0.1:9000`
	l.Hosts[0].Rhid(strings.Fields(flags)...)
	config := l.generated("rhid.yaml", "\nservices:\n") + "\nservices:\n"
	for _, s := range l.services {
		config += s.configEntry()
	}
	config += fmt.Sprintf("web: {listen: \"self:9152\", tls: {cert_file: %[1]s, key_file: %[1]s}, viewer: {token_file: /etc/rhid/token}}\n",
		certificateFile)
	secrets := map[string]string{
		"/var/lib/rhid/gossip.keys": l.generated("gossip.keys", ""),
		"/etc/rhid/bgp.password":    l.generated("bgp.password", ""),
		"/etc/rhid/token":           viewerToken,
	}
	defaults := l.generated("haproxy.cfg", "\nlisten ")
	for _, n := range l.Hosts {
		proxy := defaults
		for _, s := range l.services {
			proxy += s.proxySections(n.Name)
		}
		n.WriteFile(proxyFile, proxy)
		n.WriteFile(configFile, config)
		for path, secret := range secrets {
			n.WriteFile(path, secret)
			n.Must("chmod", "600", path)
		}
		n.Must("sh", "-c", "getent passwd rhid || useradd --system rhid") // HAProxy's socket belongs to this user.
	}
}

// generated returns a file of `rhid init`, up to the text end if that is not empty.
func (l *workloadLab) generated(name, end string) string {
	l.t.Helper()
	text, err := l.Hosts[0].ReadFile("/tmp/" + name)
	if err != nil || !strings.Contains(text, end) {
		l.t.Fatalf("want %q in %s of rhid init, got error %v and:\n%s", end, name, err, text)
	}
	if end != "" {
		text, _, _ = strings.Cut(text, end)
	}
	return text
}

func (l *workloadLab) configureRouters() {
	const peering = `
router bgp %d
 no bgp ebgp-requires-policy
 neighbor %[2]s remote-as external
 neighbor %[2]s timers connect 1
`
	load := func(name, text string) {
		l.Node(name).WriteFile("/tmp/router.conf", text)
		l.Node(name).Must("vtysh", "-f", "/tmp/router.conf")
	}
	// One end is passive, because two FRR routers that connect at the same moment can leave their session stuck.
	load("router-b", l.generated("router-10.2.0.1.conf", "")+fmt.Sprintf(peering, 65100, "10.0.0.1")+" neighbor 10.0.0.1 passive\n")
	load("router-a", l.generated("router-10.1.0.1.conf", "")+fmt.Sprintf(peering, 65000, "10.0.0.2"))
	l.WaitFor("the session between the sites", patience, func() bool { return l.Node("router-a").BGPUp("10.0.0.2") })
}

// loadFirewalls enforces each workload's access, and prepares the sets of failing ports at the servers.
func (l *workloadLab) loadFirewalls() {
	const (
		atServers = `table ip servers {
			set silent { type ipv4_addr . inet_service; flags timeout; }
			set refused { type ipv4_addr . inet_service; flags timeout; }
			chain input {
				type filter hook input priority 0;
				tcp flags syn ip daddr . tcp dport @silent drop
				tcp flags syn ip daddr . tcp dport @refused reject with tcp reset
				%s
			}
		}`
		atNodes = "table ip users {\n chain output {\n type filter hook output priority 0;\n %s }\n }"
	)
	sources := strings.Join(slices.Sorted(maps.Values(sourceAddresses)), ", ")
	var serverRules, nodeRules string
	for _, s := range l.services {
		switch s.access {
		case onlySource:
			serverRules += fmt.Sprintf("ip daddr %s ip saddr != { %s } drop\n", s.serverNetwork(), sources)
		case onlyProxysUser:
			nodeRules += fmt.Sprintf("ip daddr %s tcp flags syn meta skuid != haproxy reject with tcp reset\n", s.serverNetwork())
		}
	}
	l.Node("servers").Must("nft", fmt.Sprintf(atServers, serverRules))
	for _, n := range l.Hosts {
		n.Must("nft", fmt.Sprintf(atNodes, nodeRules))
	}
}

// awaitRest waits until each node sees every service verified on a1, with three standbys.
func (l *workloadLab) awaitRest() {
	lacksStandbys := func(s control.Service) bool { return s.Standbys < len(l.Hosts)-1 }
	isUnsettled := func(s control.Service) bool {
		isAtHome := len(s.Holders) == 1 && s.Holders[0].Node == "a1" && len(s.Handovers) == 0
		return !isAtHome || lacksStandbys(s) || s.Verified != control.ServiceVerified
	}
	l.Await("every service at rest on a1, and stable sessions", startLimit, func(status control.Status) bool {
		isUnstable := slices.ContainsFunc(status.Neighbours, func(n control.Neighbour) bool { return !n.Failing.IsZero() })
		return !isUnstable && !slices.ContainsFunc(status.Services, isUnsettled)
	})
	l.WaitFor("a scrape of each node, and no page", patience, func() bool {
		return len(l.query("rhid_ready[10s]")) == len(l.Hosts) && len(l.query(pagingAlerts+"[3s]")) == 0
	})
}

// run plays all workloads for some time. Meanwhile it calls script, for the events that concern whole nodes.
func (l *workloadLab) run(length time.Duration, script func()) {
	l.began = time.Now()
	var running sync.WaitGroup
	defer running.Wait()
	for _, s := range l.services {
		for _, c := range s.crowds {
			v := &visits{crowd: c}
			s.visits = append(s.visits, v)
			running.Go(func() { s.send(v, length) })
		}
		if s.events != nil {
			running.Go(func() { s.events(s) })
		}
	}
	script()
	l.at(length)
}

// at waits until a time of the run.
func (l *workloadLab) at(offset time.Duration) { time.Sleep(time.Until(l.began.Add(offset))) }

// offset returns a moment as a time of the run.
func (l *workloadLab) offset(moment time.Time) time.Duration {
	return moment.Sub(l.began).Round(100 * time.Millisecond)
}

// reloadProxies reloads each node's HAProxy as its systemd unit does.
func (l *workloadLab) reloadProxies() {
	for _, n := range l.Hosts {
		n.Must("sh", "-c", "kill -USR2 $(cat /run/haproxy.pid)")
		time.Sleep(500 * time.Millisecond)
	}
}

const viewerToken = "a-token-for-this-lab-only"

func (l *workloadLab) startPrometheus() {
	monitor := l.Node("client")
	monitor.WriteFile("/tmp/rhid.rules.yml", testfile.Read(l.t, testfile.Root(l.t), "packaging/monitoring/rhid.rules.yml"))
	monitor.WriteFile("/tmp/prometheus.yml", fmt.Sprintf(`global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [/tmp/rhid.rules.yml]
scrape_configs:
  - job_name: rhid
    scheme: https
    tls_config: {ca_file: %s, server_name: %s}
    authorization: {credentials: %s}
    static_configs: [{targets: ["10.1.0.11:9152", "10.1.0.12:9152", "10.2.0.11:9152", "10.2.0.12:9152"]}]
`, certificateFile, serverName, viewerToken))
	monitor.Start("prometheus", "prometheus", "--config.file=/tmp/prometheus.yml", "--storage.tsdb.path=/tmp/prometheus",
		"--web.listen-address=127.0.0.1:9090")
	l.WaitFor("Prometheus", patience, func() bool {
		_, err := monitor.Run("promtool", "query", "instant", prometheusURL, "up")
		return err == nil
	})
}
