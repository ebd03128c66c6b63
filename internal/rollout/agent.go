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
	"strings"
	"syscall"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// Agent is a node's side of a rollout.
type Agent struct {
	Path    string // of the configuration, unless a running daemon has another
	Socket  string // of the daemon, unless a configuration has another
	Archive string // a directory for the files that a rollout replaces
	History string // a directory for the revisions

	// Preflight tells whether a daemon could start.
	Preflight func(cfg *config.Config, node string) error

	lock    *os.File
	sockets []string
	clients map[string]*control.Client
	host    hostState
	step    *step // nil until the node is changed, and after the end
}

// Serve answers requests. If they or ctx end before a commit, it rolls the node back.
func (a *Agent) Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	syscall.Umask(0o022) // the daemon must be able to enter new directories
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	requests := make(chan request)
	go readRequests(ctx, abandon, in, requests)
	fmt.Fprintln(out, greeting)
	for {
		select {
		case r := <-requests:
			answer, err := a.handle(ctx, r)
			if err != nil {
				answer.Error = err.Error()
			}
			_ = json.NewEncoder(out).Encode(answer) //nolint:errcheck // the requests end too
		case <-ctx.Done():
			if a.step == nil {
				return nil
			}
			a.step.awaitLaterNodes(context.WithoutCancel(ctx))
			_, err := a.step.rollBack(context.WithoutCancel(ctx))
			return err
		}
	}
}

func readRequests(ctx context.Context, abandon func(), in io.Reader, requests chan<- request) {
	defer abandon()
	silence := time.AfterFunc(silenceLimit, abandon)
	defer silence.Stop()
	for decoder := json.NewDecoder(in); ; silence.Reset(silenceLimit) {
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

func (a *Agent) handle(ctx context.Context, r request) (answer reply, err error) {
	switch {
	case r.Op == opInspect:
		answer.Host, err = &a.host, a.inspect(ctx, &r)
	case r.Op == opHistory, r.Op == opFetch:
		return a.recall(ctx, &r)
	case a.lock == nil:
		err = errors.New("the node has not been inspected")
	case r.Op == opStatus:
		_, answer.Status, err = a.findDaemon(ctx)
	case r.Op == opPreview:
		return a.preview(ctx, r.Text)
	case r.Op == opUndrain:
		err = a.undrain(ctx, r.Text)
	case r.Op == opSecret:
		answer.Files = []file{{Path: r.Text, Private: true}}
		answer.Files[0].Content, err = config.ReadFile(r.Text)
	case r.Op == opTrust:
		err = a.client(ctx).TrustKey(ctx, r.Text, r.Key)
	case r.Op == opApply && r.Change != nil && a.step == nil:
		a.step = &step{agent: a, change: *r.Change, files: installation{archive: a.Archive}}
		answer.Note, err = a.step.apply(ctx)
	case r.Op == opCommit, r.Op == opRollBack:
		return a.finish(context.WithoutCancel(ctx), r.Op)
	default:
		err = fmt.Errorf("this version cannot %q now", r.Op)
	}
	return answer, err
}

func (a *Agent) finish(ctx context.Context, op operation) (answer reply, err error) {
	s := a.step
	a.step = nil
	switch {
	case s == nil:
	case op == opCommit:
		answer.Note, err = s.commit(ctx)
	default:
		answer.Note, err = s.rollBack(ctx)
	}
	return answer, err
}

// takeLock locks the configuration's directory, which leaves nothing behind.
func (a *Agent) takeLock() error {
	dir, err := os.Open(filepath.Dir(a.Path))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w; install the package there", err)
	case err != nil, syscall.Access(dir.Name(), 2) != nil: // W_OK
		return fmt.Errorf("%s cannot be written: log in as root, or use --sudo", filepath.Dir(a.Path))
	case syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil:
		return errors.New("another rollout is running, or is still rolling back; try again when it has ended")
	}
	a.lock = dir
	return nil
}

func (a *Agent) inspect(ctx context.Context, r *request) error {
	if err := a.takeLock(); err != nil {
		return err
	}
	if err := a.readHost(ctx); err != nil {
		return err
	}
	h := &a.host
	if r.Salt == nil { // a command of 0.4.0
		for _, path := range r.Secrets {
			if content, err := config.ReadFile(path); err == nil {
				h.Secrets[path] = content
			}
		}
		return nil
	}
	h.Fingerprints = map[string]fingerprint{}
	for _, path := range r.Compare {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if content, err := os.ReadFile(path); err == nil {
			h.Fingerprints[path] = fingerprint{sumOf(content, r.Salt), h.Status != nil && info.ModTime().After(h.Status.Config.Loaded)}
		}
	}
	return nil
}

// recall lists the history, or returns one configuration with the hash of the running one.
func (a *Agent) recall(ctx context.Context, r *request) (answer reply, err error) {
	if _, err := os.ReadDir(filepath.Dir(a.History)); errors.Is(err, fs.ErrPermission) {
		return answer, errors.New("the history cannot be read: log in as root, or use --sudo")
	}
	if err := a.readHost(ctx); err != nil {
		return answer, err
	}
	h := &a.host
	if h.inForce() || h.Status == nil && h.Files != nil {
		answer.Note = hashOf(h.Files)
	}
	switch {
	case r.Op == opHistory:
		answer.Revisions = h.Revisions
		if i := len(h.Revisions) - 1; i >= 0 {
			h.Revisions[i].Running = h.inForce() && h.Revisions[i].Hash == answer.Note
		}
	case r.Revision != 0:
		stored, err := history(a.History).read(r.Revision)
		return reply{Note: answer.Note, Files: stored.Files}, err
	case answer.Note == "":
		err = fmt.Errorf("%s there is missing, invalid or edited since it was loaded; ask another node, or for a --revision", h.Path)
	default:
		answer.Files = h.Files
	}
	return answer, err
}

func (a *Agent) readHost(ctx context.Context) error {
	h := &a.host
	h.Revisions = history(a.History).list()
	a.clients = map[string]*control.Client{}
	h.Name, _ = os.Hostname() //nolint:errcheck // it then matches no node
	h.Path, h.Secrets, a.sockets = a.Path, map[string][]byte{}, []string{a.Socket}
	node := h.Name
	if cfg, err := config.LoadAlone(a.Path, node); err == nil {
		a.sockets = []string{cfg.Control.Socket, a.Socket}
	}
	if _, status, err := a.findDaemon(ctx); err == nil {
		h.Status, h.Path, node = status, status.Config.File, status.Node
	} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	if cfg, sources, err := config.LoadSources(h.Path, node); err == nil {
		h.Digest, h.Text, h.Files = cfg.Written.Digest, config.Text(cfg), filesOf(sources)
	}
	return nil
}

// findDaemon tries the sockets of the old and the new configuration. If none answers, it returns the first with its error.
func (a *Agent) findDaemon(ctx context.Context) (socket string, _ *control.Status, first error) {
	for _, socket := range a.sockets {
		status, err := a.clientOf(socket).Status(ctx)
		if err == nil {
			return socket, &status, nil
		}
		first = cmp.Or(first, err)
	}
	return a.sockets[0], nil, first
}

func (a *Agent) client(ctx context.Context) *control.Client {
	socket, _, _ := a.findDaemon(ctx) //nolint:errcheck // the request fails too
	return a.clientOf(socket)
}

// clientOf keeps one connection, because the daemon limits their number.
func (a *Agent) clientOf(socket string) *control.Client {
	if a.clients[socket] == nil {
		a.clients[socket] = control.NewClient(socket)
	}
	return a.clients[socket]
}

func (a *Agent) undrain(ctx context.Context, node string) error {
	return a.client(ctx).Intend(ctx, control.Intent{Kind: "drain", Subject: "node:" + node, Clear: true})
}

// preview asks the daemon about a configuration, or about its file if that is empty.
func (a *Agent) preview(ctx context.Context, text string) (reply, error) {
	outlook, err := a.client(ctx).Preview(ctx, text)
	if err != nil && strings.HasSuffix(err.Error(), "restart the daemon") { // the documented end of such a refusal
		return reply{Restart: true}, nil
	}
	return reply{Outlook: &outlook}, err
}
