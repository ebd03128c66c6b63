package haproxy

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHAProxyWatchesServers(t *testing.T) {
	const (
		head         = "# pxname,svname,status,act,weight,stot,hrsp_2xx,hrsp_5xx,econ,eresp,check_status\n"
		up           = "atm,a,UP,1,1,,,,,,L4OK\n"
		down         = "atm,a,DOWN,1,1,,,,,,L4CON\n"
		unchecked    = "atm,a,UP 1/10,1,1,,,,,,INI\n"
		failing      = "atm,a,UP 3/4,1,1,,,,,,* L4TOUT\n"
		silent       = "atm,a,DOWN,1,1,,,,,,L4TOUT\n"
		silentBackup = "atm,b,DOWN,0,1,,,,,,* L4TOUT\n"
		backup       = "atm,b,UP,0,1,,,,,,L4OK\n"
		sumUp        = "atm,BACKEND,UP,1,1,,,,,,\n"
		sumDown      = "atm,BACKEND,DOWN,0,0,,,,,,\n"
	)
	type outcome struct{ OK, Confirmed, OnBackups, Inconclusive, ServersFailing, AllServersSilent bool }
	watches := options{WatchServers: true}
	for name, tt := range map[string]struct {
		options options
		stats   string
		want    outcome
	}{
		"an active server":          {watches, up + backup + sumUp, outcome{OK: true, Confirmed: true}},
		"only a backup":             {watches, down + backup + sumUp, outcome{OK: true, Confirmed: true, OnBackups: true}},
		"the last server fails":     {watches, failing + sumUp, outcome{OK: true, Confirmed: true, ServersFailing: true}},
		"a backup would remain":     {watches, failing + backup + sumUp, outcome{OK: true, Confirmed: true}},
		"failing without the key":   {options{}, failing + sumUp, outcome{OK: true}},
		"silent with its backup":    {watches, silent + silentBackup + sumDown, outcome{Confirmed: true, AllServersSilent: true}},
		"silent without a backup":   {watches, silent + sumDown, outcome{Confirmed: true}},
		"only the backup is silent": {watches, down + silentBackup + sumDown, outcome{Confirmed: true}},
		"no server is up":           {watches, down + sumDown, outcome{Confirmed: true}},
		"no server at all":          {watches, sumUp, outcome{Confirmed: true}},
		"just after a reload":       {watches, unchecked + backup + sumUp, outcome{OK: true, Confirmed: true, Inconclusive: true}},
		"a disabled frontend":       {watches, "atm,FRONTEND,STOP,,,,,,,,\n" + down + sumDown, outcome{}},
		"backups and min_servers":   {options{WatchServers: true, MinServers: 1}, down + backup + sumUp, outcome{Confirmed: true}},
		"backups without the key":   {options{}, down + backup + sumUp, outcome{OK: true}},
		"no server without the key": {options{}, down + sumDown, outcome{}},
	} {
		b, err := readBackendStats(strings.NewReader(head+tt.stats), "atm", "atm")
		if err != nil {
			t.Fatal(err)
		}
		p := prober{statsReader: &statsReader{}, options: &tt.options}
		res := p.judge(t.Context(), b, &b.sum)
		got := outcome{res.OK, res.Confirmed, res.OnBackups, res.Inconclusive, res.ServersFailing, res.AllServersSilent}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s\n%s", name, res.Detail, diff)
		}
	}
}
