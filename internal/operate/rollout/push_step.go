package rollout

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/operate/rollout/programs"
	"rhid/internal/operate/rollout/pushed"
)

// This file is a node's side of a push.

// knockLimit allows for one lost SYN.
const knockLimit = 2 * time.Second

func (a *Agent) handlePush(ctx context.Context, r *request) (answer reply, err error) {
	running, isPushing := a.step.(*pushStep)
	switch {
	case r.Op == opPushState:
		answer.PushState, err = a.readPushState(ctx, r.Push, r.Revision)
	case r.Op == opPushPreview:
		answer.PushResult = a.newPushStep(r.Push).preview(ctx)
	case r.Op == opPushApply && a.step == nil:
		s := a.newPushStep(r.Push)
		a.step = s
		if answer.PushResult, err = s.apply(ctx); err != nil {
			// Do not wait for the operator's side, which the new rules may have locked out.
			_, s.rollBackErr = s.rollBack(context.WithoutCancel(ctx))
		}
	case r.Op == opPushServers && isPushing:
		answer.PushResult = &pushResult{}
		err = running.judgeServers(ctx, answer.PushResult)
	default:
		err = fmt.Errorf("this version cannot %q now", r.Op)
	}
	return answer, err
}

func (a *Agent) pushHistory() history {
	return history(filepath.Join(filepath.Dir(a.History), "pushes"))
}

func (a *Agent) readPushState(ctx context.Context, change *pushChange, revision int) (*pushState, error) {
	s := &pushState{Installed: map[string][]byte{}, Revisions: a.pushHistory().list()}
	for _, path := range []string{programs.FirewallFile, programs.ProxyFile} {
		content, err := readPushed(a.disk, path)
		if err == nil {
			s.Installed[path] = content
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if _, err := os.Stat(filepath.Join(change.Directory, nodeListName)); err == nil {
		if s.Copies, err = readFileSet(change.Directory, change.Sites); err != nil {
			return nil, err
		}
	}
	s.Last = a.pushHistory().last()
	if stored, err := a.pushHistory().read(revision); err == nil {
		s.Requested = stored.Files
	}
	s.Sessions = programs.CountClients(ctx)
	return s, nil
}

func (k *knock) try(ctx context.Context) knockResult {
	dialer := net.Dialer{Timeout: knockLimit, LocalAddr: &net.TCPAddr{IP: net.ParseIP(k.From)}}
	conn, err := dialer.DialContext(ctx, "tcp", k.To)
	switch {
	case err == nil:
		conn.Close()
		return knockAccepted
	case errors.Is(err, syscall.ECONNREFUSED):
		return knockRefused
	default:
		return knockUnanswered
	}
}

// pushStep installs the files on one node, and knows what it has to undo.
type pushStep struct {
	agent *Agent
	pushChange
	wanted map[string][]byte // by path

	files    installation
	firewall programs.Firewall
	proxy    programs.Proxy
	servers  *programs.ServerWatch // nil before the step

	isInstalled bool
	rollBackErr error // of a rollback that the step has made by itself
}

func (a *Agent) newPushStep(change *pushChange) *pushStep {
	return &pushStep{
		agent: a, pushChange: *change, wanted: change.Files.installedAt(change.Site), files: installation{disk: a.disk, archive: a.Archive},
	}
}

// carries reports whether the operator has a file for a path. A program without one is left alone.
func (s *pushStep) carries(path string) bool {
	_, found := s.wanted[path]
	return found
}

func (s *pushStep) replaces(path string) bool {
	installed, _, err := s.agent.disk.read(path)
	return s.carries(path) && (err != nil || !bytes.Equal(installed, s.wanted[path]))
}

// preview finds what must be loaded. It validates the new files again, because this host may have other versions, users or interfaces
// than the operator's.
func (s *pushStep) preview(ctx context.Context) *pushResult {
	result := s.plan(ctx)
	var errs []error
	if s.replaces(programs.FirewallFile) {
		errs = append(errs, checkSyntax(ctx, firewallName, s.wanted[programs.FirewallFile]))
	}
	if s.replaces(programs.ProxyFile) {
		errs = append(errs, checkSyntax(ctx, s.Files.proxyName(s.Site), s.wanted[programs.ProxyFile]))
	}
	if err := errors.Join(errs...); err != nil {
		result.Obstacle = err.Error()
	}
	return result
}

func (s *pushStep) plan(ctx context.Context) *pushResult {
	return &pushResult{
		LoadsFirewall: s.carries(programs.FirewallFile) && (s.Force || s.replaces(programs.FirewallFile) || !programs.FirewallRunsItsFile(ctx)),
		LoadsProxy:    s.carries(programs.ProxyFile) && (s.Force || s.replaces(programs.ProxyFile) || !programs.ProxyRunsItsFile(ctx)),
	}
}

// apply returns an error if the files have done harm.
func (s *pushStep) apply(ctx context.Context) (*pushResult, error) {
	result := s.plan(ctx)
	// A proxy that was stopped, or that cannot load the file which it has had all along, is no news about the new files.
	proxyWasFaulty := !programs.ProxyRuns(ctx) || (!s.replaces(programs.ProxyFile) && !programs.ProxyRunsItsFile(ctx))
	s.servers = s.watchServers(ctx)
	if result.LoadsFirewall {
		s.firewall.NotePreviousFile(ctx)
	}
	for path, content := range s.wanted {
		if err := s.files.writeOwn(path, content, s.Modes.of(s.Files.nameInstalledAt(path, s.Site), publicMode)); err != nil {
			return &pushResult{Obstacle: errors.Join(err, s.files.undo()).Error()}, nil
		}
	}
	s.isInstalled = true
	if s.carries(programs.ProxyFile) && !result.LoadsProxy && !programs.ProxyRunsItsFile(ctx) { // The file has just been made private.
		if err := programs.RecordProxyFile(); err != nil {
			result.Warnings = append(result.Warnings, "the next push will reload HAProxy without need: "+err.Error())
		}
	}
	if result.LoadsFirewall {
		if err := s.firewall.Load(ctx); err != nil {
			return nil, fmt.Errorf("nftables has not loaded %s: %w", firewallName, err)
		}
	}
	if result.LoadsProxy {
		if err := s.proxy.Load(ctx); err != nil {
			err = fmt.Errorf("HAProxy has not loaded %s: %w; see journalctl -u haproxy on that node", s.Files.proxyName(s.Site), err)
			if !proxyWasFaulty {
				return nil, err
			}
			result.LoadsProxy = false
			result.Obstacle = err.Error()
		}
	}
	if !result.loadsAnything() {
		return result, nil
	}
	err := s.judgeServers(ctx, result)
	result.RetestsSoon = err == nil && s.agent.client(ctx).RetestStandby(ctx) == nil
	return result, err
}

func (s *pushStep) watchServers(ctx context.Context) *programs.ServerWatch {
	var node string
	if status := s.agent.host.Status; status != nil {
		node = status.Node
	}
	return programs.WatchServers(ctx, node, s.Site, func(ctx context.Context) []control.Server {
		all, _ := s.agent.client(ctx).Servers(ctx, nil) //nolint:errcheck // without a daemon there are no witnesses
		return all.Servers
	})
}

// judgeServers returns an error if the step has taken a server down, and adds the other servers that have gone down to the result.
func (s *pushStep) judgeServers(ctx context.Context, result *pushResult) error {
	verdict := s.servers.Judge(ctx)
	if verdict.Harm != nil {
		return errors.New(firstLines(verdict.Harm))
	}
	result.Warnings = append(result.Warnings, verdict.Warnings...)
	result.Excused = verdict.Excused
	return nil
}

func (s *pushStep) timeLimit() time.Duration { return s.Limit }

// awaitLaterNodes does not wait, because a reload interrupts no client, and all nodes may make one at once.
func (*pushStep) awaitLaterNodes(context.Context) {}

func (*pushStep) confirm(context.Context) error { return nil }

// rollBack returns to the previous files and rules. A second call only repeats the result.
func (s *pushStep) rollBack(ctx context.Context) (note string, err error) {
	if !s.isInstalled {
		return "", s.rollBackErr
	}
	s.isInstalled = false
	return "", errors.Join(s.files.undo(), s.firewall.Undo(ctx), s.proxy.Undo(ctx))
}

// commit records the push, and updates the copies in the directory.
func (s *pushStep) commit(ctx context.Context) (warning string, err error) {
	if !s.isInstalled {
		return "", nil
	}
	previous := s.agent.pushHistory().last()
	errs := []error{programs.Enable(ctx, s.wanted)}
	for _, r := range s.Record {
		if r.Number > previous.Number || (r.Number == previous.Number && previous.Files == nil) {
			errs = append(errs, s.agent.pushHistory().add(r))
		}
	}
	revision := s.Record[len(s.Record)-1].Revision
	errs = append(errs, pushed.Write(filepath.Join(filepath.Dir(s.agent.Path), filepath.Base(pushed.Path)), revision.Number, s.wanted))
	if s.KeepsNoCopies {
		return "", errors.Join(errs...)
	}
	copies := workingCopies{pushChange: &s.pushChange, files: installation{disk: s.agent.disk, archive: s.agent.Archive}}
	filesOf := func(number int) fileSet {
		stored, _ := s.agent.pushHistory().read(number) //nolint:errcheck // it then has no files
		return stored.Files
	}
	if edited := copies.edited(previous.Files, filesOf); edited != nil {
		warning = fmt.Sprintf("the copies in %s stay as they are, because somebody has edited %s there", s.Directory, strings.Join(edited, ", "))
	} else {
		errs = append(errs, copies.update(revision))
	}
	return warning, errors.Join(errs...)
}
