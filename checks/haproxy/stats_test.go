package haproxy

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const shortHeader = "# pxname,svname,status,act,weight,stot,hrsp_2xx,hrsp_5xx,econ,eresp\n"

// HAProxy itself refuses such names, but a check of the statistics page reads whatever its target sends.
func TestHAProxyServerNamesStayText(t *testing.T) {
	text := shortHeader
	for _, name := range []string{"\xb1\xb1", "\xbe\xa9", "北京", "a\x1b[2J", "\"b\nc\""} {
		text += "atm," + name + ",UP,1,1,,,,,\n"
	}
	b, err := readBackendStats(strings.NewReader(text), "atm", "")
	if err != nil {
		t.Fatal(err)
	}
	var roster serverRoster
	var got []string
	for _, server := range roster.update([]portBackend{{backendStats: b, name: "atm"}}, "", time.Unix(1000, 0)).List {
		got = append(got, server.Name)
	}
	if diff := cmp.Diff([]string{`\xb1\xb1`, `\xbe\xa9`, "北京", `a\x1b[2J`, `b\x0ac`}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestHAProxyLimitFailsOnlyWhatItCutsOff(t *testing.T) {
	filler := "other," + strings.Repeat("s", 1000) + ",UP,1,1,,,,,\n"
	text := shortHeader + "early,BACKEND,UP,1,1,,,,,\n" + strings.Repeat(filler, statsLimit/1000) +
		"late,FRONTEND,OPEN,,,,,,,\nlate,BACKEND,UP,1,1,,,,,\n"
	for _, tt := range []struct {
		backend, frontend string
		want              error
	}{
		{"early", "early", nil},
		{"early", "late", ErrStatsLimit},
		{"late", "late", ErrStatsLimit},
	} {
		if _, err := readBackendStats(strings.NewReader(text), tt.backend, tt.frontend); !errors.Is(err, tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
