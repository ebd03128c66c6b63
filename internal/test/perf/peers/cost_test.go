//go:build bench

package peers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	costWindow = 4 * checkInterval
	clockTick  = 10 * time.Millisecond // USER_HZ
)

type checkCost struct {
	cpuMicros           float64 // per probe
	resident, anonymous float64 // KiB, of all checks
}

type costResult struct {
	settings

	single, tcp, http checkCost // single has one TCP check, and is the baseline for memory
}

func (r costResult) kibPerCheck(c checkCost) float64 {
	return max(0, c.anonymous-r.single.anonymous) / float64(r.Checks-1)
}

func measureCosts(t *testing.T, contenders []settings) (results []costResult) {
	t.Helper()
	for _, s := range contenders {
		result := costResult{settings: s}
		single := s
		http := s
		single.Checks = 1
		http.HTTP = true
		t.Run(s.Program+"/single", func(t *testing.T) { result.single = measureCost(t, single, 0) })
		t.Run(s.Program+"/tcp", func(t *testing.T) { result.tcp = measureCost(t, s, costWindow) })
		t.Run(s.Program+"/http", func(t *testing.T) { result.http = measureCost(t, http, costWindow) })
		results = append(results, result)
	}
	return results
}

// measureCost runs the checks on one host. Without a window it measures only memory.
func measureCost(t *testing.T, s settings, window time.Duration) (cost checkCost) {
	t.Helper()
	d := newDeployment(t, s)
	d.primary.WriteFile("/etc/target.conf", render(t, "target", nil))
	d.primary.Must(haproxy, "-D", "-f", "/etc/target.conf")
	d.start(t)
	d.WaitFor("three probes of each check", deadline, func() bool { return d.primaryActive() && d.connectionsOpened(t) >= 3*s.Checks })
	time.Sleep(checkInterval / 2) // some programs probe in bursts: measure between them
	pids := d.daemonPids()
	if window > 0 {
		cpu := cpuTime(t, pids)
		probes := d.connectionsOpened(t)
		time.Sleep(window)
		cpu = cpuTime(t, pids) - cpu
		probes = d.connectionsOpened(t) - probes
		if due := s.Checks * int(window/checkInterval); probes < due/2 || !d.primaryActive() {
			t.Fatalf("%d of %d probes ran; service up: %v", probes, due, d.primaryActive())
		}
		cost.cpuMicros = float64(cpu.Microseconds()) / float64(probes)
	}
	for _, pid := range pids {
		status := readFields(t, fmt.Sprintf("/proc/%d/status", pid))
		cost.resident += float64(atoi(t, status[slices.Index(status, "VmRSS:")+1]))
		cost.anonymous += float64(atoi(t, status[slices.Index(status, "RssAnon:")+1]))
	}
	t.Logf("%+v", cost)
	return cost
}

// daemonPids returns the daemon and its children. Check commands are its grandchildren.
func (d *deployment) daemonPids() []int {
	pids := []int{d.daemon.Pid()}
	for _, pid := range append(d.primary.Pids(d.Program), d.primary.Pids("python3")...) {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err == nil && strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", d.daemon.Pid())) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// connectionsOpened counts probes in the same way for every program: by the kernel's ActiveOpens.
func (d *deployment) connectionsOpened(t *testing.T) int {
	t.Helper()
	fields := readFields(t, fmt.Sprintf("/proc/%d/net/snmp", d.daemon.Pid()))
	names := fields[slices.Index(fields, "Tcp:")+1:]
	values := names[slices.Index(names, "Tcp:")+1:]
	return atoi(t, values[slices.Index(names, "ActiveOpens")])
}

// cpuTime sums the run time of the processes' threads and finished children.
func cpuTime(t *testing.T, pids []int) (sum time.Duration) {
	t.Helper()
	const cutime, cstime = 15, 16 // see proc(5)
	for _, pid := range pids {
		stat := readFields(t, fmt.Sprintf("/proc/%d/stat", pid))
		sum += time.Duration(atoi(t, stat[cutime])+atoi(t, stat[cstime])) * clockTick
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		if err != nil || len(threads) == 0 {
			t.Fatalf("no scheduler statistics for process %d: %v", pid, err)
		}
		for _, file := range threads {
			sum += time.Duration(atoi(t, readFields(t, file)[0]))
		}
	}
	return sum
}

func readFields(t *testing.T, file string) []string {
	t.Helper()
	return strings.Fields(readFile(t, file))
}

func atoi(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
