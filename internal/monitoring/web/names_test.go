package web

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/failover/status"
	"rhid/services"
)

// metricsIn returns the names of rhid's metrics in a text.
func metricsIn(text string) []string {
	var names []string
	for _, name := range regexp.MustCompile(`\brhid_[a-z_]+\b`).FindAllString(text, -1) {
		for _, part := range []string{"_bucket", "_sum", "_count"} {
			name = strings.TrimSuffix(name, part)
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Dashboards and alert rules use only metrics that exist: a wrong name would stay empty and look healthy. The manual
// lists every metric.
func TestQueriesNameMetricsThatExist(t *testing.T) {
	snap := withLatency(busy(t, 2))
	snap.Model.Groups = []config.ServiceGroup{{Name: "payments", Colocate: "site"}}
	snap.Services[0].Plan.Placement = &services.Placement{Group: "payments", Site: "bj"}
	snap.Services[0].Redundancy.Faults = []status.Fault{{Node: "lb-2", CannotServe: true}}
	snap.Services[0].Plan.Candidates = []services.Candidate{{Node: "lb-1"}}
	snap.Model.Config.Cluster.StandbyProbes = true
	snap.Services[0].InDrill = true
	snap.Services[0].Downtime.SeriesBegan = snap.Now
	snap.Alarms = append(snap.Alarms,
		control.Alarm{Code: control.AlarmNoStandby, Drill: true}, control.Alarm{Code: control.AlarmAllDown, Service: "s0"})
	snap.PeerAlarms = []control.Alarm{{Code: control.AlarmNeighbourDown, Node: "lb-2"}}
	snap.Services[0].Model.TunnelPeers = []string{"peer"}
	snap.Services[0].Model.Members = append(snap.Services[0].Model.Members, "proxy")
	snap.Servers = map[string]*checks.ProxyServers{"proxy": {List: []checks.ProxyServer{{Backend: "atm", Name: "one"}}}}
	_, text := scrape(t, staticSource{snap: snap})
	snap.Shadow = &control.Shadow{Services: []control.ShadowService{{Name: "atm"}}}
	_, ofShadow := scrape(t, staticSource{snap: snap})
	exist := metricsIn(text + ofShadow)
	files, err := filepath.Glob("../../../packaging/monitoring/*")
	if err != nil || len(files) < 4 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range metricsIn(string(b)) {
			if !slices.Contains(exist, name) {
				t.Errorf("%s: there is no %s", file, name)
			}
		}
	}
	manual, err := os.ReadFile("../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(exist, metricsIn(string(manual))); diff != "" {
		t.Errorf("docs/reference/metrics.md (-exists +manual):\n%s", diff)
	}
}

// Responses conform to the schemas of the OpenAPI document.
func TestResponsesMatchOpenAPI(t *testing.T) {
	src := staticSource{snap: busy(t, 2)}
	text := get(t, open(src), "GET /static/openapi.json", nil).Body.Bytes()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	if err := c.AddResource("openapi.json", doc); err != nil {
		t.Fatal(err)
	}
	for path, name := range map[string]string{"/api/v1/status": "Status", "/api/v1/services/s0": "Explanation",
		"/api/v1/services/none": "Problem"} {
		schema, err := c.Compile("openapi.json#/components/schemas/" + name)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := jsonschema.UnmarshalJSON(get(t, open(src), "GET "+path, nil).Body)
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(answer); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}
