package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"rhid/internal/daemon"
)

// crashFile is kept beside the last good configuration. Its first line names an attempt to start from a new file, and
// Go's runtime appends its report if that process crashes. Unlike recover, this catches a panic in any goroutine.
const crashFile = "start-crash.log"

// describeAttempt returns the first line of crashFile. The line changes once the configuration has been corrected, rhid
// has been upgraded, or the start has succeeded and replaced the last good configuration.
func describeAttempt(opts *daemon.Options, saved *daemon.LastGood) string {
	return fmt.Sprintf("rhid %s starts from configuration %s; the last good one is %s\n",
		opts.Version, opts.Config.Written.Digest, saved.Digest)
}

// earlierCrash returns an error if the same attempt has crashed before.
func earlierCrash(opts *daemon.Options, saved *daemon.LastGood) error {
	path := filepath.Join(opts.LastGoodDir, crashFile)
	text, _ := os.ReadFile(path) //nolint:errcheck // without a record, no crash is known
	if report, same := strings.CutPrefix(string(text), describeAttempt(opts, saved)); same && report != "" {
		return fmt.Errorf("rhid crashed when it last started from the file, which is a bug; please report it with %s", path)
	}
	return nil
}

// recordCrashes makes the runtime write to crashFile.
func recordCrashes(opts *daemon.Options, saved *daemon.LastGood) error {
	f, err := os.OpenFile(filepath.Join(opts.LastGoodDir, crashFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close() // the runtime has its own descriptor
	if _, err := f.WriteString(describeAttempt(opts, saved)); err != nil {
		return err
	}
	return debug.SetCrashOutput(f, debug.CrashOptions{})
}
