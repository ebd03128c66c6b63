package rollout

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/operate/rollout/programs"
)

// Agent is a node's side of a rollout.
type Agent struct {
	Path    string // of the configuration, unless the daemon's unit names another
	Socket  string // of the daemon, unless a configuration has another
	Archive string // a directory for the files that a rollout replaces; only root may write it
	History string // a directory for the revisions; only root may write it

	// DaemonDir is the daemon's default state directory, in which 0.5.0 kept the history.
	DaemonDir string

	// Preflight tells whether a daemon could start.
	Preflight func(cfg *config.Config, node string) error

	hostName string // in place of the kernel's, for tests
	// runProgram is used in place of starting systemctl and rhid, for tests.
	runProgram func(ctx context.Context, program string, args ...string) error

	disk    disk
	lock    *os.File
	sockets []string
	clients map[string]*controlhttp.Client
	host    hostState
	data    []file      // the data files before the rollout
	step    pendingStep // nil until the node is changed, and after the end
}

// pendingStep is a change of this node that is not final yet.
type pendingStep interface {
	timeLimit() time.Duration // of the whole rollout or push
	awaitLaterNodes(ctx context.Context)
	rollBack(ctx context.Context) (note string, err error)
	confirm(ctx context.Context) error
	commit(ctx context.Context) (warning string, err error)
}

// Serve answers requests. It rolls the node back if the input or ctx ends before a commit, or if the replies are not read.
func (a *Agent) Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	syscall.Umask(0o022) // the daemon must be able to enter new directories
	if err := programs.SearchSystemDirectories(); err != nil {
		return err
	}
	defer a.releaseLock()
	a.serveRequests(ctx, in, out)
	if a.step == nil {
		return nil
	}
	ctx = context.WithoutCancel(ctx)
	a.step.awaitLaterNodes(ctx)
	_, err := a.step.rollBack(ctx)
	return err
}

// serveRequests answers requests until the operator's side has disconnected, fallen silent or hung.
func (a *Agent) serveRequests(ctx context.Context, in io.Reader, out io.Writer) {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	requests := make(chan request)
	go readRequests(ctx, abandon, in, requests)
	for line := []byte(greeting); writeLine(out, line) == nil; {
		// An operator's command that hangs may still send pings, so its next request must come within the rollout's time limit.
		var overdue <-chan time.Time
		if a.step != nil {
			overdue = time.After(a.step.timeLimit() + silenceLimit)
		}
		select {
		case r := <-requests:
			line = a.answer(ctx, r)
		case <-overdue:
			return
		case <-ctx.Done():
			return
		}
	}
}

func readRequests(ctx context.Context, abandon func(), in io.Reader, requests chan<- request) {
	defer abandon()
	silence := time.AfterFunc(silenceLimit, abandon)
	defer silence.Stop()
	decoder := json.NewDecoder(watchedReader{in, silence})
	for {
		var r request
		if decoder.Decode(&r) != nil {
			return
		}
		if r.Op != opPing {
			select {
			case requests <- r:
			case <-ctx.Done():
				return
			}
		}
	}
}

// answer returns the encoded reply. A panic becomes an error, because the agent must live to roll back.
func (a *Agent) answer(ctx context.Context, r request) (line []byte) {
	defer func() {
		if cause := recover(); cause != nil {
			line = encode(reply{}, fmt.Errorf("internal error in %q: %v\n%s", r.Op, cause, debug.Stack()))
		}
	}()
	return encode(a.handle(ctx, r))
}

func encode(answer reply, failure error) []byte {
	if failure != nil {
		answer.Error = failure.Error()
		answer.Code = control.CodeOf(failure)
	}
	line, err := json.Marshal(answer)
	if err != nil {
		return encode(reply{}, err)
	}
	return line
}

func (a *Agent) handle(ctx context.Context, r request) (answer reply, err error) {
	switch {
	case r.Op == opInspect:
		a.host.TakesPartialPushes = true
		a.host.Rehearses = true
		answer.Host = &a.host
		err = a.inspect(ctx, &r)
	case r.Op == opHistory, r.Op == opFetch:
		return a.readRevisions(ctx, &r)
	case a.lock == nil:
		err = control.WithCode(errors.New("the node has not been inspected"), control.CodeFailed)
	case r.Op == opStatus:
		_, answer.Status, err = a.findDaemon(ctx)
	case r.Op == opOutages:
		answer.Outages, err = a.client(ctx).RecentOutages(ctx, r.Last)
	case r.Op == opPreview && r.Plan != nil:
		return a.previewRollout(ctx, r.Text, r.Plan)
	case r.Op == opUndrain:
		err = a.undrain(ctx, r.Text)
	case r.Op == opSecret:
		answer.Files = []file{{Path: r.Text, Private: true}}
		answer.Files[0].Content, _, err = a.disk.read(r.Text)
	case r.Op == opTrust:
		err = a.client(ctx).TrustKey(ctx, r.Text, r.Key)
	case r.Op == opApply && r.Change != nil && a.step == nil:
		s := &step{agent: a, change: *r.Change, files: installation{disk: a.disk, archive: a.Archive}}
		a.step = s
		answer.Note, err = s.apply(ctx)
	case r.Op == opKnock && r.Knock != nil:
		answer.Knocked = r.Knock.try(ctx)
	case r.Op == opUplinks, r.Rehearsal != nil:
		return a.handleRehearsal(ctx, &r)
	case r.Push != nil, r.Op == opPushServers:
		return a.handlePush(ctx, &r)
	case r.Op == opCommit, r.Op == opRollBack:
		return a.finish(context.WithoutCancel(ctx), r.Op)
	default:
		err = fmt.Errorf("this version cannot %q now", r.Op)
	}
	return answer, err
}

// finish commits or rolls back the node's step, if it has one.
func (a *Agent) finish(ctx context.Context, op operation) (answer reply, err error) {
	if a.step == nil {
		return answer, nil
	}
	if op != opCommit {
		answer.Note, err = a.step.rollBack(ctx)
		a.step = nil
		return answer, err
	}
	if err := a.step.confirm(ctx); err != nil {
		return answer, err // the step stays, and is rolled back when the connection ends
	}
	s := a.step
	a.step = nil
	answer.Note, err = s.commit(ctx)
	return answer, err
}

// takeLock excludes other rollouts. It locks the configuration's directory, so that no lock file is left behind.
func (a *Agent) takeLock() error {
	dir, err := os.Open(filepath.Dir(a.Path))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w; install the package there", err)
	case err != nil, syscall.Access(dir.Name(), 2) != nil: // W_OK
		return fmt.Errorf("%s cannot be written: log in as root, or use --sudo", filepath.Dir(a.Path))
	case syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil:
		a.host.IsBusy = true
		return errors.New("another rollout or push is running, or is still rolling back; try again when it has ended")
	}
	a.lock = dir
	return nil
}

func (a *Agent) releaseLock() {
	if a.lock != nil {
		a.lock.Close()
	}
}

// findDaemon returns the socket on which the daemon answers, and its status. It tries the sockets of the old and the new
// configuration. If none answers, it returns the first socket and its error.
func (a *Agent) findDaemon(ctx context.Context) (socket string, _ *control.Status, first error) {
	if err := a.disk.refuseLinks(a.sockets...); err != nil {
		return "", nil, err
	}
	for _, socket := range a.sockets {
		status, err := a.clientOf(socket).Status(ctx)
		if err == nil {
			return socket, &status, nil
		}
		first = cmp.Or(first, err)
	}
	return a.sockets[0], nil, first
}

func (a *Agent) client(ctx context.Context) *controlhttp.Client {
	socket, _, _ := a.findDaemon(ctx) //nolint:errcheck // the caller's request fails with the same error
	return a.clientOf(socket)
}

// clientOf returns the client for a socket. Clients are reused, because the daemon limits the number of connections.
func (a *Agent) clientOf(socket string) *controlhttp.Client {
	if a.clients[socket] == nil {
		a.clients[socket] = controlhttp.NewClient(socket)
	}
	return a.clients[socket]
}

func (a *Agent) undrain(ctx context.Context, node string) error {
	return a.client(ctx).Intend(ctx, control.Intent{Kind: "drain", Subject: "node:" + node, Clear: true})
}

// preview asks the daemon about its file.
func (a *Agent) preview(ctx context.Context) (reply, error) {
	outlook, err := a.client(ctx).Preview(ctx, "")
	if control.CodeOf(err) == control.CodeNeedsRestart {
		return reply{Restart: true}, nil
	}
	return reply{Outlook: &outlook}, err
}

// previewRollout asks the daemon what a rollout of a configuration would do.
func (a *Agent) previewRollout(ctx context.Context, text string, plan *planRequest) (reply, error) {
	answer := reply{
		Resembles: a.findCloserRevision(plan.Compare), Undoes: a.findUndoneChange(plan.Compare), Filtered: plan.NewVIPs.answer(ctx),
	}
	if err := refuseExposedSecrets(text); err != nil {
		return answer, err
	}
	preview, err := a.client(ctx).PreviewRollout(ctx, control.RolloutPreviewRequest{Configuration: text, AwaitsFiles: plan.AwaitsFiles})
	if err != nil {
		return answer, err
	}
	answer.Restart = preview.Restart
	answer.Outlook = &preview.Outlook
	return answer, nil
}
