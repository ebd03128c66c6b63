package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
)

// readHost fills in the node's state before the rollout.
func (a *Agent) readHost(ctx context.Context) error {
	h := &a.host
	a.clients = map[string]*controlhttp.Client{}
	h.Name, _ = os.Hostname() //nolint:errcheck // it then matches no node
	h.Name = cmp.Or(a.hostName, h.Name)
	h.Path = a.Path
	a.sockets = []string{a.Socket}
	if err := a.readHistory(); err != nil {
		return err
	}
	node := h.Name
	if cfg, err := config.LoadAlone(a.Path, node); err == nil {
		a.sockets = []string{cfg.Control.Socket, a.Socket}
	}
	if _, status, err := a.findDaemon(ctx); err == nil {
		if err := a.verifyPath(ctx, status.Config.File); err != nil {
			return err
		}
		h.Status = status
		h.Path = status.Config.File
		node = status.Node
	} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED) {
		return err
	}
	h.Data = map[string]string{}
	cfg, sources, err := config.LoadSources(h.Path, node)
	if err != nil {
		return nil //nolint:nilerr // the rollout replaces a missing or invalid file
	}
	a.disk.daemonDirs = append(a.disk.daemonDirs, cfg.Cluster.StateDir)
	h.Digest = cfg.Written.Digest
	h.Text = config.Text(cfg)
	h.Files = filesOf(sources)
	a.data, err = a.readData(cfg)
	h.Data = checksums(a.data)
	return err
}

func (a *Agent) readHistory() error {
	if a.DaemonDir != "" {
		a.disk.daemonDirs = append(a.disk.daemonDirs, a.DaemonDir)
		err := history(a.History).importFrom(history(filepath.Join(a.DaemonDir, "history")), a.disk)
		if errors.Is(err, fs.ErrPermission) {
			return errors.New("the history cannot be read: log in as root, or use --sudo")
		} else if err != nil {
			return fmt.Errorf("opening the history: %w", err)
		}
	}
	a.host.Revisions = history(a.History).list()
	return nil
}

// readData returns those data files of a configuration that exist.
func (a *Agent) readData(cfg *config.Config) (files []file, _ error) {
	for _, path := range filesNamedBy(cfg).data {
		content, _, err := a.disk.read(path)
		if errors.Is(err, errLink) {
			return nil, err
		} else if err == nil {
			files = append(files, file{Path: path, Content: content})
		}
	}
	return files, nil
}

// verifyPath accepts the path that a daemon gives for its configuration only if root has chosen it.
// The agent is going to read and write that file as root.
func (a *Agent) verifyPath(ctx context.Context, claimed string) error {
	if claimed == a.Path {
		return nil
	}
	if dir, name, err := a.disk.followOperatorLinks(a.Path); err == nil && filepath.Join(dir, name) == claimed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	command, err := exec.CommandContext(ctx, "systemctl", "show", "--property=ExecStart", "--value", "rhid").Output()
	if err == nil && filepath.IsAbs(claimed) && namesConfiguration(string(command), claimed) {
		return a.disk.refuseLinks(claimed)
	}
	return fmt.Errorf("the daemon says that its configuration is %q, and the unit rhid does not name that file; "+
		"give it as --config in the unit's ExecStart, or make %s a link to it", claimed, a.Path)
}

// namesConfiguration reports whether a command line has path as its --config.
func namesConfiguration(command, path string) bool {
	words := strings.Fields(command)
	for i, word := range words {
		flag, value, joined := strings.Cut(word, "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		if (flag == "--config" || flag == "-c") && value == path {
			return true
		}
	}
	return false
}

// inspect locks the node, and compares the files that the operator asks about.
func (a *Agent) inspect(ctx context.Context, r *request) error {
	if err := a.takeLock(); err != nil {
		return err
	}
	if err := a.readHost(ctx); err != nil {
		return err
	}
	if err := a.disk.refuseLinks(r.Compare...); err != nil {
		return err
	}
	h := &a.host
	h.Fingerprints = map[string]fingerprint{}
	for _, path := range r.Compare {
		if content, info, err := a.disk.read(path); err == nil {
			h.Fingerprints[path] = fingerprint{
				Sum:    sumOf(content, r.Salt),
				Unread: h.Status != nil && info.ModTime().After(h.Status.Config.Loaded),
			}
		}
	}
	return nil
}

// readRevisions lists the history, or returns one configuration with the base that a rollout of it will need.
func (a *Agent) readRevisions(ctx context.Context, r *request) (answer reply, err error) {
	if err := a.readHost(ctx); err != nil {
		return answer, err
	}
	h := &a.host
	answer.IsStopped = h.Status == nil
	if h.inForce() || (h.Status == nil && h.Files != nil) {
		answer.Base = &base{Running: h.version(), Latest: h.lastRevision()}
	}
	switch {
	case r.Op == opHistory:
		answer.Revisions = h.Revisions
		if i := len(h.Revisions) - 1; i >= 0 {
			h.Revisions[i].Running = h.inForce() && h.Revisions[i].version().matches(h.version())
		}
	case r.Revision != 0:
		var stored storedRevision
		stored, err = history(a.History).read(r.Revision)
		answer.Files = stored.Files
		if err == nil && r.WithData {
			answer.Data, err = history(a.History).readData(stored.Revision)
		}
	case answer.Base == nil:
		err = fmt.Errorf("%s there is missing, invalid or edited since it was loaded; ask another node, or for a --revision", h.Path)
	default:
		answer.Files = h.Files
		if r.WithData {
			answer.Data = a.data
		}
	}
	return answer, err
}
