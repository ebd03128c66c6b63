package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/daemon"
)

// workerFlag makes "checks test" the child process of a pre-flight test.
const workerFlag = "worker"

const sandboxNote = "The units also hide /home and /root (ProtectHome), have their own /tmp (PrivateTmp) and make " +
	"the file system read-only (ProtectSystem). For the daemon's own result, run this without --config while it runs."

// testWithoutDaemon runs a check from a file, with the daemon's identity if possible, and prints what still differs.
func testWithoutDaemon(cmd *cobra.Command, file, node, name string) ([]control.CheckTest, error) {
	cfg, err := config.Load(file, node)
	if err != nil {
		return nil, err
	}
	notes := page{Writer: cmd.ErrOrStderr(), columns: columns}
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM) // to clean up after the children
	reply, err := askTestWorker(ctx, cfg, file, node, name)
	stop()
	if cannot, ok := errors.AsType[*identityError](err); ok {
		ran, err := daemon.TestCheckOf(cmd.Context(), cfg, node, name)
		if err == nil {
			notes.say("note: the result may differ from the daemon's: the check ran as %s, because %v. Under systemd, exec checks run "+
				"as %s without capabilities, and other checks as %s. %s", currentUser(), cannot, execUser, daemonUser, sandboxNote)
		}
		return ran, err
	}
	if err != nil {
		return nil, err
	}
	if reply.Unreadable != "" {
		notes.say("warning: user %s cannot load the configuration, so the daemon could not either: %s", daemonUser, reply.Unreadable)
	}
	switch {
	case reply.NotFound:
		return nil, fmt.Errorf("%s%w", strings.TrimSuffix(reply.Error, control.ErrNotFound.Error()), control.ErrNotFound)
	case reply.Error != "":
		return nil, fmt.Errorf("as user %s: %s", daemonUser, reply.Error)
	}
	notes.say("note: the result may differ from the daemon's: the check ran with the identity of the systemd units (%s; %s for "+
		"exec checks), but without their sandbox and drop-ins. %s", daemonUser, execUser, sandboxNote)
	return reply.Ran, nil
}

// workerReply is what the child process writes to its standard output.
type workerReply struct {
	Ran        []control.CheckTest `json:"ran"`
	Error      string              `json:"error"`
	NotFound   bool                `json:"not_found"`
	Unreadable string              `json:"unreadable"` // why the file does not load with the child's identity
}

// askTestWorker runs the check in a child process with the daemon's identity. It passes the configuration on
// standard input, because the file may be readable only by root.
func askTestWorker(ctx context.Context, cfg *config.Config, file, node, name string) (workerReply, error) {
	var reply workerReply
	file, err := filepath.Abs(file)
	if err != nil {
		return reply, fmt.Errorf("finding the configuration: %w", err)
	}
	var out bytes.Buffer
	args := []string{"checks", "test", "--" + workerFlag, "--config=" + file, "--node=" + node, "--", name}
	if err := runAsDaemon(ctx, args, strings.NewReader(config.Text(cfg)), &out); err != nil {
		return reply, err
	}
	if err := json.Unmarshal(out.Bytes(), &reply); err != nil {
		return reply, fmt.Errorf("reading the result of the check: %w", err)
	}
	return reply, nil
}

func runTestWorker(cmd *cobra.Command, file, node, name string) error {
	text, err := io.ReadAll(cmd.InOrStdin())
	if err != nil {
		return fmt.Errorf("reading the configuration: %w", err)
	}
	var reply workerReply
	if _, err := config.Load(file, node); err != nil {
		reply.Unreadable = err.Error()
	}
	cfg, err := config.Parse(file, text, nil)
	if err == nil {
		reply.Ran, err = daemon.TestCheckOf(cmd.Context(), cfg, node, name)
	}
	if err != nil {
		reply.Error = err.Error()
		reply.NotFound = errors.Is(err, control.ErrNotFound)
	}
	return json.NewEncoder(os.Stdout).Encode(reply) // bypass the screen, which escapes text for terminals
}
