package haproxy

import (
	"runtime"
	"strings"
	"testing"
)

// Without the limit, a page of 1.2 million columns takes 212 MiB and three seconds.
func TestHAProxyPageWithTooManyColumnsIsRefused(t *testing.T) {
	for name, page := range map[string]string{
		"plain":  "# pxname,svname" + strings.Repeat(",a", 400_000),
		"quoted": "# pxname,svname" + strings.Repeat(",\"\n\"", 200_000),
		"later":  "# pxname,svname,status,act,weight,stot,hrsp_2xx,hrsp_5xx,econ,eresp\n" + strings.Repeat(",", 400_000),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := readBackendStats(strings.NewReader(page), "atm", "atm")
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), "more than 1000 columns") {
			t.Errorf("%s: %v", name, err)
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 1<<20 {
			t.Errorf("%s: took %d bytes of memory", name, took)
		}
	}
}
