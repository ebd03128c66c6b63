//go:build soak

package twodc

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
)

// minSamples gives each quarter of a run a median that one outlier cannot move.
const minSamples = 12

// soakResources are sampled on the long-lived node. A rise within the tolerance is noise.
var soakResources = [...]struct {
	name      string
	tolerance float64
}{{"RSS MiB", 8}, {"heap goal MiB", 4}, {"goroutines", 5}, {"descriptors", 3}, {"DNS RSS MiB", 4}, {"DNS descriptors", 2}}

type resourceSample struct {
	at     time.Duration
	values [len(soakResources)]float64
}

// fillHistory fills the long-lived node's event and journal buffers, which would otherwise grow for hours and hide a leak.
func (s *soak) fillHistory() {
	node := s.Node(s.longLived.name)
	began := time.Now()
	client := controlhttp.NewClient(node.ControlSocket())
	for range journal.Size {
		if err := client.RecordRollout(s.t.Context(), control.RolloutRecord{}); err != nil { // a cheap event
			s.t.Fatal(err)
		}
	}
	events, err := client.Events(s.t.Context(), journal.Size-1, 0)
	if err != nil || len(events) == 0 {
		s.t.Fatalf("%s has recorded fewer than %d events (%v)", s.longLived.name, journal.Size, err)
	}
	s.t.Logf("filled the history of %s in %v", s.longLived.name, time.Since(began).Round(time.Second))
	s.settle()
}

func (s *soak) sampleResources() {
	node := s.longLived.name
	metrics := s.Node(node).Must("bash", "-c", httpGet("/metrics"))
	metric := func(name string) (value float64) {
		_, rest, _ := strings.Cut(metrics, "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			s.t.Fatalf("reading %s of %s: %v", name, node, err)
		}
		return value
	}
	kib, files := lab.Uses(s.proc[node].Pid())
	dnsKiB, dnsFiles := lab.Uses(s.dnsServers[node].Pid())
	s.samples = append(s.samples, resourceSample{time.Since(s.began), [...]float64{
		float64(kib) / 1024, metric("go_memstats_next_gc_bytes") / (1 << 20), metric("go_goroutines"), float64(files),
		float64(dnsKiB) / 1024, float64(dnsFiles),
	}})
}

// resourceGrowth compares the medians of the second and the last quarter. The first is warm-up.
func resourceGrowth(samples []resourceSample) (growth []string) {
	if len(samples) < minSamples {
		return nil
	}
	quarter := len(samples) / 4
	for i, resource := range soakResources {
		median := func(from int) float64 {
			var values []float64
			for _, sample := range samples[from : from+quarter] {
				values = append(values, sample.values[i])
			}
			slices.Sort(values)
			return values[quarter/2]
		}
		if early, late := median(quarter), median(len(samples)-quarter); late > early+resource.tolerance {
			growth = append(growth, fmt.Sprintf("%s grew from %.1f to %.1f", resource.name, early, late))
		}
	}
	return growth
}

func TestSoakDetectsGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		values []float64
		want   int
	}{
		"warm-up": {[]float64{1, 9, 30, 50, 50, 50, 50, 50, 50, 50, 50, 50}, 0},
		"spike":   {[]float64{50, 50, 50, 50, 50, 50, 50, 50, 50, 50, 50, 99}, 0},
		"leak":    {[]float64{50, 52, 54, 56, 58, 60, 62, 64, 66, 68, 70, 72}, 1},
	} {
		for resource := range soakResources {
			samples := make([]resourceSample, len(c.values))
			for i, value := range c.values {
				samples[i].values[resource] = value
			}
			if got := resourceGrowth(samples); len(got) != c.want {
				t.Errorf("%s of %s: got %q, want %d findings", name, soakResources[resource].name, got, c.want)
			}
		}
	}
}

func (s *soak) report() string {
	var violations []string
	for _, step := range s.steps {
		violations = append(violations, step.violations...)
	}
	return fmt.Sprintf("soak report: seed %d, %d steps, %d violations\n\n%s\n%s\n%s",
		s.seed, len(s.steps), len(violations), s.faultTable(), s.resourceTable(), strings.Join(violations, "\n"))
}

func (s *soak) faultTable() string {
	byName := map[string][]*soakStep{}
	for _, step := range s.steps {
		byName[step.name] = append(byName[step.name], step)
	}
	const row = "%-22v %5v %9v %12v %12v %11v %6v %6v %10v\n"
	var table strings.Builder
	fmt.Fprintf(&table, row, "fault", "count", "allowance", "worst outage", "report error", "connections", "held", "lost", "violations")
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		var sum soakStep
		steps := byName[name]
		for _, step := range steps {
			sum.outage = max(sum.outage, step.outage)
			sum.reportError = max(sum.reportError, step.reportError)
			sum.attempts += step.attempts
			sum.held += step.held
			sum.lost += step.lost
			sum.violations = append(sum.violations, step.violations...)
		}
		fmt.Fprintf(&table, row, name, len(steps), steps[0].allowance, sum.outage, sum.reportError,
			sum.attempts, sum.held, sum.lost, len(sum.violations))
	}
	return table.String()
}

func (s *soak) resourceTable() string {
	var table strings.Builder
	fmt.Fprintf(&table, "%-9s", s.longLived.name+" at")
	for _, resource := range soakResources {
		table.WriteString("  " + resource.name)
	}
	for samples := range slices.Chunk(s.samples, max(1, len(s.samples)/minSamples)) {
		sample := samples[len(samples)-1]
		fmt.Fprintf(&table, "\n%-9v", sample.at.Round(time.Second))
		for i, value := range sample.values {
			fmt.Fprintf(&table, "  %*.0f", len(soakResources[i].name), value)
		}
	}
	if len(s.samples) < minSamples {
		fmt.Fprintf(&table, "\ngrowth was NOT judged: that needs %d faults", minSamples)
	}
	return table.String() + "\n"
}
