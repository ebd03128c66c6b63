package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// release is the version of this source tree. The Makefile reads this line.
const release = "0.4.0"

// Set by the linker; see the Makefile.
//
//nolint:gochecknoglobals // the linker can set nothing else
var (
	version      = release
	commit, date string
)

// buildInfo identifies the binary.
type buildInfo struct {
	Commit  string `json:"commit"`
	Date    string `json:"date"` // of the commit
	Go      string `json:"go"`
	Version string `json:"version"`
}

// readBuildInfo prefers the linker's values to those that a plain "go install" records.
func readBuildInfo() buildInfo {
	settings := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
	}
	return buildInfo{
		Commit:  cmp.Or(commit, fmt.Sprintf("%.12s", settings["vcs.revision"]), "unknown"),
		Date:    cmp.Or(date, settings["vcs.time"], "unknown"),
		Go:      runtime.Version(),
		Version: version,
	}
}

func (b buildInfo) String() string {
	return fmt.Sprintf("rhid %s (commit %s, built %s, %s)", b.Version, b.Commit, b.Date, b.Go)
}

func newVersionCmd() *cobra.Command {
	return prints(&cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			info := readBuildInfo()
			return show(cmd, info, false, func(p page) { fmt.Fprintln(p, info) })
		},
	})
}
