//go:build integration

package hosts

import (
	"encoding/binary"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// family has the addresses of the lab in IPv4 or IPv6.
type family struct{ name, router, vip, route, service string }

func ipv4Lab() family {
	return family{"IPv4", "10.1.0.254", "10.255.0.10", "10.255.0.10/32", service4}
}

func ipv6Lab() family {
	return family{"IPv6", "fd00:1::fe", "fd00:255::10", "fd00:255::10/128", service6}
}

// prepareFromInit is prepare with the files that `rhid init` writes.
func prepareFromInit(t *testing.T, f family, binary string) *pair {
	t.Helper()
	c := labcluster.Join(t, lab.Start(t, "testdata/hosts.clab.yml", lab.Options{Rhid: binary}), "lb1", "lb2")
	p := &pair{c, t, c.Node("lb1"), c.Node("lb2"), map[string]*lab.Server{}, map[string]*lab.Proc{}}
	p.lb1.Rhid("init", "--dir", "/tmp", "--node", "lb1=10.1.0.1", "--node", "lb2=10.1.0.2", "--router", f.router,
		"--router-asn", "65000", "--asn", "65010", "--vip", f.vip, "--port", "9100")
	if f == ipv6Lab() { // rhid init cannot write the router ID that a node with an IPv6 address needs.
		shell(p.lb1, `sed -i -E 's/address: (10.1.0.([12]))\}/address: "fd00:1::\2", router_id: \1}/' `+configFile)
	}
	p.lb2.WriteFile(configFile, p.lb1.Must("cat", configFile))
	for _, n := range p.Hosts {
		n.Must("mkdir", "-p", "/etc/rhid", "/var/lib/rhid")
		n.WriteFile("/var/lib/rhid/gossip.keys", p.lb1.Must("cat", "/tmp/gossip.keys"))
		n.WriteFile("/etc/rhid/bgp.password", p.lb1.Must("cat", "/tmp/bgp.password"))
		n.Must("chmod", "600", "/var/lib/rhid/gossip.keys", "/etc/rhid/bgp.password")
		p.servers[n.Name] = n.Serve(":9100")
	}
	router := p.Node("router")
	router.Must("/usr/lib/frr/bfdd", "-d")
	router.Sysctl("net.ipv4.conf.all.send_redirects", "0")
	router.Sysctl("net.ipv4.conf.br0.send_redirects", "0")
	router.Must("nft", "table ip6 redirects { chain output { type filter hook output priority 0; icmpv6 type nd-redirect drop; }; }")
	return p
}

// startWithBFD also configures the router, and waits for lb1's BFD session.
func (p *pair) startWithBFD() {
	p.t.Helper()
	p.loadRouterText()
	p.start()
	p.WaitFor("BFD", patience, func() bool {
		return strings.Count(p.Node("router").Must("vtysh", "-c", "show bfd peers"), "Status: up") == len(p.Hosts)
	})
}

// wantNoMove runs a trouble beside terminals and new clients. The route must not change, and no client may fail.
func (p *pair) wantNoMove(f family, trouble func()) {
	p.t.Helper()
	const consequences = 4 * time.Second
	route := p.Node("router").WatchFIB(f.route)
	defer route.Close()
	terminals := p.Node("client").StartTerminals(f.service,
		lab.TerminalOptions{Held: 6, RequestEvery: 200 * time.Millisecond, TransactionEvery: 200 * time.Millisecond})
	trouble()
	time.Sleep(consequences)
	if result := terminals.Stop(); result.Losses() > 0 || len(route.Events()) > 0 {
		p.t.Fatalf("the route has changed %d times; terminals: %s", len(route.Events()), result)
	}
}

// startFirewalld starts firewalld with the manual's ports, and with enough other rules to make a reload slow.
func (p *pair) startFirewalld(n *lab.Node, rules int, moreXML ...string) {
	var zone strings.Builder
	zone.WriteString(`<zone><service name="bgp"/>`)
	for _, port := range []string{"7946/tcp", "7946/udp", "7847/udp", "3784/udp", "4784/udp", "9100/tcp"} {
		number, protocol, _ := strings.Cut(port, "/")
		fmt.Fprintf(&zone, `<port port="%s" protocol="%s"/>`, number, protocol)
	}
	for i := range rules {
		fmt.Fprintf(&zone, `<rule family="ipv4"><source address="10.77.%d.%d"/><port port="22" protocol="tcp"/><accept/></rule>`, i/250, i%250+1)
	}
	n.WriteFile("/etc/firewalld/zones/public.xml", zone.String()+strings.Join(moreXML, "")+"</zone>")
	shell(n, "mkdir -p /run/dbus; dbus-daemon --system --fork")
	n.Start("firewalld", "firewalld", "--nofork", "--nopid")
	p.WaitFor("firewalld", patience, func() bool {
		_, ok := output(n, "nft list chain inet firewalld filter_IN_public_allow | grep -q 9100 && firewall-cmd --state")
		return ok
	})
}

// passOnlyEstablished is what firewalld has in force during a reload.
const passOnlyEstablished = `nft 'table inet reload {
  chain input { type filter hook input priority 9; policy drop; ct state established,related accept; }
  chain output { type filter hook output priority 9; policy drop; ct state established,related accept; }
}'`

func TestFirewalldReloadMovesNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		family
		keys string // more keys of the router
	}{{ipv4Lab(), ""}, {ipv6Lab(), ""}, {ipv4Lab(), "ttl_security: true"}} {
		t.Run(c.name+" "+c.keys, func(t *testing.T) {
			t.Parallel()
			p := prepareFromInit(t, c.family, lab.BuildRhid(t, false))
			p.editConfig("bfd: {", c.keys+"\n        bfd: {") // FRR takes ttl_security for multihop.
			p.startFirewalld(p.lb1, 1000)
			p.startWithBFD()
			for range 2 {
				p.wantNoMove(c.family, func() { p.lb1.Must("firewall-cmd", "--reload") })
			}
			t.Log(regexp.MustCompile(`passes new connections again.*`).FindAllString(p.daemons["lb1"].Output(), -1))
		})
	}
}

func TestDoctorFindsForeignBFDBehindFirewalld(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	p.startFirewalld(p.lb1, 0)
	p.lb1.Start("bfd", "socat", "-u", "UDP-RECV:3784", "/dev/null")
	finding := p.waitFinding(p.lb1, p.lb1, control.SeverityWarning, "firewall-reload")
	shell(p.lb1, finding.Correction)
	sameEvidence := func(f control.Finding) bool { return f.Evidence == finding.Evidence }
	if d := p.doctor(p.lb1); slices.ContainsFunc(d.Findings, sameEvidence) {
		t.Errorf("the correction has not helped: %+v", d.Findings)
	}
}

// The length of a real reload depends on the machine, so this test sets firewalld's interim rules itself.
func TestFirewallThatStaysClosedIsLeft(t *testing.T) {
	t.Parallel()
	f := ipv4Lab()
	p := prepareFromInit(t, f, lab.BuildRhid(t, false))
	p.lb1.Must("nft", "table inet filter { chain input { type filter hook input priority 0; ct state established accept; }; }")
	p.startWithBFD()
	p.wantNoMove(f, func() { shell(p.lb1, passOnlyEstablished+"; sleep 6; nft delete table inet reload") })
	// So long a reload raises "blind", and the peer hears of its end a few seconds later.
	p.WaitFor("the end of the alarms", patience, func() bool { return len(p.MustStatus(p.lb1).Alarms)+len(p.MustStatus(p.lb2).Alarms) == 0 })

	began := time.Now()
	shell(p.lb1, passOnlyEstablished)
	p.waitServed("client", f.service, p.lb2)
	if took := time.Since(began); took > 14*time.Second {
		t.Errorf("clients were served again after %v", took)
	}
}

// privateCopy copies rhid, because the kernel does not page out what other processes have mapped.
func privateCopy(t *testing.T) string {
	t.Helper()
	path := t.TempDir() + "/rhid"
	lab.Command(t, "cp "+lab.BuildRhid(t, false)+" "+path)
	lab.Command(t, "sync "+path)
	return path
}

// pageOut asks the kernel to reclaim the pages of a process's executable, and returns how many KiB of it are then absent.
func pageOut(t *testing.T, pid int) (absent int) {
	t.Helper()
	const script = `
import ctypes, os, sys
pid = int(sys.argv[1])
for line in open(f"/proc/{pid}/maps"):
    if line.split()[4] != "0":
        start, end = (int(a, 16) for a in line.split()[0].split("-"))
        ctypes.CDLL(None).syscall(int(sys.argv[2]), os.pidfd_open(pid), (ctypes.c_size_t * 2)(start, end - start), 1, int(sys.argv[3]), 0)
`
	file := t.TempDir() + "/pageout.py"
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	lab.Command(t, fmt.Sprint("python3 ", file, " ", pid, " ", unix.SYS_PROCESS_MADVISE, " ", unix.MADV_PAGEOUT))
	smaps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", pid))
	if err != nil {
		t.Fatal(err)
	}
	mappings := regexp.MustCompile(`(?s)/rhid\nSize: +(\d+).*?\nRss: +(\d+)`).FindAllStringSubmatch(string(smaps), -1)
	if len(mappings) == 0 {
		t.Fatalf("no executable in\n%s", smaps)
	}
	for _, m := range mappings {
		var size, resident int
		if _, err := fmt.Sscan(m[1]+" "+m[2], &size, &resident); err != nil {
			t.Fatal(err)
		}
		absent += size - resident
	}
	return absent
}

// reclaimableCode returns how many KiB of a process's code the kernel has not marked as locked. Unlike pageOut, this finds
// the pages that only a real shortage of memory takes away.
func reclaimableCode(t *testing.T, pid int) (kib int) {
	t.Helper()
	const presentBit, frameBits, lockedFlag = 1 << 63, 1<<55 - 1, 1 << 33 // see the kernel's pagemap.rst and kernel-page-flags.h
	entryOf := func(path string, index uint64) uint64 {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var entry [8]byte
		if _, err := file.ReadAt(entry[:], int64(index)*int64(len(entry))); err != nil {
			t.Fatal(err)
		}
		return binary.NativeEndian.Uint64(entry[:])
	}
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		t.Fatal(err)
	}
	var start, end uint64
	if _, err := fmt.Sscanf(string(maps), "%x-%x r-xp", &start, &end); err != nil { // The code comes first.
		t.Fatal(err)
	}
	pageSize := uint64(os.Getpagesize())
	for page := start / pageSize; page < end/pageSize; page++ {
		entry := entryOf(fmt.Sprintf("/proc/%d/pagemap", pid), page)
		if entry&presentBit == 0 || entryOf("/proc/kpageflags", entry&frameBits)&lockedFlag == 0 {
			kib += int(pageSize >> 10)
		}
	}
	return kib
}

// pinLockedPages keeps the kernel from moving locked pages until release is called. A page that has moved lacks the flag that
// reclaimableCode reads, until a reclaim finds its locked mapping and sets the flag again.
func pinLockedPages(t *testing.T) (release func()) {
	t.Helper()
	const setting = "/proc/sys/vm/compact_unevictable_allowed"
	before, err := os.ReadFile(setting)
	if err != nil {
		t.Fatal(err)
	}
	write := func(value []byte) {
		if err := os.WriteFile(setting, value, 0); err != nil {
			t.Error(err)
		}
	}
	write([]byte("0"))
	release = func() { write(before) }
	t.Cleanup(release)
	return release
}

func TestReclaimMovesNothing(t *testing.T) {
	t.Parallel()
	f := ipv4Lab()
	p := prepareFromInit(t, f, privateCopy(t))
	releaseLockedPages := pinLockedPages(t)
	p.startWithBFD()
	p.wantNoMove(f, func() {
		if unlocked := reclaimableCode(t, p.daemons["lb1"].Pid()); unlocked > 0 {
			t.Errorf("%d KiB of the daemon's code are not locked", unlocked)
		}
		if absent := pageOut(t, p.daemons["lb1"].Pid()); absent > 0 {
			t.Errorf("%d KiB of the daemon must be read from the disk", absent)
		}
		// The server comes second: paging it out before its lock can unmap pages that it shares with the daemon.
		server := p.lb1.Start("rhid-dns", "rhid", "dns")
		p.WaitFor("the DNS server's lock", patience, func() bool { return pageOut(t, server.Pid()) == 0 })

		releaseLockedPages()
		lab.Command(t, "sysctl vm.compact_memory=1")
		p.WaitFor("the return of the pages that compaction has unmapped", patience, func() bool {
			return pageOut(t, p.daemons["lb1"].Pid())+pageOut(t, server.Pid()) == 0
		})
	})
	if d := p.doctor(p.lb1); slices.ContainsFunc(d.Findings, func(f control.Finding) bool { return f.Code == "memory-lock" }) {
		t.Errorf("doctor reports %+v", d.Findings)
	}
	locked, _ := lab.Uses(p.daemons["lb1"].Pid())
	if locked > 80<<10 {
		t.Errorf("the daemon has %d KiB", locked)
	}

	// Under a limit the daemon runs unlocked, and doctor says so.
	for _, limit := range []string{"0", "65536"} {
		p.lb2.StopRhid(p.daemons["lb2"], patience)
		p.daemons["lb2"] = p.lb2.Start("rhid", "setpriv", "--bounding-set", "-ipc_lock", "prlimit", "--memlock="+limit,
			"rhid", "run", "--config", configFile, "--node", "lb2")
		p.waitFinding(p.lb1, p.lb2, control.SeverityWarning, "memory-lock")
	}
	unlocked, _ := lab.Uses(p.daemons["lb2"].Pid())
	t.Logf("resident: %d KiB with the lock, %d KiB without", locked, unlocked)
}

func TestNewLinkLocalAddress(t *testing.T) {
	t.Parallel()
	f := ipv4Lab()
	p := prepareFromInit(t, f, lab.BuildRhid(t, false))
	router := p.Node("router")
	p.editConfig("address: "+f.router, "interface: eth1")
	shell(p.lb1, "sed -i '/password_file:/d; /bfd:/d' "+configFile)
	p.lb1.Sysctl("net.ipv6.conf.eth1.accept_ra", "0")
	router.Must("vtysh", "-c", "configure terminal", "-c", "router bgp 65000", "-c", "no bgp ebgp-requires-policy",
		"-c", "neighbor br0 interface v6only remote-as 65010", "-c", "neighbor br0 timers 3 9", "-c", "neighbor br0 timers connect 1")
	p.lb1.StartRhid(configFile, "--node", "lb1")
	p.waitServed("client", f.service, p.lb1)

	const soon = 7 * time.Second
	const holdTime = 9 * time.Second
	for i, change := range []struct {
		node         *lab.Node
		device, then string
		limit        time.Duration
	}{
		{router, "br0", "vtysh -c 'clear bgp *'", soon}, // as if the router had been replaced
		{p.lb1, "eth1", "", soon},
		{router, "br0", "", holdTime + soon/2}, // FRR refuses a new session until its old one has timed out.
		{p.lb1, "eth1", "", soon},
	} {
		address := fmt.Sprintf("fe80::a:%d", i+1)
		began := time.Now()
		shell(change.node, fmt.Sprintf("ip -6 address flush dev %s scope link; ip address add %s/64 dev %[1]s", change.device, address))
		shell(change.node, change.then)
		p.WaitFor("a session with "+address, patience, func() bool {
			session := router.Must("vtysh", "-c", "show bgp neighbors br0")
			return strings.Contains(session, "BGP state = Established") && strings.Contains(session, "host: "+address+",")
		})
		took := time.Since(began).Round(time.Millisecond)
		t.Logf("%s has a new address, and a session after %v", change.node.Name, took)
		if took > change.limit {
			t.Errorf("want the session within %v", change.limit)
		}
		p.waitServed("client", f.service, p.lb1)
	}
}
