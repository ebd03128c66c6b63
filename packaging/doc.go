// Package packaging has no Go code. Its tests check the .deb and the .rpm, the units, the scripts and the monitoring files.
package packaging
