package importer

import (
	"strings"
	"testing"
)

func TestChecksThatCannotMoveAServiceGetATodo(t *testing.T) {
	const scripts = "vrrp_script own {\nscript /opt/none/check\n}\nvrrp_script other {\nscript /opt/none/other\n}\n" +
		"vrrp_script proxy {\nscript \"killall -0 nginx\"\n}\n"
	for _, tt := range []struct{ name, settings, want string }{
		{"nothing is tracked", "", "none tests the application"},
		{"only the instance's interface", "interface eth0", "none tests the application"},
		{"a tracked interface", "track_interface { eth1 }", ""},
		{"no weight", "track_script { own }", ""},
		{"weight 2", "track_script { own weight 2 }", "the weight is too small"},
		{"weight 2 on a built-in check", "track_script { proxy weight 2 }", "the weight is too small"},
		{"weight 2 beside an interface", "track_script { own weight 2 }\ntrack_interface { eth1 }", "the weight is too small"},
		{"a tie", "track_script { own weight -10 }", "the weight is too small"},
		{"just enough", "track_script { own weight -11 }", ""},
		{"just enough, as a bonus", "track_script { own weight 11 }", ""},
		{"weights that add up", "track_script {\nown weight -6\nother weight -6\n}", ""},
		{"nopreempt", "nopreempt\ntrack_script { own weight -50 }", "nopreempt keeps it"},
		{"a script beside a check that works", "track_script {\nown weight 2\nproxy\n}", "if the script stops keepalived"},
		{"a script beside a weight that works", "track_script {\nown weight 2\nproxy weight 20\n}", "if the script stops keepalived"},
		{"a built-in check beside one that works", "track_script {\nown\nproxy weight 2\n}", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, err := importTexts(t, Keepalived, pair(), scripts+vrrp("priority 100\n"+tt.settings), scripts+vrrp("priority 90\n"+tt.settings))
			if err != nil {
				t.Fatal(err)
			}
			if got := todoKey.FindString(out); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestExaBGPWithoutACommandGetsATodo(t *testing.T) {
	out, err := importTexts(t, ExaBGP, nodesOnly(), healthcheck("--ip 10.255.0.10"))
	if err != nil || !untestedApplication.MatchString(out) {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestScriptThatStopsKeepalivedGetsATodo(t *testing.T) {
	for text, want := range map[string]bool{
		"pidof nginx || killall keepalived":        true,
		"  systemctl stop keepalived.service":      true,
		"/etc/init.d/keepalived stop":              true,
		"service keepalived stop":                  true,
		"kill -9 $(cat /run/keepalived.pid)":       true,
		"pgrep keepalived | xargs kill":            true,
		"# killall keepalived":                     false,
		"killall -0 nginx || logger keepalived":    false,
		"kill -0 $(cat /etc/keepalived/nginx.pid)": false,
		"/etc/keepalived/proxy.sh stop; exit 1":    false,
	} {
		for _, command := range []string{"/etc/keepalived/check.sh", "/bin/sh /etc/keepalived/check.sh"} {
			t.Chdir(t.TempDir())
			writeFile(t, "check.sh", "#!/bin/sh\n"+text+"\n")
			writeFile(t, "a.conf", tracked(`script "`+command+`"`, ""))
			out, err := Import(Keepalived, []string{"a.conf"}, pair())
			if err != nil || strings.Contains(todoKey.FindString(string(out.Config)), "by stopping keepalived") != want {
				t.Errorf("%s with %q: want a TODO: %t; got %v\n%s", command, text, want, err, out.Config)
			}
		}
	}
}
