package haproxy

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/checks"
)

// statsHead lists the columns that the check uses, in a different order than HAProxy's.
const statsHead = "# pxname,svname,status,qcur,scur,stot,econ,eresp,wretr,weight,uweight,act,bck," +
	"hrsp_1xx,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx,hrsp_other,\n"

const statsText = statsHead + `app,FRONTEND,OPEN,,3,90,,,,,,,,0,0,0,0,0,0,
app,a,UP,0,1,40,0,0,0,10,10,1,0,0,30,0,4,6,0,
app,b,DOWN 1/2,0,0,12,4,4,2,30,30,1,0,0,0,0,0,0,0,
app,c,no check,0,0,0,0,0,0,5,5,0,1,0,0,0,0,0,0,
app,BACKEND,UP,2,1,50,4,4,2,10,40,1,1,0,30,0,4,14,0,
sql,d,MAINT,0,0,7,1,2,3,1,1,1,0,,,,,,,
sql,BACKEND,DOWN,0,0,4,1,2,3,0,0,0,0,,,,,,,
`

func TestReadHAProxyStats(t *testing.T) {
	app, err := readBackendStats(strings.NewReader(statsText), "app", "app")
	if err != nil {
		t.Fatal(err)
	}
	want := &backendStats{
		frontend: frontendStats{status: "OPEN", sessions: 3},
		sum: statsRow{
			name: "BACKEND", status: "UP", active: 1, weight: 10, uweight: 40, queued: 2, sessions: 1, http: true,
			counters: trafficCounters{50, 48, 14, 8},
		},
		servers: []statsRow{
			{name: "a", status: "UP", active: 1, weight: 10, uweight: 10, sessions: 1, http: true, counters: trafficCounters{40, 40, 6, 0}},
			{name: "b", status: "DOWN 1/2", active: 1, weight: 30, uweight: 30, http: true, counters: trafficCounters{10, 0, 0, 8}},
			{name: "c", status: "no check", weight: 5, uweight: 5, http: true},
		},
	}
	unexported := cmp.AllowUnexported(backendStats{}, serverTally{}, frontendStats{}, statsRow{}, trafficCounters{})
	if d := cmp.Diff(want, app, unexported, cmpopts.IgnoreTypes(connectionAttempts{})); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if up, all, weight := app.active(); up != 1 || all != 2 || weight != 25 {
		t.Errorf("%d of %d active servers with %d %% of the weight, want 1 of 2 with 25", up, all, weight)
	}
	sql, err := readBackendStats(strings.NewReader(statsText), "sql", "sql")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		row      *statsRow
		all, bad uint64
	}{{&app.sum, 48, 14}, {&app.servers[0], 40, 6}, {&app.servers[1], 8, 8}, {&sql.sum, 4, 3}, {&sql.servers[0], 4, 3}} {
		if all, bad := tt.row.outcomes(); all != tt.all || bad != tt.bad {
			t.Errorf("%s: %d of %d bad, want %d of %d", tt.row.name, bad, all, tt.bad, tt.all)
		}
	}
}

func TestUnpublishedHAProxyBackendFails(t *testing.T) {
	b, err := readBackendStats(strings.NewReader(strings.Replace(statsText, "BACKEND,UP", "BACKEND,UP (UNPUB)", 1)), "app", "app")
	if err != nil {
		t.Fatal(err)
	}
	wrong := (&prober{statsReader: &statsReader{}, options: &options{}}).missingServers(b, &b.sum)
	if diff := cmp.Diff([]string{"HAProxy says that the backend is UP (UNPUB)"}, wrong); diff != "" {
		t.Error(diff)
	}
}

func TestReadHAProxyStatsRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                            "nothing came",
		"<html>401</html>\n":          `not the statistics of HAProxy: <html>401</html>`,
		"# pxname,svname,status\n":    "lack the column act",
		statsHead + "none,a,UP,x\n":   "column qcur of none/a is \"x\", not a number",
		statsHead + "none,a,UP,1,-1":  `"-1", not a number`,
		statsHead + "none,a,\"UP,1,1": "reading the statistics",
	} {
		if _, err := readBackendStats(strings.NewReader(text), "none", "none"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzReadHAProxyStats(f *testing.F) {
	f.Add(statsText)
	f.Add("# pxname,svname,status,act,weight,stot,hrsp_2xx,hrsp_5xx,econ,eresp\napp,BACKEND,\"UP\"\n")
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		b, err := readBackendStats(strings.NewReader(text), "app", "app")
		if err != nil {
			return
		}
		for _, row := range append(b.servers, b.sum) {
			if !utf8.ValidString(row.name + row.status + row.checkStatus + row.tracked) {
				t.Errorf("%+v is not UTF-8", row)
			}
			if all, bad := row.outcomes(); bad > all {
				t.Errorf("%+v: %d of %d are bad", row, bad, all)
			}
		}
		if up, all, _ := b.active(); up > all || len(b.servers) > serversLimit {
			t.Errorf("%d of %d", up, all)
		}
	})
}

// Rates need two readings with enough samples between them, and start over when HAProxy restarts.
func TestHAProxyRates(t *testing.T) {
	probe := &prober{options: &options{Max5xx: 10, MaxErrors: 5, MinSamples: 20}}
	start := time.Now()
	steps := []struct {
		at    time.Duration
		c     trafficCounters
		wrong []string
	}{
		{0, trafficCounters{1000, 1000, 500, 100}, nil},
		{1 * time.Second, trafficCounters{1019, 1019, 502, 101}, nil},
		{2 * time.Second, trafficCounters{1020, 1020, 503, 101}, []string{"15 % of 20 answers were of class 5xx in 2s, max_5xx is 10 %"}},
		{3 * time.Second, trafficCounters{1100, 1100, 510, 106},
			[]string{"6 % of 100 sessions had a connection that failed or broke in 3s, max_errors is 5 %"}},
		{20 * time.Second, trafficCounters{1200, 1200, 510, 106}, nil},
		{21 * time.Second, trafficCounters{50, 50, 50, 50}, nil},
		{22 * time.Second, trafficCounters{100, 100, 100, 50}, []string{"100 % of 50 answers were of class 5xx in 1s, max_5xx is 10 %"}},
	}
	for _, s := range steps {
		_, wrong := probe.rates(s.c, start.Add(s.at))
		if d := cmp.Diff(s.wrong, wrong); d != "" {
			t.Errorf("after %s (-want +got):\n%s", s.at, d)
		}
	}
}

func TestPassiveProblems(t *testing.T) {
	tests := []struct {
		opts checks.Options
		want string
	}{
		{&options{Backend: "a", Frontend: "a;b"}, `frontend: "a;b" is not the name`},
		{&options{Backend: "a b"}, `backend: "a b" is not the name`},
		{&options{Backend: "a", Socket: "run/x"}, "socket: \"run/x\" must be an absolute path"},
		{&options{Backend: "a", Socket: "/x", User: "y"}, "user: applies to the statistics page"},
		{&options{Backend: "a", Path: "y"}, `path: "y" must begin with /`},
		{&options{Backend: "a", Password: "x"}, "user: is required with a password"},
		{&options{Backend: "a", User: "u", Password: "x", PasswordFile: "/x"},
			"password_file: cannot be combined"},
		{&options{Backend: "a", Server: "s", MinServers: 1}, "server: cannot be combined"},
	}
	for _, tt := range tests {
		ps := tt.opts.Problems()
		if len(ps) != 1 || !strings.HasPrefix(ps[0].Key+": "+ps[0].Msg, tt.want) {
			t.Errorf("%+v: %+v, want %q", tt.opts, ps, tt.want)
		}
	}
}

func TestHAProxyFrontendIsFull(t *testing.T) {
	for frontend, want := range map[frontendStats]string{
		{sessions: 7, maxconn: 8, hasMaxconn: true, rate: 500}: "",
		{hasMaxconn: true}:                          "0 connections, maxconn is 0",
		{sessions: 8, maxconn: 8, hasMaxconn: true}: "8 connections, maxconn is 8",
		{rate: 10, rateLimit: 20}:                   "",
		{rate: 19, rateLimit: 20}:                   "19 sessions a second, rate-limit sessions is 20",
	} {
		if got := frontend.whyFull(); got != want {
			t.Errorf("%+v: got %q, want %q", frontend, got, want)
		}
	}
}
