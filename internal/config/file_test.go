package config

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/config/strict"
)

// A pipe in place of the configuration must not block the event loop until the watchdog kills the daemon.
func TestNonRegularFileDoesNotBlock(t *testing.T) {
	dir := t.TempDir()
	fifo := filepath.Join(dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	huge := filepath.Join(dir, "huge")
	if err := os.WriteFile(huge, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(huge, 1<<40); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		fifo: "not a file: a pipe", "/dev/zero": "not a file: a device", dir: "not a file: a directory", huge: "more than the limit",
	} {
		done := make(chan error, 1)
		go func() {
			_, err := Load(path, "")
			done <- err
		}()
		select {
		case err := <-done:
			if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
				t.Errorf("%s: %v", path, err)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("%s blocks", path)
		}
	}
}

// Without the limits, 400,000 keys take more than a minute to parse.
func TestConfigurationTooLargeIsRefusedQuickly(t *testing.T) {
	many := strings.Repeat
	const parts = "a list or mapping has more than 20000 parts"
	for name, tt := range map[string]struct{ text, want string }{
		"keys of one mapping": {many("k: 1\n", 500_000), "more than 400000 lines and commas"},
		"further in":          {"checks:\n  a: {type: tcp}\n" + many("  k: {type: tcp}\n", 11_000), parts},
		"services":            {"services:\n" + many("- {}\n", 21_000), parts},
		"brackets":            {"a: [" + many("1,", 21_000) + "1]\n", parts},
		"templates": {"templates: {t: {order: [" + many("x,", 15_000) + "]}}\nservices:\n" + many("- {template: t}\n", 100),
			"services: the templates expand beyond the limit"},
		"variables": {"nodes: [{name: a, vars: {v: " + many("x", 100_000) + "}}]\nweb: {viewer: {certificates: [" +
			many(`"${v}",`, 100) + "]}}\n", "the variables expand beyond the limit"},
	} {
		began := cpuTime(t)
		_, err := Parse("rhid.yaml", []byte(tt.text), nil)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %.200v", name, err)
		}
		if took := cpuTime(t) - began; took > 10*time.Second {
			t.Errorf("%s: refused after %v", name, took)
		}
	}
}

// cpuTime returns the CPU time of this process, which does not depend on the machine's load.
func cpuTime(t *testing.T) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// "rhid config diff FILE" sends every key of every service. That must fit the limits, with a tenth left
// for the other sections.
func TestTextOfMaxServicesFitsTheLimits(t *testing.T) {
	cfg, err := LoadAlone(referenceFile, "")
	if err != nil {
		t.Fatal(err)
	}
	_, services, _ := strings.Cut(Text(cfg), "\nservices:\n")
	services, _, _ = strings.Cut(services, "\ndns:\n")
	size := len(services)
	values := strings.Count(services, "\n") + strings.Count(services, ",")
	if times := MaxServices / len(cfg.Services); size*times > strict.MaxBytes*9/10 || values*times > strict.MaxValues*9/10 {
		t.Errorf("%d services have %d bytes, and %d lines and commas", MaxServices, size*times, values*times)
	}
}

// A secret file that other users can access is rejected.
func TestSecretsThatOthersMayReadAreRefused(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "secret")
	if err := os.WriteFile(file, []byte("sixteen-bytes-secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	router := "{address: 10.1.0.1, asn: 65000"
	texts := map[string]string{
		"password": strings.Replace(right, router, router+", password_file: "+file, 1),
		"bfd key":  strings.Replace(right, router, router+", bfd: {auth: keyed-sha1, key_file: "+file+"}", 1),
		"token":    right + "\ncontrol: {report: {listen: \"127.0.0.1:9151\", token_file: " + file + "}}\n",
		"gossip":   right + "\ncluster: {key_file: " + file + "}\n",
	}
	if strings.Contains(right, "insecure: true") {
		texts["gossip"] = strings.Replace(right, "insecure: true", "key_file: "+file, 1)
	}
	for mode, ok := range map[os.FileMode]bool{0o600: true, 0o400: true, 0o640: false, 0o604: false, 0o644: false, 0o620: false} {
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		for name, text := range texts {
			if !strings.Contains(text, file) {
				t.Fatalf("%s: the file is not in the configuration", name)
			}
			_, err := Parse("rhid.yaml", []byte(text), ReadFile)
			switch {
			case ok != (err == nil):
				t.Errorf("%s with mode %#o: %v", name, mode, err)
			case !ok && !strings.Contains(err.Error(), "chmod 600 "+file):
				t.Errorf("%s with mode %#o does not say what is right: %v", name, mode, err)
			}
		}
	}
}

// systemd grants a unit's user access by an ACL, which looks like a group permission.
func TestCredentialsOfSystemdArePrivate(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("CREDENTIALS_DIRECTORY", dir)
	file := filepath.Join(dir, "bgp")
	for mode, ok := range map[os.FileMode]bool{0o440: true, 0o444: false} {
		if err := os.WriteFile(file, []byte("x\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		if _, err := (&Router{PasswordCred: "bgp"}).Password(ReadFile); ok != (err == nil) {
			t.Errorf("mode %#o: %v", mode, err)
		}
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	outside := write(t, "bgp", "x\n")
	if err := os.Chmod(outside, 0o440); err != nil {
		t.Fatal(err)
	}
	if _, err := (&Router{PasswordFile: outside}).Password(ReadFile); err == nil {
		t.Error("what is no credential may be read by its group")
	}
}
