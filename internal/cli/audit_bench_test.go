package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// BenchmarkAuditShow runs the program on a 244 MB journal. The goals are 1 s for the last
// hour, and 100 MiB for an export.
func BenchmarkAuditShow(b *testing.B) {
	dir := b.TempDir()
	program := filepath.Join(b.TempDir(), "rhid")
	if out, err := exec.Command("go", "build", "-o", program, "rhid/cmd/rhid").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	lastHour := writeFlappingJournal(b, dir, 244e6).Add(-time.Hour).Format(time.RFC3339)
	for _, tt := range []struct{ name, args string }{
		{"hour", "--since " + lastHour},
		{"hour-service", "--service pos --since " + lastHour},
		{"export", "--since 2000-01-01 -o json"},
		{"export-service", "--since 2000-01-01 -o json --service pos"},
	} {
		b.Run(tt.name, func(b *testing.B) {
			var peakKiB float64 // an upper bound: a child inherits the peak of this process
			var cpu time.Duration
			for b.Loop() {
				cmd := exec.Command(program, append(strings.Fields("audit show "+tt.args), "--dir", dir)...)
				if err := cmd.Run(); err != nil {
					b.Fatal(err)
				}
				cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
				if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
					peakKiB = max(peakKiB, float64(usage.Maxrss))
				}
			}
			b.ReportMetric(peakKiB/1024, "peak-MiB")
			b.ReportMetric(cpu.Seconds()/float64(b.N), "cpu-s/op")
		})
	}
}

// writeFlappingJournal writes the worst case, in which all records concern one service.
func writeFlappingJournal(b *testing.B, dir string, size int64) (end time.Time) {
	end = time.Now().AddDate(-1, 0, 0)
	cycle := [][2]string{{"service", "announce"}, {"route", "announced"}, {"service", "withdraw"}, {"route", "withdrawn"}}
	for run := 0; directorySize(b, dir) < size; run++ {
		events := make([]control.Event, 5000)
		for i := range events {
			end = end.Add(10 * time.Second)
			events[i] = control.Event{
				Time: end, Kind: cycle[i%4][0], Subject: "pos", Service: "pos", What: cycle[i%4][1],
				Detail: "0 of 1 server up, 1 needed; 10.9.1.1:9100: HTTP status 503, wanted 200-299",
			}
			if events[i].What == "withdraw" {
				events[i].LastGood = end.Add(-4 * time.Second)
			}
		}
		appendToJournal(b, dir, fmt.Sprint("lb-", run%4), events...)
	}
	return end
}

func directorySize(b *testing.B, dir string) (size int64) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		b.Fatal(err)
	}
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}
