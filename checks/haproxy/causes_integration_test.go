//go:build integration

package haproxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// newServersProbe returns a check of a backend. Without a socket, it reads the statistics page.
func newServersProbe(t *testing.T, socket, backend string) checks.Prober {
	t.Helper()
	options := options{Socket: socket, Backend: backend, WatchServers: true}
	p, err := newProber(&options, checks.Target{Host: "127.0.0.1", Port: 8404, Limit: probeLimit})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// awaitRoster waits until each check lists exactly these servers, each as in "atm/one down (the cause)".
func awaitRoster(t *testing.T, want []string, probers ...checks.Prober) {
	t.Helper()
	for _, p := range probers {
		var last string
		checktest.Eventually(t, strings.Join(want, "; "), func() bool {
			res := checktest.ProbeWithin(t, p, probeLimit)
			if res.Servers == nil {
				return false
			}
			if got := describeRoster(res.Servers.List); got != last {
				last = got
				t.Log(got)
			}
			return last == strings.Join(want, "; ")
		})
	}
}

func describeRoster(servers []checks.ProxyServer) string {
	var lines []string
	for _, s := range servers {
		lines = append(lines, fmt.Sprintf("%s/%s %s (%s)", s.Backend, s.Name, s.State, s.Why))
	}
	return strings.Join(lines, "; ")
}

// answerAlways sends a text to each client of an address, until the listener is closed.
func answerAlways(t *testing.T, address, text string) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp4", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			fmt.Fprint(conn, text)
			_, _ = io.Copy(io.Discard, conn) // It ends when HAProxy has read the text.
			conn.Close()
		}
	}()
	return listener
}

func TestHAProxyNamesWhyAServerIsDown(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		answerAlways(t, "127.0.0.1:9001", "down\n")
		answerAlways(t, "127.0.0.1:9002", "stopped #for the release\n")
		h.load(t, `
frontend broken
  bind 127.0.0.1:9003
backend page
  option httpchk
  server broken 127.0.0.1:9003 check inter 100ms
backend atm
  default-server inter 100ms agent-inter 100ms
  server down 127.0.0.1:8404 check agent-check agent-port 9001
  server stopped 127.0.0.1:8404 agent-check agent-port 9002
  server tracker 127.0.0.1:8404 track page/broken
`)
		for _, socket := range []string{filepath.Join(h.dir, "user.sock"), ""} {
			awaitRoster(t, []string{"page/broken down (the health check gets the status 503)"}, newServersProbe(t, socket, "page"))
			awaitRoster(t, []string{
				"atm/down down (its agent reports it down)", "atm/stopped down (its agent reports it down)",
				"atm/tracker down (it tracks page/broken, which is down)",
			}, newServersProbe(t, socket, "atm"))
		}
	})
}

func TestHAProxyDrainedServerMayBeSwitchedOff(t *testing.T) {
	states := func(state string) []string { return []string{"atm/one " + state, "atm:8011/one " + state} }
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		application := answerAlways(t, "127.0.0.1:9000", "")
		const server = "  server one 127.0.0.1:9000 check inter 100ms\n"
		h.load(t, "backend atm\n"+server+"backend atm:8011\n"+server)
		setState := func(state string) {
			h.setState(t, "atm/one", state)
			h.setState(t, "atm:8011/one", state)
		}
		socket := filepath.Join(h.dir, "user.sock")
		bySocket := newServersProbe(t, socket, "atm")
		byPage := newServersProbe(t, "", "atm")
		setState("drain")
		awaitRoster(t, states("draining ()"), bySocket, byPage)

		application.Close()
		switchedOff := states("draining (the connection fails)")
		awaitRoster(t, switchedOff, bySocket, byPage, newServersProbe(t, socket, "atm"))
		listed, err := Servers(t.Context(), socket)
		if got := describeRoster(listed); err != nil || got != strings.Join(switchedOff, "; ") {
			t.Errorf("the list of all servers is %q: %v", got, err)
		}

		t.Log("It is down if the operator puts it back before it runs.")
		setState("ready")
		awaitRoster(t, states("down (the connection fails)"), bySocket)
	})
}

func TestHAProxyStartsWhileNoNameResolves(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		names := startNameServer(t)
		h.load(t, namedServers)
		probers := []checks.Prober{newServersProbe(t, filepath.Join(h.dir, "user.sock"), "atm"), newServersProbe(t, "", "atm")}
		const unresolved = " down (DNS does not resolve its name)"
		awaitRoster(t, []string{"atm/one" + unresolved, "atm/two" + unresolved, "atm/pool1" + unresolved}, probers...)

		t.Log("The names that have never had an address are spare again once a server has one.")
		names.set("one", "127.0.0.1")
		awaitRoster(t, []string{"atm/one up ()"}, probers...)
	})
}

func TestHAProxyWithMoreServersThanAreListed(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		h.load(t, "backend atm\n  server-template idle 4096 127.0.0.1:8404 weight 0\n  server-template busy 4 127.0.0.1:8404\n")
		for _, socket := range []string{filepath.Join(h.dir, "user.sock"), ""} {
			res := checktest.ProbeWithin(t, newServersProbe(t, socket, "atm"), probeLimit)
			if !res.OK || res.OnBackups || res.Degraded || !strings.Contains(res.Detail, "4100 of 4100 active servers up") ||
				!strings.HasSuffix(res.Detail, "rhid lists only the first 4096 of the backend's 4100 servers") {
				t.Fatalf("want a healthy backend that names the limit, got %+v", res)
			}
			if list := res.Servers.List; len(list) != serversLimit || list[0].Unlisted != 4 {
				t.Errorf("%d servers are listed, the first as %+v", len(list), list[0])
			}
		}
	})
}

func TestHAProxyStatisticsBeyondTheLimit(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		h := newReloadableHAProxy(t)
		// Long names reach the limit with fewer servers, which HAProxy loads much sooner.
		const server = "  server one 127.0.0.1:8404\n"
		h.load(t, "backend before\n"+server+"backend huge\n  server-template "+strings.Repeat("s", 1000)+" 8000 127.0.0.1:8404\n"+
			"backend after\n"+server)
		socket := filepath.Join(h.dir, "user.sock")
		for _, via := range []string{socket, ""} {
			if res := checktest.ProbeWithin(t, newServersProbe(t, via, "huge"), probeLimit); res.OK || res.Detail != ErrStatsLimit.Error() {
				t.Errorf("want a failure that names the limit, got %q", res.Detail)
			}
			awaitRoster(t, []string{"before/one up ()"}, newServersProbe(t, via, "before"))
			awaitRoster(t, []string{"after/one up ()"}, newServersProbe(t, via, "after"))
		}
		if _, err := Servers(t.Context(), socket); !errors.Is(err, ErrStatsLimit) {
			t.Errorf("the list of all servers ends with %v", err)
		}
	})
}
