package importer

import (
	"regexp"
	"slices"
	"testing"
)

// What the original does about a failed check stays so. Where it says nothing, the new file leaves rhid's default alone.
func TestImportKeepsOnlyWhatTheOriginalStates(t *testing.T) {
	const (
		script    = "script /usr/local/bin/check\n"
		pidof     = "script \"pidof nginx\"\n"
		exabgp    = "--ip 10.255.0.10 --cmd 'pidof nginx' "
		anycast   = "[web]\nip_prefix = 10.255.0.10/32\ncheck_cmd = pidof nginx\n"
		withdraws = "all_down: withdraw"
		announces = "all_down: announce"
		waits     = "watch_exit: false"
	)
	trackedProcess := func(settings string) string {
		return vrrp("track_process { p }") + "vrrp_track_process p {\nprocess nginx\n" + settings + "\n}\n"
	}
	policyKey := regexp.MustCompile(`(all_down|watch_\w+|warning_is|standby_probes|confirm_removals|track_gateways): \w+`)
	for name, tt := range map[string]struct {
		format, file string
		want         []string
	}{
		"keepalived without a check":     {Keepalived, vrrp("interface eth0"), nil},
		"keepalived with a weight":       {Keepalived, tracked(script+"weight -20", ""), nil},
		"keepalived with a fault":        {Keepalived, tracked(script+"fall 3", ""), []string{withdraws}},
		"keepalived finds a process":     {Keepalived, tracked(pidof, ""), []string{withdraws}},
		"keepalived waits for a process": {Keepalived, tracked(pidof+"fall 3", ""), []string{waits, withdraws}},
		"keepalived tracks a process":    {Keepalived, trackedProcess(""), []string{withdraws}},
		"keepalived delays its exit":     {Keepalived, trackedProcess("terminate_delay 5"), []string{waits, withdraws}},
		"ExaBGP raises the metric":       {ExaBGP, healthcheck(exabgp), []string{announces}},
		"ExaBGP withdraws":               {ExaBGP, healthcheck(exabgp + "--withdraw-on-down --fall 2"), []string{waits, withdraws}},
		"anycast withdraws":              {Anycast, anycast + "check_disabled = no\n", []string{withdraws}},
		"anycast waits for a process":    {Anycast, anycast + "check_disabled = no\ncheck_fail = 3\n", []string{waits, withdraws}},
		"anycast without its check":      {Anycast, anycast + "on_disabled = advertise\ncheck_fail = 3\n", nil},
	} {
		t.Run(name, func(t *testing.T) {
			options := pair()
			if tt.format == ExaBGP {
				options = nodesOnly()
			}
			out, err := importTexts(t, tt.format, options, tt.file)
			if err != nil {
				t.Fatal(err)
			}
			load(t, todoKey.ReplaceAllString(out, ""), "lb-1")
			if got := policyKey.FindAllString(out, -1); !slices.Equal(got, tt.want) {
				t.Errorf("the file has %q, want %q:\n%s", got, tt.want, out)
			}
		})
	}
}
