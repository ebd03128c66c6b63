// Package sysctl reads the kernel's settings.
package sysctl

import (
	"os"
	"strings"
)

// Read returns the setting at a path below /proc/sys, or "" if it cannot be read.
func Read(path string) string {
	value, _ := os.ReadFile("/proc/sys/" + path) //nolint:errcheck // an interface or a module may be missing
	return strings.TrimSpace(string(value))
}
