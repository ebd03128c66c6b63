package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// Build is what the linker has recorded about the binary. Commit and Date may be empty.
type Build struct{ Version, Commit, Date string }

// buildInfo identifies the binary.
type buildInfo struct {
	Commit  string `json:"commit"`
	Date    string `json:"date"` // of the commit
	Go      string `json:"go"`
	Version string `json:"version"`
}

// readBuildInfo prefers the linker's values to those that a plain "go install" records.
func readBuildInfo(build Build) buildInfo {
	settings := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
	}
	return buildInfo{
		Commit:  cmp.Or(build.Commit, fmt.Sprintf("%.12s", settings["vcs.revision"]), "unknown"),
		Date:    cmp.Or(build.Date, settings["vcs.time"], "unknown"),
		Go:      runtime.Version(),
		Version: build.Version,
	}
}

func (b buildInfo) String() string {
	return fmt.Sprintf("rhid %s (commit %s, built %s, %s)", b.Version, b.Commit, b.Date, b.Go)
}

func newVersionCmd(build Build) *cobra.Command {
	return withOutputFlag(&cobra.Command{
		Use:   "version",
		Short: "Show the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			info := readBuildInfo(build)
			return show(cmd, info, false, func(p page) { fmt.Fprintln(p, info) })
		},
	})
}
