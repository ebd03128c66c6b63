package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
)

const initFlags = "--node lb-1=10.1.0.11 --node lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 " +
	"--vip 10.255.0.10 --port 8080"

func runInit(dir, flags string) (status int, output string) {
	var out bytes.Buffer
	return Run(Build{}, append([]string{"init", "--dir", dir}, strings.Fields(flags)...), &out, &out), out.String()
}

func fileModes(t *testing.T, dir string) map[string]os.FileMode {
	t.Helper()
	modes := map[string]os.FileMode{}
	entries, _ := os.ReadDir(dir) // a missing directory has no files
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			t.Fatal(err)
		}
		modes[entry.Name()] = info.Mode() & 0o600
		if entry.Name() != "rhid.yaml" {
			modes[entry.Name()] = info.Mode()
		}
	}
	return modes
}

func TestInitWritesFilesThatFitTogether(t *testing.T) {
	for _, vendor := range routerconf.Vendors() {
		dir := filepath.Join(t.TempDir(), "new")
		flags := initFlags + " --for " + vendor + " --node 007=10.1.0.13 --service no --router fd00::1 --vip fd00:255::10/128 --port 443"
		if status, out := runInit(dir, flags); status != 0 || !strings.Contains(out, "rhid rollout "+dir+"/rhid.yaml") {
			t.Fatalf("%s: exit status %d\n%s", vendor, status, out)
		}
		want := map[string]os.FileMode{
			"rhid.yaml": 0o600, "gossip.keys": 0o600, "bgp.password": 0o600, "router-10.1.0.1.conf": 0o600, "router-fd00--1.conf": 0o600,
		}
		if diff := cmp.Diff(want, fileModes(t, dir)); diff != "" {
			t.Error(diff)
		}
		cfg, err := config.LoadAlone(filepath.Join(dir, "rhid.yaml"), "lb-1")
		if err != nil {
			t.Fatal(err)
		}
		if s := cfg.Services[0]; s.Name != "no" || len(s.Ports) != 2 || s.Order[2] != "007" || cfg.Sites[0].Routers[1].BFD == nil {
			t.Errorf("the configuration is\n%s", config.Text(cfg))
		}
		if _, err := cluster.LoadKeys(filepath.Join(dir, "gossip.keys")); err != nil || len(cfg.Written.Warnings) > 0 {
			t.Error(err, cfg.Written.Warnings)
		}
		password, _ := os.ReadFile(filepath.Join(dir, "bgp.password"))
		router, _ := os.ReadFile(filepath.Join(dir, "router-10.1.0.1.conf"))
		if !bytes.Contains(router, bytes.TrimSpace(password)) {
			t.Errorf("%s: the router's text lacks the password:\n%s", vendor, router)
		}
	}
}

func TestInitWritesNothingOnAnError(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                       "--router-asn: is required",
		initFlags + " --node lb-3":               `--node: "lb-3" is not a host name and an address`,
		initFlags + " --node a;b=10.1.0.13":      `"a;b=10.1.0.13" is not a host name`,
		initFlags + " --node lb-1=10.1.0.13":     "is given twice",
		initFlags + " --router 10.1.0.2/24":      "without a prefix length",
		initFlags + " --asn 1":                   `"65010,1" is not one number`,
		initFlags + " --port 70000":              "from 1 to 65535",
		initFlags + " --port 8080":               "is given twice",
		initFlags + " --vip 10.1.0.11":           "a VIP needs one of its own",
		initFlags + " --vip fd00::10":            "no --router has an address of its family",
		initFlags + " --allow 10.254.0.0/24":     "no range contains the VIP 10.255.0.10",
		initFlags + " --allow 10.255.0.10/24":    "write 10.255.0.0/24",
		initFlags + " --allow 10.0.0.0/8":        "contains 10.1.0.1, the address of a node or a router",
		initFlags + " --allow ::/0":              "allows everything",
		initFlags + " --allow 10.255.0.1-20":     "is not a range",
		initFlags + " --for mikrotik":            "junos",
		initFlags + " --service a}":              "--service",
		initFlags + " --dir /dev/null/directory": "--dir",
	} {
		dir := t.TempDir()
		if status, out := runInit(dir, flags); status != exitUsage || !strings.Contains(out, want) || len(fileModes(t, dir)) > 0 {
			t.Errorf("%s: exit status %d, files %v, and no %q in\n%s", flags, status, fileModes(t, dir), want, out)
		}
	}
}

func TestInitProposesARangeAndProtectsRemovals(t *testing.T) {
	for flags, want := range map[string]string{
		"":                             "[10.255.0.0/24]",
		"--vip 10.255.0.11,10.254.3.9": "[10.255.0.0/24 10.254.3.0/24]",
		"--vip 10.1.0.100":             "[10.255.0.0/24 10.1.0.100/32]",
		"--router fd00::1 --vip fd00:255::10,fd00::10": "[10.255.0.0/24 fd00:255::/64 fd00::10/128]",
		"--allow 10.255.0.0/28":                        "[10.255.0.0/28]",
		"--allow 10.255.0.10":                          "[10.255.0.10/32]",
	} {
		dir := t.TempDir()
		status, out := runInit(dir, initFlags+" "+flags)
		cfg, err := config.LoadAlone(filepath.Join(dir, "rhid.yaml"), "lb-1")
		if status != 0 || err != nil {
			t.Fatalf("%s: exit status %d, %v\n%s", flags, status, err, out)
		}
		if got := fmt.Sprint(cfg.Allow); got != want || !cfg.ConfirmRemovals {
			t.Errorf("%s: allow is %s, want %s; confirm_removals is %t", flags, got, want, cfg.ConfirmRemovals)
		}
	}
}

func TestInitNeverOverwrites(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("elsewhere", filepath.Join(dir, "bgp.password")); err != nil {
		t.Fatal(err)
	}
	if status, out := runInit(dir, initFlags); status != exitUsage || !strings.Contains(out, "exists") || len(fileModes(t, dir)) != 1 {
		t.Errorf("exit status %d, files %v\n%s", status, fileModes(t, dir), out)
	}
}

// terminalWith returns a terminal at which the answers have been typed.
func terminalWith(t *testing.T, answers string) *os.File {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { keyboard.Close() })
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	fmt.Fprint(keyboard, answers)
	return terminal
}

func TestInitAsksAtATerminal(t *testing.T) {
	terminal := terminalWith(t, "lb-1=10.1.0.11, lb-2=10.1.0.12\nrouter\n10.1.0.1\nAS65000\n10.255.0.10\n8080\n10.254.0.0/24\n\n\n\n")
	var out bytes.Buffer
	asked := t.TempDir()
	flagged := t.TempDir()
	cmd := newInitCmd()
	cmd.SetIn(terminal)
	cmd.SetOut(&screen{w: &out})
	cmd.SetArgs([]string{"--dir", asked, "--asn", "65010"})
	if err := cmd.Execute(); err != nil || strings.Count(out.String(), "Their routers") != 2 {
		t.Fatalf("%v; a wrong answer must be asked again:\n%s", err, &out)
	}
	if strings.Count(out.String(), "[10.255.0.0/24]: ") != 2 {
		t.Errorf("a range without the VIP must be asked again, with the proposal:\n%s", &out)
	}
	runInit(flagged, initFlags)
	want, _ := os.ReadFile(filepath.Join(flagged, "rhid.yaml"))
	if got, _ := os.ReadFile(filepath.Join(asked, "rhid.yaml")); len(got) == 0 || !bytes.Equal(got, want) {
		t.Error(cmp.Diff(string(want), string(got)))
	}
}
