//go:build integration

package notify

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
)

const limit = time.Minute

// receiver is a real receiving program, with its own directory.
type receiver struct {
	t   *testing.T
	dir string
}

// write writes a file, and returns its path.
func (r *receiver) write(name, text string) string {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		r.t.Fatal(err)
	}
	return path
}

// run starts a program, which ends with the test.
func (r *receiver) run(argv ...string) {
	r.t.Helper()
	cmd := exec.Command(argv[0], argv[1:]...)
	log, err := os.Create(filepath.Join(r.dir, "log"))
	if err != nil {
		r.t.Fatal(err)
	}
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.Dir = r.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if r.t.Failed() {
			r.t.Logf("%s:\n%s", argv[0], r.read("log"))
		}
	})
}

// unconfined copies a program: AppArmor confines it by its path, in a privileged container too.
func (r *receiver) unconfined(name string) string {
	r.t.Helper()
	duplicate := filepath.Join(r.t.TempDir(), name)
	if out, err := exec.Command("sh", "-ec", `cp "$(command -v "$1")" "$2"`, "sh", name, duplicate).CombinedOutput(); err != nil {
		r.t.Fatalf("copying %s: %v: %s", name, err, out)
	}
	return duplicate
}

func (r *receiver) read(name string) string {
	b, _ := os.ReadFile(filepath.Join(r.dir, name)) //nolint:errcheck // it may come later
	return string(b)
}

// has waits until a file contains all the wanted texts.
func (r *receiver) has(name string, want ...string) {
	r.t.Helper()
	r.until(name, func() string { return r.read(name) }, want...)
}

func (r *receiver) until(what string, get func() string, want ...string) {
	r.t.Helper()
	for end := time.Now().Add(limit); ; <-time.After(50 * time.Millisecond) {
		text := get()
		missing := ""
		for _, w := range want {
			if !strings.Contains(text, w) {
				missing = w
			}
		}
		if missing == "" {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("%s lacks %q after %s:\n%s", what, missing, limit, text)
		}
	}
}

// Alertmanager, rsyslog, snmptrapd, a TLS server and scripts each receive a firing and a resolved alarm.
func TestReceivers(t *testing.T) {
	for name, start := range map[string]func(*receiver) (config.Notify, func()){
		"alertmanager": alertmanager, "rsyslog over UDP": rsyslog("udp"), "rsyslog over TCP": rsyslog("tcp"),
		"syslog over TLS": syslogTLS, "snmptrapd v2c": snmptrapd(2), "snmptrapd v3": snmptrapd(3), "script": script,
		"keepalived's script": keepalived,
	} {
		t.Run(name, func(t *testing.T) {
			conf, received := start(&receiver{t, t.TempDir()})
			conf.Name = "noc"
			conf.Severity = "warning"
			conf.Every = time.Second
			conf.Timeout = 5 * time.Second
			log := slog.New(slog.DiscardHandler)
			j := journal.Open("", "lb-1", journal.Keep{}, log)
			n := New(&conf, Settings{
				Cluster: "test", Self: "lb-1", Since: time.Now(), IsSender: func() bool { return true }, Journal: j,
				Started: time.Now(), Replicate: func(context.Context) {}, Log: log,
			})
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() { n.Run(ctx); close(done) }()
			defer func() { cancel(); <-done }()
			add := func(kind, code, what string, rank int) {
				j.Add(control.Event{Time: time.Now(), Kind: kind, Subject: "pos", Service: "pos", Code: code, What: what,
					Rank: rank, Detail: `no router has a "route"`})
			}
			add("service", "chosen", "announce", 0)
			add("alarm", control.AlarmNoHolder, "begins", 0)
			notified := func(state string) {
				for end := time.Now().Add(limit); conf.Exec == nil || !conf.Exec.Keepalived; <-time.After(50 * time.Millisecond) {
					for _, r := range j.Recent() {
						if r.Kind == "notice" && r.What == state {
							return
						}
					}
					if time.Now().After(end) {
						t.Fatalf("nobody was told that it %s: %+v", state, n.Alarms())
					}
				}
			}
			notified("begins")
			add("service", "pool-down", "withdraw", 0)
			add("alarm", control.AlarmNoHolder, "ends", 0)
			notified("ends")
			received()
		})
	}
}

func alertmanager(r *receiver) (config.Notify, func()) {
	const at = "http://127.0.0.1:19093"
	conf := r.write("am.yml", "route: {receiver: none}\nreceivers: [{name: none}]\n")
	r.run("prometheus-alertmanager", "--config.file="+conf, "--storage.path="+r.dir,
		"--web.listen-address=127.0.0.1:19093", "--cluster.listen-address=")
	get := func() string {
		resp, err := http.Get(at + "/metrics")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body) //nolint:errcheck // it is tried again
		return string(text)
	}
	r.until("alertmanager", get, `alertmanager_alerts_received_total{status="firing",version="v2"} 0`)
	return config.Notify{Webhook: &config.Webhook{URL: at + "/api/v2/alerts", Format: "alertmanager"}}, func() {
		r.until("alertmanager", get, `alertmanager_alerts_received_total{status="firing",version="v2"} 1`,
			`alertmanager_alerts_received_total{status="resolved",version="v2"} 1`, `alertmanager_alerts_invalid_total{version="v2"} 0`)
	}
}

func rsyslog(protocol string) func(*receiver) (config.Notify, func()) {
	return func(r *receiver) (config.Notify, func()) {
		conf := r.write("rsyslog.conf", fmt.Sprintf(`module(load="im%[1]s")
input(type="im%[1]s" address="127.0.0.1" port="15514")
template(name="all" type="string" string="%%PRI%% %%HOSTNAME%% %%APP-NAME%% %%MSGID%% %%msg%%\n")
action(type="omfile" file="%[2]s/got" template="all")
`, map[string]string{"udp": "udp", "tcp": "tcp"}[protocol], r.dir))
		r.run(r.unconfined("rsyslogd"), "-n", "-f", conf, "-i", filepath.Join(r.dir, "pid"))
		r.until("rsyslogd", func() string { return listening(protocol, 15514) }, "yes")
		return config.Notify{Syslog: &config.Syslog{Server: protocol + "://127.0.0.1:15514", Facility: 16}}, func() {
			r.has("got", `130 lb-1 rhid no-holder critical: no-holder pos begins: no router has a "route"`,
				`134 lb-1 rhid no-holder RESOLVED: pos, after `)
		}
	}
}

// listening returns "yes" if a socket listens on a port of 127.0.0.1.
func listening(protocol string, port int) string {
	b, _ := os.ReadFile("/proc/net/" + protocol) //nolint:errcheck // it is always there
	if strings.Contains(string(b), fmt.Sprintf("0100007F:%04X 00000000:0000", port)) {
		return "yes"
	}
	return "no"
}

// selfSignedCertificate returns the path of a new certificate; its key is PATH.key.
func (r *receiver) selfSignedCertificate() string {
	cert := filepath.Join(r.dir, "cert")
	if out, err := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-nodes", "-days", "2", "-subj", "/CN=log",
		"-addext", "subjectAltName=IP:127.0.0.1", "-keyout", cert+".key", "-out", cert).CombinedOutput(); err != nil {
		r.t.Fatalf("%v: %s", err, out)
	}
	return cert
}

func syslogTLS(r *receiver) (config.Notify, func()) {
	cert := r.selfSignedCertificate()
	r.t.Setenv("SSL_CERT_FILE", cert) // the trusted roots, which Go loads once on first use
	r.run("socat", "-u", "OPENSSL-LISTEN:16514,bind=127.0.0.1,reuseaddr,fork,verify=0,cert="+cert+",key="+cert+".key",
		"OPEN:"+r.dir+"/got,creat,append")
	r.until("socat", func() string { return listening("tcp", 16514) }, "yes")
	return config.Notify{Syslog: &config.Syslog{Server: "tls://127.0.0.1:16514", Facility: 3}}, func() {
		r.has("got", " <26>1 ", " lb-1 rhid ", "no-holder pos begins", "RESOLVED: pos")
	}
}

// The modules that RHID-MIB imports. Debian's main archive does not have the IETF's MIBs.
const (
	smi = `SNMPv2-SMI DEFINITIONS ::= BEGIN
org OBJECT IDENTIFIER ::= { iso 3 }
dod OBJECT IDENTIFIER ::= { org 6 }
internet OBJECT IDENTIFIER ::= { dod 1 }
private OBJECT IDENTIFIER ::= { internet 4 }
enterprises OBJECT IDENTIFIER ::= { private 1 }
END
`
	textual = `SNMPv2-TC DEFINITIONS ::= BEGIN
DisplayString ::= TEXTUAL-CONVENTION DISPLAY-HINT "255a" STATUS current DESCRIPTION "" SYNTAX OCTET STRING (SIZE (0..255))
END
`
)

func snmptrapd(version int) func(*receiver) (config.Notify, func()) {
	return func(r *receiver) (config.Notify, func()) {
		mibs, err := filepath.Abs("../../../../docs")
		if err != nil {
			r.t.Fatal(err)
		}
		s := &config.SNMP{Server: "127.0.0.1:10162", CommunityFile: r.write("community", "bank\n")}
		conf := "authCommunity log bank\n"
		if version == 3 {
			s = &config.SNMP{Server: s.Server, User: "noc", EngineID: "80001f8804726869643030",
				AuthFile: r.write("auth", "sesame-open\n"), PrivFile: r.write("priv", "sesame-close\n")}
			conf = "createUser -e 0x80001f8804726869643030 noc SHA-256 sesame-open AES sesame-close\nauthUser log noc priv\n"
			conf += "createUser -e 0x80001f88047268696430306131 noc SHA-256 sesame-open AES sesame-close\n" // node a1
			conf += "createUser noc SHA-256 sesame-open AES sesame-close\n"                                 // for INFORMs
		}
		r.t.Setenv("SNMP_PERSISTENT_DIR", r.dir)
		r.write("SNMPv2-SMI.txt", smi)
		r.write("SNMPv2-TC.txt", textual)
		r.run("snmptrapd", "-f", "-C", "-c", r.write("trapd.conf", conf), "-M", r.dir+":"+mibs, "-m", "RHID-MIB",
			"-Lf", r.dir+"/got", "127.0.0.1:10162")
		r.until("snmptrapd", func() string { return listening("udp", 10162) }, "yes")
		return config.Notify{SNMP: s}, func() {
			r.has("got", "RHID-MIB::rhidServiceState.0", `RHID-MIB::rhidAdvice.0 = STRING: "`, "RHID-MIB::rhidFields.0")
			r.has("got", "RHID-MIB::rhidAlarmBegins", "RHID-MIB::rhidAlarmEnds", "RHID-MIB::rhidName.0 = STRING: no-holder",
				"RHID-MIB::rhidSubject.0 = STRING: pos", "RHID-MIB::rhidHost.0 = STRING:")
		}
	}
}

func script(r *receiver) (config.Notify, func()) {
	path := r.write("hook", "#!/bin/sh\necho \"$RHID_NAME $RHID_SUBJECT $RHID_STATE $RHID_DETAIL\" >>"+r.dir+"/got\n")
	return config.Notify{Exec: &config.Hook{Command: []string{path}}}, func() {
		r.has("got", "no-holder pos begins no router has a \"route\"\n", "no-holder pos ends ")
	}
}

func keepalived(r *receiver) (config.Notify, func()) {
	path := r.write("notify.sh", "#!/bin/sh\necho \"$*\" >>"+r.dir+"/got\n")
	return config.Notify{Exec: &config.Hook{Command: []string{path}, Keepalived: true}}, func() {
		r.has("got", "INSTANCE pos MASTER 100\n", "INSTANCE pos FAULT 100\n")
	}
}
