//go:build bench

package peers

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

type samples []float64

func (s samples) Min() float64 { return slices.Min(s) }
func (s samples) Max() float64 { return slices.Max(s) }

func (s samples) Median() float64 {
	sorted := slices.Sorted(slices.Values(s))
	return (sorted[(len(s)-1)/2] + sorted[len(s)/2]) / 2
}

func (s samples) summary() string {
	if math.IsInf(s.Max(), 1) {
		return "no failover"
	}
	return fmt.Sprintf("%.2f s (%.2f–%.2f)", s.Median(), s.Min(), s.Max())
}

func failoverTable(results []failoverResult) string {
	reference := results[slices.IndexFunc(results, func(r failoverResult) bool { return r.Advert == fastAdvert })]
	var b strings.Builder
	fmt.Fprintf(&b, "| program | service failure to route removal | host loss to client recovery | relative to %s | "+
		"connections lost in a planned move |\n|---|---|---|---|---|\n", reference.Name)
	for _, r := range results {
		fmt.Fprintf(&b, "| %s | %s | ", r.Name, r.removal.summary())
		if r.Pair {
			fmt.Fprintf(&b, "%s | %.2f × | %d of %d |\n",
				r.outage.summary(), r.outage.Median()/reference.outage.Median(), r.lostConnections, heldConnections)
		} else {
			b.WriteString("– | – | – |\n")
		}
	}
	return b.String()
}

func faultTable(results []failoverResult) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| program | service failure to client recovery | black hole to client recovery | "+
		"connections lost in a silence of %v | of %v |\n|---|---|---|---|---|\n", blip, pause)
	for _, r := range results {
		if r.Pair {
			fmt.Fprintf(&b, "| %s | %s | %s | %d of %[6]d | %[5]d of %[6]d |\n",
				r.Name, r.serviceOutage.summary(), r.blackHoleOutage.summary(), r.lostInBlip, r.lostInPause, heldConnections)
		}
	}
	return b.String()
}

func firewallTable(results []firewallResult) string {
	var b strings.Builder
	b.WriteString("| program | new connections fail beside working ones, to client recovery |\n|---|---|\n")
	for _, r := range results {
		fmt.Fprintf(&b, "| %s | %s |\n", r.Name, r.outage.summary())
	}
	return b.String()
}

func costTable(results []costResult) string {
	reference := results[slices.IndexFunc(results, func(r costResult) bool { return r.Program == haproxy })]
	var b strings.Builder
	b.WriteString("| program | checks | CPU per probe | relative to HAProxy | memory per check | total memory |\n|---|---|---|---|---|---|\n")
	for _, r := range results {
		row := func(kind string, c, base checkCost) {
			fmt.Fprintf(&b, "| %s | %d %s | %.0f µs | %.1f × | %.0f KiB | %.0f MiB |\n",
				r.Name, r.Checks, kind, c.cpuMicros, c.cpuMicros/base.cpuMicros, r.kibPerCheck(c), c.resident/1024)
		}
		row("TCP", r.tcp, reference.tcp)
		row("HTTP", r.http, reference.http)
	}
	return b.String()
}

func describeEnvironment(t *testing.T) string {
	t.Helper()
	processor := runtime.GOARCH
	if match := regexp.MustCompile(`model name\s*: (.*)`).FindStringSubmatch(readFile(t, "/proc/cpuinfo")); match != nil {
		processor = match[1]
	}
	kernel, _, _ := strings.Cut(output(t, "", "uname", "-sr"), "-")
	packages := output(t, "", "dpkg-query", "-W", "-f", "${Package} ${Version}, ", exabgp, keepalived, haproxy, "bird2")
	return fmt.Sprintf("Versions: %s;\nDebian's %s.\n%s on %d cores (%s), load average %s at the start.\n",
		output(t, "", lab.BuildRhid(t, false), "version"), strings.TrimSuffix(packages, ","),
		kernel, runtime.NumCPU(), processor, readFields(t, "/proc/loadavg")[0])
}

func plot(t *testing.T, failovers []failoverResult, costs []costResult) string {
	t.Helper()
	type point struct {
		Name    string
		Samples samples
	}
	var removal, outage, tcp, http []point
	for _, r := range failovers {
		removal = append(removal, point{r.Name, r.removal})
		if r.Pair {
			outage = append(outage, point{r.Name, r.outage})
		}
	}
	for _, r := range costs {
		tcp = append(tcp, point{r.Name, samples{r.tcp.cpuMicros}})
		http = append(http, point{r.Name, samples{r.http.cpuMicros}})
	}
	panels := []struct {
		Title  string
		Points []point
	}{
		{"Service failure to route removal (s)", removal},
		{"Host loss to client recovery (s)", outage},
		{"CPU per TCP probe (µs)", tcp},
		{"CPU per HTTP probe (µs)", http},
	}
	return output(t, render(t, "plot", panels), "gnuplot") + "\n"
}

func output(t *testing.T, input string, argv ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("running %s: %v", argv[0], err)
	}
	return strings.TrimSpace(string(out))
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
