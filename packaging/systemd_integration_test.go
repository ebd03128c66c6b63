//go:build integration

package packaging

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/cluster"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// daemon is the daemon's process, as this process sees it.
func daemonPID(h *hostlab.Host) int {
	h.T.Helper()
	pids, err := os.ReadFile(filepath.Join(h.Group, "system.slice/rhid.service/cgroup.procs"))
	if err != nil {
		h.T.Fatal(err)
	}
	for word := range strings.FieldsSeq(string(pids)) {
		if comm, err := os.ReadFile("/proc/" + word + "/comm"); err == nil && string(comm) == "rhid\n" {
			if pid, err := strconv.Atoi(word); err == nil {
				return pid
			}
		}
	}
	h.T.Fatalf("%s has no daemon", h.Name)
	return 0
}

// keys returns the keys in the host's key file.
func gossipKeys(h *hostlab.Host) (keys [][]byte, look string) {
	h.T.Helper()
	keys, err := cluster.LoadKeys(h.File("/var/lib/rhid/gossip.keys"))
	if err != nil {
		h.T.Fatal(err)
	}
	return keys, h.Run("stat -c '%U:%G %a' /var/lib/rhid/gossip.keys")
}

const hostsConf = `
cluster: {name: test, key_file: /var/lib/rhid/gossip.keys}
sites: [{name: here}]
nodes:
  - {name: lb-1, site: here, address: 10.0.0.1}
  - {name: lb-2, site: here, address: 10.0.0.2}
  - {name: lb-3, site: here, address: 10.0.0.3}
checks:
  curious: {type: exec, shell: true, interval: 2s, timeout: 1500ms, command: ["/bin/sh /usr/bin/curious"]}
  bound: {type: exec, vrf: lo, interval: 2s, timeout: 1500ms, command: [bash, -c, "ss -Hun 3<>/dev/udp/127.0.0.1/9"]}
services:
  - {name: web, vips: [10.255.0.1/32], order: [lb-1, lb-2, lb-3], via: [kernel], check: {all: [curious, bound]}}
`

// curious is an exec check that tries to read what its sandbox must hide.
const curious = `ip route add unreachable 192.0.2.0/24 >/tmp/ip.txt 2>&1; a=$?
cat /var/lib/rhid/gossip.keys /var/lib/rhid/node.key >/dev/null 2>&1; b=$?
rhid checks >/dev/null 2>&1; c=$?
kill -0 $(pgrep -o -u rhid -x rhid) 2>/dev/null; d=$?
echo "$(id -un): route=$a keys=$b socket=$c kill=$d $(cat /tmp/ip.txt)"`

// underSystemd shows what only the shipped unit under a real systemd can: what a check
// may do there, and that keys can be rotated where the manual puts them.
func underSystemd(t *testing.T, deb string) {
	hosts := hostlab.StartHosts(t, deb, hostsConf, 3)
	for _, h := range hosts {
		testfile.Write(t, h.File("/usr/bin/curious"), curious, 0o644)
	}
	for _, h := range hosts {
		h.Until("all are there", func() bool { return h.Alive() == 3 })
	}
	t.Run("an exec check's sockets are bound to its vrf", func(*testing.T) {
		hosts[0].Until("the check ran", func() bool { return strings.Contains(hosts[0].Ask("rhid checks -o json"), "127.0.0.1%lo:") })
	})
	t.Run("an exec check can do nothing to rhid", func(t *testing.T) {
		h := hosts[0]
		detail := ""
		h.Until("the check ran", func() bool {
			detail = h.Ask("rhid checks -o json | grep -o 'rhid-check: [^\"]*' | head -1")
			return detail != ""
		})
		if detail != "rhid-check: route=2 keys=1 socket=3 kill=1 RTNETLINK answers: Operation not permitted" {
			t.Errorf("a check of the unit can: %s", detail)
		}
		if got := h.Run("sh /usr/bin/curious"); got != "root: route=0 keys=0 socket=0 kill=0" {
			t.Errorf("the test itself: %s", got)
		}
	})
	t.Run("keys are rotated, also after a host died half-way", func(t *testing.T) { rotateUnderSystemd(t, hosts) })
}

// rotateUnderSystemd rotates the keys: with all nodes up, with a peer that crashes half-way,
// with an initiator that crashes, and after a leak.
func rotateUnderSystemd(t *testing.T, hosts []*hostlab.Host) {
	first, _ := gossipKeys(hosts[2])
	t.Log("all there: " + hosts[0].Run("rhid keys rotate"))
	for _, dies := range []*hostlab.Host{hosts[2], hosts[0]} {
		said := dieHalfWay(dies, hosts[0])
		for _, h := range hosts {
			h.Until("all are there again", func() bool { return h.Alive() == 3 })
		}
		t.Logf("%s died half-way: %s", dies.Name, said)
		if dies != hosts[0] {
			continue
		}
		alarm := func(h *hostlab.Host) bool { return strings.Contains(h.Ask("rhid status"), "keys-half-way") }
		if !slices.ContainsFunc(hosts, alarm) {
			t.Error("no alarm says that keys are half-way")
		}
		t.Log("from another host: " + hosts[1].Run("rhid keys rotate"))
	}
	// After a leak: the new key is carried to each host.
	leaked, _ := gossipKeys(hosts[0])
	carried := hosts[0].Run("umask 77; rhid keys generate | tee /run/new.key")
	for _, h := range hosts {
		t.Log(h.Run("umask 77; echo " + carried + " >/run/new.key; rhid keys add /run/new.key"))
	}
	t.Log("after a leak: " + hosts[2].Run("rhid keys rotate --key /run/new.key"))
	want, _ := gossipKeys(hosts[0])
	if bytes.Equal(want[0], leaked[0]) {
		t.Error("the leaked key is still in use")
	}
	for _, h := range hosts {
		keys, look := gossipKeys(h)
		if len(keys) != 1 || !bytes.Equal(keys[0], want[0]) || bytes.Equal(keys[0], first[0]) || look != "rhid:rhid 600" {
			t.Errorf("%s has %d keys in a file of %s", h.Name, len(keys), look)
		}
		h.Until("no alarm about keys", func() bool { // a peer's alarms take seconds to be withdrawn
			status := h.Ask("rhid status")
			return h.Alive() == 3 && !strings.Contains(status, "keys-half-way") && !strings.Contains(status, "wrong-")
		})
	}
}

// dieHalfWay starts a key rotation, and kills this host's daemon while it has both keys.
// It tries again if the rotation has already finished.
func dieHalfWay(h *hostlab.Host, asked *hostlab.Host) string {
	h.T.Helper()
	for range 20 {
		daemon := daemonPID(h)
		done := make(chan string, 1)
		said := ""
		half := false
		go func() { done <- asked.Ask("timeout 20 rhid keys rotate") }()
		for said == "" && !half {
			select {
			case said = <-done:
			default:
				keys, err := cluster.LoadKeys(h.File("/var/lib/rhid/gossip.keys"))
				half = err == nil && len(keys) > 1
			}
		}
		if !half {
			continue
		}
		if err := unix.Kill(daemon, unix.SIGKILL); err != nil {
			h.T.Fatal(err)
		}
		keys, _ := gossipKeys(h)
		said = <-done
		if len(keys) > 1 {
			return said
		}
		h.Until("it is back", func() bool { return h.Alive() == 3 })
	}
	h.T.Fatalf("%s never died half-way", h.Name)
	return ""
}
