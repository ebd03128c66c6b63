package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
)

const (
	ospfPairFlags = "--node lb-1=10.1.0.11,lb-2=10.1.0.12 --interface ens3 --router-interface irb.10 --vip 10.255.0.10 --port 8080 "
	ospfBankFlags = "--node bj:b1=10.1.0.11,b2=10.1.0.12 --node sh:s1=fd00:2::11 --interface ens3,s1=bond0 " +
		"--router-interface bj=irb.10,sh=irb.20 --area 7 --vip atm=10.255.0.10,fd00:255::10,pos=10.255.0.20 --port 8080 "
)

// initFiles runs rhid init, and returns its directory, its output and the contents of its files.
func initFiles(t *testing.T, flags string) (dir, output string, files map[string]string) {
	t.Helper()
	dir = t.TempDir()
	status, output := runInit(dir, flags)
	if status != 0 {
		t.Fatalf("%s: exit status %d\n%s", flags, status, output)
	}
	files = map[string]string{}
	for name := range fileModes(t, dir) {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(content)
	}
	return dir, output, files
}

func TestInitWritesOSPFForEveryRouter(t *testing.T) {
	for daemon, group := range map[string]string{routerconf.FRR: "frrvty", routerconf.BIRD: "bird"} {
		for _, vendor := range routerconf.Vendors() {
			dir, _, files := initFiles(t, ospfBankFlags+"--ospf "+daemon+" --for "+vendor)
			key := strings.TrimSpace(files["ospf.password"])
			for name, device := range map[string]string{
				"host-b1.conf": "ens3", "host-b2.conf": "ens3", "host-s1.conf": "bond0", "router-bj.conf": "irb.10", "router-sh.conf": "irb.20",
			} {
				if text := files[name]; len(key) != 16 || !strings.Contains(text, key) || !strings.Contains(text, device) {
					t.Errorf("%s, %s: %s lacks the key or %s:\n%s", daemon, vendor, name, device, text)
				}
				if mode := fileModes(t, dir)[name]; mode != 0o600 {
					t.Errorf("%s has the mode %v", name, mode)
				}
			}
			script := preparationScript(t, dir, "host-b1.conf")
			if err := exec.CommandContext(t.Context(), "sh", "-n", "-c", script).Run(); err != nil || !strings.Contains(script, "Groups="+group) {
				t.Errorf("%s: %v in\n%s", daemon, err, script)
			}
		}
	}
}

func TestInitGivesEachRankItsOwnCost(t *testing.T) {
	dir, _, files := initFiles(t, ospfBankFlags+"--ospf frr")
	cfg, err := config.LoadAlone(filepath.Join(dir, "rhid.yaml"), "b1")
	if err != nil || len(cfg.Written.Warnings) > 0 {
		t.Fatal(err, cfg)
	}
	k := cfg.Kernel
	got := fmt.Sprint(k.Readback.From, k.Tiers, k.OSPF.DeadInterval, k.OSPF.BFD.Detection(), cfg.Services[1].Via)
	if want := "[frr] [5 10 90 170 250] 4s 900ms [kernel]"; got != want {
		t.Errorf("got %s, want %s in\n%s", got, want, files["rhid.yaml"])
	}
	if !slices.Contains(config.SecretFiles(cfg), "/etc/rhid/ospf.password") {
		t.Error("the key is not among the secrets")
	}
	for i := range k.Tiers {
		if !strings.Contains(preparationScript(t, dir, "host-b1.conf"), "ip link add "+k.TierDevices[i]+" ") {
			t.Errorf("nothing creates %s", k.TierDevices[i])
		}
	}
	var again bytes.Buffer
	command := "config router " + dir + "/rhid.yaml --side host --node s1 --secrets"
	Run(Build{}, strings.Fields(command), &again, &again)
	if diff := cmp.Diff(files["host-s1.conf"], again.String()); diff != "" {
		t.Errorf("rhid config router prints another text:\n%s", diff)
	}
}

func TestFileOfInitKnowsTheLink(t *testing.T) {
	flags := strings.Replace(ospfBankFlags, "--area 7", "--area bj=10,sh=0.0.0.20 --area-type sh=nssa --interface b2=ens9", 1)
	for _, software := range []string{"--ospf frr", "--ospf frr --frr-version 8.10 --for bird", "--ospf bird --for huawei"} {
		dir, _, files := initFiles(t, flags+software)
		printText := func(flags string) string {
			var out bytes.Buffer
			Run(Build{}, strings.Fields("config router "+dir+"/rhid.yaml --secrets "+flags), &out, &out)
			return out.String()
		}
		for node, wants := range map[string][]string{"b1": {"area 10", "ens3"}, "b2": {"area 10", "ens9"}, "s1": {"area 0.0.0.20", "bond0"}} {
			text := printText("--side host --node " + node)
			if diff := cmp.Diff(files["host-"+node+".conf"], text); diff != "" {
				t.Errorf("%s, %s: %s", software, node, diff)
			}
			isNSSA := strings.Contains(text, "0.0.0.20 nssa") || strings.Contains(text, "{ nssa;")
			if !strings.Contains(text, wants[0]) || !strings.Contains(text, wants[1]) || isNSSA != (node == "s1") {
				t.Errorf("%s, %s: want %q in\n%s", software, node, wants, text)
			}
		}
		for name, text := range files {
			if strings.Count(text, "route-map RHID-OSPF permit 10\n") > 1 {
				t.Errorf("%s: %s has lines for an upgrade:\n%s", software, name, text)
			}
		}
		if all := printText(""); strings.Count(all, "On host") != 3 || strings.Count(all, "The router (") != 2 {
			t.Errorf("%s: want three hosts and two routers in\n%s", software, all)
		}
		text := printText("--for frr --side host --node s1 --area 0 --area-type normal --interface eth0 --no-ospf6-key=false")
		for _, want := range []string{"\ninterface eth0\n", " ip ospf area 0\n", "hmac-sha-256"} {
			if !strings.Contains(text, want) {
				t.Errorf("%s: the flags do not win, for there is no %q in\n%s", software, want, text)
			}
		}
	}
}

func TestInitSignsOSPFv3OnlyIfBothEndsAgree(t *testing.T) {
	for flags, wantSigned := range map[string]bool{
		"--ospf frr":                                 true,
		"--ospf frr --frr-version 7.5":               false,
		"--ospf frr --for huawei":                    false,
		"--ospf frr --for huawei --frr-version 9.1":  true,
		"--ospf frr --for arista --frr-version 10.3": false,
		"--ospf bird":                                false,
		"--ospf bird --for bird":                     true,
		"--ospf bird --for h3c":                      true,
	} {
		_, output, files := initFiles(t, ospfBankFlags+flags)
		got := []bool{
			strings.Contains(files["host-b1.conf"], "256;") || strings.Contains(files["host-b1.conf"], "sha-256"),
			strings.Contains(files["router-bj.conf"], "sha256") || strings.Contains(files["router-bj.conf"], "sha-256"),
			!strings.Contains(output, "only OSPFv2 has the key"),
			!strings.Contains(files["rhid.yaml"], "ospf6_key: false"),
		}
		if slices.Contains(got, !wantSigned) {
			t.Errorf("%s: signed according to host, router, output and file: %v, want %t", flags, got, wantSigned)
		}
	}
}

func TestInitRefusesWrongOSPFAnswers(t *testing.T) {
	for flags, want := range map[string]string{
		"--ospf frr":                                       "--interface: is required",
		ospfPairFlags:                                      "--interface: is for OSPF; add --ospf",
		ospfPairFlags + "--ospf quagga":                    "choose frr or bird",
		ospfPairFlags + "--ospf frr --asn 65010":           "--asn: is for BGP",
		ospfPairFlags + "--ospf frr --area backbone":       "is not an OSPF area",
		ospfPairFlags + "--ospf frr --area-type nssa":      "area 0, which cannot be an NSSA",
		ospfPairFlags + "--ospf frr --area-type stub":      "choose normal or nssa",
		ospfPairFlags + "--ospf frr --area xian=1":         `there is no site "xian"`,
		ospfPairFlags + "--ospf frr --frr-version 7.2":     "7.5 or later",
		ospfPairFlags + "--ospf frr --interface lb-1=a;b":  "is not the name of one interface",
		ospfPairFlags + "--ospf frr --interface lb-9=eth0": `there is no node "lb-9"`,
	} {
		dir := t.TempDir()
		if status, out := runInit(dir, flags); status != exitUsage || !strings.Contains(out, want) || len(fileModes(t, dir)) > 0 {
			t.Errorf("%s: exit status %d, files %v, and no %q in\n%s", flags, status, fileModes(t, dir), want, out)
		}
	}
}

func TestInitAsksAboutOSPF(t *testing.T) {
	var out bytes.Buffer
	dir := t.TempDir()
	cmd := newInitCmd()
	cmd.SetIn(terminalWith(t, "lb-1=10.1.0.11,lb-2=10.1.0.12\nyes\nbird\n10.255.0.10\n8080\nens3\nirb.10\n\n\n\n\n\n\x04"))
	cmd.SetOut(&screen{w: &out})
	cmd.SetArgs([]string{"--dir", dir})
	if err := cmd.Execute(); err != nil || strings.Contains(out.String(), "AS number") {
		t.Fatalf("%v\n%s", err, &out)
	}
	_, _, flagged := initFiles(t, ospfPairFlags+"--ospf bird")
	got, err := os.ReadFile(filepath.Join(dir, "rhid.yaml"))
	if diff := cmp.Diff(flagged["rhid.yaml"], string(got)); err != nil || diff != "" {
		t.Error(err, diff)
	}
}
