package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/dns/server"
)

const dnsTestConfig = `
control: {socket: %[1]s/s}
cluster: {state_dir: %[1]s}
sites: [{name: a}]
nodes: [{name: lb, site: a, address: 127.101.0.53}]
services: [{name: web, check: {type: tcp, address: "%[2]s", interval: 1s, rise: 1, fall: 10}}]
dns:
  listen: ["self:%[3]d"]
  socket: %[1]s/dns
  clients: {file: %[1]s/clients.csv}
  zones:
    - zone: example
      nameservers: {ns: [127.101.0.53]}
      names:
        - {name: www, services: [web], answers: [{address: 192.0.2.1, site: a, isp: one}, {address: 192.0.2.2, site: a, isp: two}]}
`

func (r *rig) awaitAnswer(port int, want string) {
	r.t.Helper()
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, fmt.Sprint("127.101.0.53:", port))
	}}
	r.eventually("the DNS answer", func() error {
		got, err := resolver.LookupHost(r.t.Context(), "www.example.")
		if err != nil {
			return err
		}
		return same(got, []string{want})
	})
}

func (r *rig) awaitAlarm(code, detail string, raised bool) {
	r.t.Helper()
	r.eventually("the alarm "+code, func() error {
		status, err := r.client.Status(r.t.Context())
		matches := func(a control.Alarm) bool { return a.Code == code && strings.Contains(a.Detail, detail) }
		if err == nil && slices.ContainsFunc(status.Alarms, matches) != raised {
			err = fmt.Errorf("alarms: %+v", status.Alarms)
		}
		return err
	})
}

// wantReload reloads, and expects a refusal that contains the text, or success for "".
func (r *rig) wantReload(refusal string) {
	r.t.Helper()
	if err := reloadVia(r.t.Context(), r.client); (err != nil) != (refusal != "") || !strings.Contains(fmt.Sprint(err), refusal) {
		r.t.Fatalf("reload: %v, want %q", err, refusal)
	}
}

func TestDNSServerFollowsReloads(t *testing.T) {
	r := newRig(t)
	port := freePort(t, "127.101.0.53")
	web := listen(t, "").Addr().String()
	clients := r.dir + "/clients.csv"
	withDNS := fmt.Sprintf(dnsTestConfig, r.dir, web, port)
	withoutDNS, _, _ := strings.Cut(withDNS, "services:")
	put(t, r.file(), withoutDNS)
	r.start()
	r.event("daemon", "ready")

	put(t, clients, "127.0.0.0/8,north,one\n")
	put(t, r.file(), withDNS)
	r.wantReload("")
	r.awaitAlarm(control.AlarmDNSServerDown, "not connected", true)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { server.Run(t.Context(), r.dir+"/dns", slog.New(slog.DiscardHandler)) })
	r.awaitAnswer(port, "192.0.2.1")
	r.awaitAlarm(control.AlarmDNSServerDown, "", false)
	if held, err := heldVia(t.Context(), filepath.Join(r.dir, "s")); err != nil || len(held) > 0 {
		t.Errorf("route history of a service without VIPs: %+v, %v", held, err)
	}

	r.edit(web, "127.101.0.3:1")
	r.wantReload("last node able to serve")
	put(t, r.file(), withDNS)
	put(t, clients, "127.0.0.0/8,north,two\n")
	r.wantReload("")
	r.awaitAnswer(port, "192.0.2.2")

	put(t, clients, "127.0.0.0/8,north,one\n10.0.0.0/88,south,one\n")
	r.wantReload("line 2")
	r.awaitAlarm(control.AlarmConfig, "line 2", true)
	r.eventually("the stored client map", func() error {
		stored, err := os.ReadFile(r.dir + "/" + dnsClientsFile)
		if err == nil && !strings.Contains(string(stored), `"two"`) {
			err = fmt.Errorf("it has %s", stored)
		}
		return err
	})
	r.daemon.kill()
	r.awaitAnswer(port, "192.0.2.2")
	r.edit("192.0.2.2", "192.0.2.3")
	r.edit("isp: one", "isp: one, weight: 1000000") // so that only the stored map leads to the other ISP
	r.start()
	r.awaitAlarm(control.AlarmDNSClients, "line 2", true)
	r.awaitAnswer(port, "192.0.2.3")

	put(t, r.file(), withoutDNS)
	r.wantReload("")
	r.awaitAlarm(control.AlarmDNSClients, "", false)
	r.awaitRetiredDNSServer(port)

	put(t, clients, "127.0.0.0/8,north,two\n")
	put(t, r.file(), withDNS)
	r.wantReload("")
	r.awaitAnswer(port, "192.0.2.2")
	r.daemon.kill()
	put(t, r.file(), withoutDNS)
	r.start()
	r.awaitRetiredDNSServer(port)
}

func (r *rig) awaitRetiredDNSServer(port int) {
	r.t.Helper()
	r.eventually("the end of the DNS server's answers", func() error {
		if conn, err := new(net.Dialer).DialContext(r.t.Context(), "tcp", fmt.Sprint("127.101.0.53:", port)); err == nil {
			return errors.Join(errors.New("it still listens"), conn.Close())
		}
		if _, err := os.Stat(r.dir + "/dns"); err == nil {
			return errors.New("the socket outlives the dns section")
		}
		return nil
	})
}
