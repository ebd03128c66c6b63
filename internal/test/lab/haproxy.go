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
	if err := writeHAProxyLauncher(program, filepath.Join(dir, "loader"), root); err != nil {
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

// replaceHAProxy must run in the node's overlay, so that the host keeps its program.
func replaceHAProxy() error {
	if root := os.Getenv(haproxyRootVariable); root != "" {
		return writeHAProxyLauncher("/usr/sbin/haproxy", "/usr/libexec/lab-loader", root)
	}
	return nil
}

// writeHAProxyLauncher writes a script that runs a root's HAProxy with that root's dynamic loader and libraries.
// HAProxy gets the script as its argv[0], because the master executes that again at a reload. The loader is run through
// a link in linkDir, because the kernel names the process after the file that was executed.
func writeHAProxyLauncher(script, linkDir, root string) error {
	loaders, err := filepath.Glob(filepath.Join(root, "usr/lib/*-linux-gnu/ld-linux-*.so.*"))
	if err != nil || len(loaders) == 0 || !filepath.IsAbs(root) {
		return fmt.Errorf("%s=%s is not the absolute path of a directory of scripts/fetch-routers.sh", haproxyRootVariable, root)
	}
	link := filepath.Join(linkDir, "haproxy")
	text := fmt.Sprintf("#!/bin/bash\nexec %q --argv0 %q --library-path %q %q \"$@\"\n",
		link, script, filepath.Dir(loaders[0]), filepath.Join(root, "usr/sbin/haproxy"))
	return errors.Join(os.MkdirAll(linkDir, 0o755), os.Symlink(loaders[0], link), os.WriteFile(script, []byte(text), 0o755))
}
