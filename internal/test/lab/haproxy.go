package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// haproxyRootVariable names a directory into which scripts/fetch-routers.sh has unpacked the HAProxy of Debian 12 or later.
// If it is set, every node has that HAProxy in place of the installed one.
const haproxyRootVariable = "RHID_HAPROXY_ROOT"

// HAProxy returns the program to start as haproxy outside a node: that of RHID_HAPROXY_ROOT, or else the installed one.
func HAProxy(tb testing.TB) string {
	tb.Helper()
	root := os.Getenv(haproxyRootVariable)
	if root == "" {
		return "haproxy"
	}
	dir := tb.TempDir()
	program := filepath.Join(dir, "haproxy")
	if err := writeHAProxyLauncher("/", program, filepath.Join(dir, "loader"), root); err != nil {
		tb.Fatal(err)
	}
	return program
}

// haproxyBinds makes the directory of RHID_HAPROXY_ROOT visible in a node, even if it is below /tmp or on another file system.
func haproxyBinds() []bind {
	if root := os.Getenv(haproxyRootVariable); root != "" {
		return []bind{{source: root, target: root, readOnly: true}}
	}
	return nil
}

// ReplaceHAProxy installs the HAProxy of RHID_HAPROXY_ROOT, if that is set, in the file system whose root is at top.
// That must be an overlay, so that this machine keeps its program.
func ReplaceHAProxy(top string) error {
	if root := os.Getenv(haproxyRootVariable); root != "" {
		return writeHAProxyLauncher(top, "/usr/sbin/haproxy", "/usr/libexec/lab-loader", root)
	}
	return nil
}

// writeHAProxyLauncher writes a script that runs a root's HAProxy with that root's dynamic loader and libraries.
// HAProxy gets the script as its argv[0], because the master executes that again at a reload. The loader is run through
// a link in linkDir, because the kernel names the process after the file that was executed. Both paths are below top.
func writeHAProxyLauncher(top, script, linkDir, root string) error {
	loaders, err := filepath.Glob(filepath.Join(root, "usr/lib/*-linux-gnu/ld-linux-*.so.*"))
	if err != nil || len(loaders) == 0 || !filepath.IsAbs(root) {
		return fmt.Errorf("%s=%s is not the absolute path of a directory of scripts/fetch-routers.sh", haproxyRootVariable, root)
	}
	link := filepath.Join(linkDir, "haproxy")
	text := fmt.Sprintf("#!/bin/bash\nexec %q --argv0 %q --library-path %q %q \"$@\"\n",
		link, script, filepath.Dir(loaders[0]), filepath.Join(root, "usr/sbin/haproxy"))
	return errors.Join(
		os.MkdirAll(filepath.Join(top, linkDir), 0o755),
		os.Symlink(loaders[0], filepath.Join(top, link)),
		os.WriteFile(filepath.Join(top, script), []byte(text), 0o755))
}
