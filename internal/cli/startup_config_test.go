package cli

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/daemon"
)

// startupChildEnv makes TestStartupChild start rhid with the files in that directory.
const startupChildEnv = "RHID_TEST_STARTUP_DIR"

// TestStartupChild is the daemon's process in the tests below. With a file "crash", a goroutine panics in the start.
func TestStartupChild(*testing.T) {
	dir := os.Getenv(startupChildEnv)
	if dir == "" {
		return
	}
	if fileExists(filepath.Join(dir, "crash")) && loadStartupConfig(startupOptions(dir), os.Stderr) == nil {
		go panic("a bug")
		select {}
	}
	args := []string{"run", "-c", filepath.Join(dir, "rhid.yaml"), "--last-good", "--last-good-dir", dir}
	os.Exit(run(append(args, flag.Args()...), os.Stdout, os.Stderr))
}

func startupOptions(dir string) *daemon.Options {
	return &daemon.Options{File: filepath.Join(dir, "rhid.yaml"), LastGoodDir: dir}
}

func startupChild(t *testing.T, dir string) *exec.Cmd {
	t.Helper()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestStartupChild$")
	child.Env = append(os.Environ(), startupChildEnv+"="+dir)
	return child
}

// startupText needs no root, because it binds no VIP.
func startupText(dir, controlKeys, routerKeys string) string {
	return fmt.Sprintf(`
control: {socket: %[1]s/s%[2]s}
cluster: {state_dir: %[1]s}
bgp: {asn: 65010, port: -1}
vip: {bind: never}
nodes: [{name: lb, address: 127.102.0.2, routers: [{address: 127.102.0.1, asn: 65000, port: 1790%[3]s}]}]
services: [{name: a, vips: [10.255.0.10/32], check: {type: file, path: %[1]s/rhid.yaml}}]
`, dir, controlKeys, routerKeys)
}

// storeLastGood returns the digest of the copy.
func storeLastGood(t *testing.T, dir string) string {
	t.Helper()
	cfg, err := config.Parse("good", []byte(startupText(dir, "", "")), nil)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := json.Marshal(daemon.LastGood{Node: "lb", Text: config.Text(cfg), Digest: cfg.Written.Digest})
	if err != nil {
		t.Fatal(err)
	}
	writeNamesFile(t, dir, "last-good.json", string(saved))
	return cfg.Written.Digest
}

func TestFailedStartFallsBackToLastGood(t *testing.T) {
	dir := t.TempDir()
	good := storeLastGood(t, dir)
	writeNamesFile(t, dir, "rhid.yaml", startupText(dir, ", group: no-such-group", ""))
	for range 2 { // the first run must leave the copy as it was
		child := startupChild(t, dir)
		child.Stderr = t.Output()
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		alarms := awaitAlarms(t, filepath.Join(dir, "s"))
		if !strings.Contains(alarms, "started from the last good configuration") || !strings.Contains(alarms, "no-such-group") {
			t.Errorf("the alarms do not explain the start: %s", alarms)
		}
		if err := child.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := child.Wait(); err != nil {
			t.Fatal(err)
		}
		if saved, err := daemon.ReadLastGood(dir); err != nil || saved.Digest != good {
			t.Fatalf("the last good configuration is %s, %v; want %s", saved.Digest, err, good)
		}
	}
}

// The last release accepted such files, so a restart after an upgrade must not cost the node its services.
func TestLeakingSecretStartsFromLastGood(t *testing.T) {
	for want, keys := range map[string]string{"chmod 600": "tls: none, password_file: FILE", "no tls": "password: p"} {
		dir := t.TempDir()
		secret := writeNamesFile(t, dir, "password", "p\n")
		if err := os.Chmod(secret, 0o644); err != nil {
			t.Fatal(err)
		}
		text := startupText(dir, "", "") + `checks: {c: {type: ftp, address: "self:21", ` + strings.Replace(keys, "FILE", secret, 1) + "}}"
		cfg, err := config.LoadAlone(writeNamesFile(t, dir, "rhid.yaml", text), "lb")
		if err != nil {
			t.Fatal(err)
		}
		saved, err := json.Marshal(daemon.LastGood{Node: "lb", Text: config.Text(cfg), Digest: cfg.Written.Digest})
		if err != nil {
			t.Fatal(err)
		}
		writeNamesFile(t, dir, "last-good.json", string(saved))
		opts := startupOptions(dir)
		if err := loadStartupConfig(opts, t.Output()); err != nil || !strings.Contains(fmt.Sprint(opts.FileError), want) {
			t.Fatalf("%s: the start ends with %v, and its alarm is %v", keys, err, opts.FileError)
		}
		if _, err := opts.Config.Checks["c"].Options.Prober(checks.Target{Host: "127.0.0.1", Port: 21}); err != nil {
			t.Errorf("%s: the check cannot run: %v", keys, err)
		}
	}
}

func awaitAlarms(t *testing.T, socket string) string {
	t.Helper()
	for deadline := time.After(time.Minute); ; {
		status, err := controlhttp.NewClient(socket).Status(t.Context())
		if err == nil {
			return fmt.Sprint(status.Alarms)
		}
		select {
		case <-deadline:
			t.Fatalf("no daemon answers: %v", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestCrashedStartFallsBackToLastGood(t *testing.T) {
	dir := t.TempDir()
	good := storeLastGood(t, dir)
	writeNamesFile(t, dir, "rhid.yaml", startupText(dir, "", ", name: new"))
	writeNamesFile(t, dir, "crash", "")
	if out, err := startupChild(t, dir).CombinedOutput(); err == nil || !strings.Contains(string(out), "panic: a bug") {
		t.Fatalf("the first start did not crash: %v\n%s", err, out)
	}
	for range 2 {
		opts := startupOptions(dir)
		if err := loadStartupConfig(opts, io.Discard); err != nil || opts.Config.Written.Digest != good || opts.FileError == nil {
			t.Fatalf("the next start does not use the last good configuration: %v, %v", err, opts.FileError)
		}
	}
	writeNamesFile(t, dir, "rhid.yaml", startupText(dir, "", ", name: corrected"))
	for range 2 { // an attempt that ends without a crash does not count
		opts := startupOptions(dir)
		if err := loadStartupConfig(opts, io.Discard); err != nil || opts.FileError != nil {
			t.Fatalf("a corrected file is not used: %v, %v", err, opts.FileError)
		}
	}
}
