//go:build integration

package server

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/test/perf/figures"
)

const (
	benchNames    = 1000
	benchPrefixes = 100_000
	benchRounds   = 5
	rhidAddress   = "127.0.0.1"
	gdnsdAddress  = "127.0.0.2"
)

// benchClient returns prefixes that are not adjacent, so that neither server can merge them.
func benchClient(i int) (prefix netip.Prefix, region string) {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(20 + i>>15), byte(i >> 7), byte(i << 1)}), 24), []string{"north", "south"}[i%2]
}

func benchAnswer(name, site int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(site), byte(name >> 8), byte(name)})
}

func benchQuery(random *rand.Rand) *dns.Msg {
	prefix, _ := benchClient(random.IntN(benchPrefixes))
	query := new(dns.Msg).SetQuestion(fmt.Sprintf("n%d.g.test.", random.IntN(benchNames)), dns.TypeA).SetEdns0(maxUDPSize, false)
	query.IsEdns0().Option = []dns.EDNS0{
		&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: familyIPv4, SourceNetmask: 24, Address: prefix.Addr().AsSlice()},
	}
	return query
}

func benchSnapshot() feed.Snapshot {
	s := testSnapshot(rhidAddress + ":53")
	s.Settings.RateLimit.PerSecond = 1_000_000 // counted, but never reached
	zone := &s.Table.Zones[0]
	zone.Names = nil
	for i := range benchNames {
		answers := []policy.Answer{{Address: benchAnswer(i, 1), Site: "bj"}, {Address: benchAnswer(i, 2), Site: "sh"}}
		zone.Names = append(zone.Names, policy.Name{Name: fmt.Sprint("n", i), TTL: 30, Answers: answers})
	}
	entries := make([]clients.Entry, benchPrefixes)
	for i := range entries {
		entries[i].Prefix, entries[i].Region = benchClient(i)
	}
	s.Clients = must(clients.New(entries))
	return s
}

func writeFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o644); err != nil {
		t.Fatal(err)
	}
}

// startGdnsd serves the equivalent of benchSnapshot, with a UDP thread for each core like rhid.
func startGdnsd(t *testing.T) (pid int) {
	var nets, resources []byte
	zone := []byte("@ SOA ns1 hostmaster 1 7200 1800 1209600 60\n@ NS ns1\nns1 A 192.0.2.53\n")
	for i := range benchPrefixes {
		prefix, region := benchClient(i)
		nets = fmt.Appendf(nets, "%s => [%s]\n", prefix, map[string]string{"north": "bj, sh", "south": "sh, bj"}[region])
	}
	for i := range benchNames {
		resources = fmt.Appendf(resources, "n%d => {map => m, dcmap => {bj => %s, sh => %s}}\n", i, benchAnswer(i, 1), benchAnswer(i, 2))
		zone = fmt.Appendf(zone, "n%d 30 DYNA geoip!n%d\n", i, i)
	}
	dir := t.TempDir()
	writeFile(t, dir+"/geoip/nets", nets)
	writeFile(t, dir+"/zones/g.test", zone)
	writeFile(t, dir+"/config", fmt.Appendf(nil, `
options => {listen => %[1]s, udp_threads => %[4]d, tcp_threads => 1, run_dir => %[2]s/run, state_dir => %[2]s/state}
plugins => {geoip => {maps => {m => {datacenters => [bj, sh], nets => nets}}, resources => {%[3]s}}}
`, gdnsdAddress, dir, resources, min(runtime.GOMAXPROCS(0), maxUDPSockets)))
	pid = startProcess(t, "gdnsd", "-c", dir, "start")
	waitFor(t, "gdnsd answers", func() bool { return strings.Contains(dig(gdnsdAddress, "n0.g.test"), "ANSWER: 1") })
	return pid
}

func writeQueries(t *testing.T, random *rand.Rand) (path string) {
	var queries []byte
	for range 3 * benchPrefixes {
		packet := must(benchQuery(random).Pack())
		queries = append(binary.BigEndian.AppendUint16(queries, uint16(len(packet))), packet...)
	}
	path = filepath.Join(t.TempDir(), "queries")
	writeFile(t, path, queries)
	return path
}

func numberAfter(t *testing.T, label string, text []byte) float64 {
	t.Helper()
	match := regexp.MustCompile(label + `\s+([0-9.]+)`).FindSubmatch(text)
	if match == nil {
		t.Fatalf("no %q in:\n%s", label, text)
	}
	return must(strconv.ParseFloat(string(match[1]), 64))
}

// cpuSeconds is the user and system time of all threads; see proc_pid_stat(5).
func cpuSeconds(pid int) float64 {
	fields := strings.Fields(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))))
	return float64(must(strconv.Atoi(fields[13]))+must(strconv.Atoi(fields[14]))) / 100
}

func peakMiB(t *testing.T, pid int) float64 {
	return numberAfter(t, "VmHWM:", must(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)))) / 1024
}

func queriesPerCPUSecond(t *testing.T, address string, pid int, queries string) float64 {
	before := cpuSeconds(pid)
	out, err := exec.Command("dnsperf", "-s", address, "-B", "-d", queries, "-l", "4", "-c", "8").CombinedOutput()
	if err != nil {
		t.Fatalf("dnsperf: %v\n%s", err, out)
	}
	rate := numberAfter(t, "NOERROR", out) / (cpuSeconds(pid) - before)
	t.Logf("%s: %.0f per CPU-second, %.0f per second, %.0f lost",
		address, rate, numberAfter(t, "per second:", out), numberAfter(t, "lost:", out))
	return rate
}

func TestDNSEfficiencyBesideGdnsd(t *testing.T) {
	rhid := startServer(t, benchSnapshot()).pid
	gdnsd := startGdnsd(t)
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		query := benchQuery(random)
		got := must(dns.Exchange(query, rhidAddress+":53"))
		want := must(dns.Exchange(query, gdnsdAddress+":53"))
		if len(got.Answer) != 1 || fmt.Sprint(got.Answer) != fmt.Sprint(want.Answer) {
			t.Fatalf("rhid answers %v, gdnsd %v", got.Answer, want.Answer)
		}
	}
	queries := writeQueries(t, random)
	var rhidRates, gdnsdRates []float64
	for range benchRounds {
		rhidRates = append(rhidRates, queriesPerCPUSecond(t, rhidAddress, rhid, queries))
		gdnsdRates = append(gdnsdRates, queriesPerCPUSecond(t, gdnsdAddress, gdnsd, queries))
	}
	slices.Sort(rhidRates)
	slices.Sort(gdnsdRates)
	rhidRate := rhidRates[benchRounds/2]
	gdnsdRate := gdnsdRates[benchRounds/2]
	figures.Report(t, "dns-rate", fmt.Sprintf("| server | queries per CPU-second | relative to gdnsd | peak memory |\n|---|---|---|---|\n"+
		"| `rhid dns` | %.0f | %.2f × | %.0f MiB |\n| gdnsd | %.0f | 1.00 × | %.0f MiB |\n",
		rhidRate, rhidRate/gdnsdRate, peakMiB(t, rhid), gdnsdRate, peakMiB(t, gdnsd)))
	if rhidRate < gdnsdRate/2 || peakMiB(t, rhid) >= 100 {
		t.Error("want at least half of gdnsd's rate, in under 100 MiB")
	}
}
