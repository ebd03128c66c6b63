package rollout

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/async"
)

// drainReason marks the drains of a rollout.
const drainReason = "rhid rollout"

// noteUnchanged is a value of the protocol, and must not be reworded.
const noteUnchanged = "unchanged"

// step changes one node, and knows what it has to undo.
type step struct {
	agent *Agent
	change
	files installation

	confirmation string // the path of the confirmation that the step has written for the daemon's start

	withdrawn []string // the removed services that the step has drained, as subjects

	// These record what the step has done to the node, and so what a rollback must undo.
	drained, reloaded, restarted, started, stopped bool
}

// apply carries out the change, and returns a note of what it has done.
func (s *step) apply(ctx context.Context) (string, error) {
	if s.Drain || s.Role == roleRemove {
		if err := s.drain(ctx, s.Confirmed); err != nil {
			return "", err
		}
	}
	if s.Role == roleRemove {
		s.stopped = true
		return "drained and stopped", s.systemctl(ctx, "disable", "--now", "rhid")
	}
	if err := s.install(); err != nil {
		return "", err
	}
	switch s.Role {
	case roleCopy:
		return "has the files; its daemon stays stopped", nil
	case roleStart:
		if err := s.confirmNextStart(time.Now().Add(s.Limit)); err != nil {
			return "", err
		}
		s.started = true
		return "started", s.systemctl(ctx, "enable", "--now", "rhid")
	default:
		return s.update(ctx)
	}
}

// install writes the new files, and verifies that the daemon could run with them.
func (s *step) install() error {
	path := s.agent.host.Path
	for _, f := range s.Files {
		if err := s.files.write(f); err != nil {
			return err
		}
	}
	for _, old := range s.agent.host.Files { // remove the old files, which an include pattern may still match
		if s.replacesConfiguration() && !slices.ContainsFunc(s.Files, func(f file) bool { return f.Path == old.Path }) {
			if err := s.files.remove(old); err != nil {
				return err
			}
		}
	}
	if alone, err := config.LoadAlone(path, s.Node); err == nil { // check for links first: config.Load opens the named files
		named := filesNamedBy(alone)
		if err := s.files.disk.refuseLinks(slices.Concat(named.credentials(), named.data)...); err != nil {
			return err
		}
	}
	cfg, err := config.Load(path, s.Node)
	switch {
	case err != nil:
		return err
	case cfg.Written.Digest != s.Digest:
		return fmt.Errorf("%s gives another configuration there; look for further files that its includes match", path)
	}
	for _, exposed := range cfg.Written.Secrets.Exposed { // A replaced file has kept its mode, which the daemon would refuse.
		if err := s.files.disk.hideFromOthers(exposed.File); err != nil {
			return err
		}
	}
	s.agent.sockets = append(s.agent.sockets, cfg.Control.Socket)
	return s.agent.Preflight(cfg, s.Node)
}

func (s *step) replacesConfiguration() bool {
	return slices.ContainsFunc(s.Files, func(f file) bool { return f.Path == s.agent.host.Path })
}

// update carries out the plan for a running node. It never restarts a daemon that the plan would only reload.
func (s *step) update(ctx context.Context) (string, error) {
	if !s.Restart && !s.Reload {
		return noteUnchanged, nil
	}
	preview, err := s.agent.preview(ctx)
	switch {
	case err != nil:
		return "", err
	case s.Planned && !s.Restart && preview.Restart:
		return "", errors.New("the plan was a reload, but its daemon now needs a restart; roll out again")
	case s.Restart, preview.Restart:
		return "restarted", s.restart(ctx)
	}
	if failing := preview.Outlook.Failing; len(failing) > 0 {
		return "", errors.New(strings.Join(failing, "; "))
	}
	// The daemon rolls back by itself if this process is killed.
	s.reloaded = true
	result, err := s.agent.client(ctx).ReloadWith(ctx, control.ReloadRequest{ConfirmWithin: s.Limit, Yes: s.Confirmed})
	if err == nil && len(result.Failing) > 0 {
		err = errors.New(strings.Join(result.Failing, "; "))
	}
	return "reloaded", err
}

func (s *step) restart(ctx context.Context) error {
	if err := s.withdrawRemovedServices(ctx); err != nil {
		return err
	}
	if err := s.drain(ctx, s.Confirmed); err != nil {
		return err
	}
	if err := s.confirmNextStart(time.Now().Add(s.Limit)); err != nil {
		return err
	}
	s.restarted = true
	if err := s.systemctl(ctx, "restart", "rhid"); err != nil {
		return err
	}
	if err := s.systemctl(ctx, "try-restart", "rhid-dns"); err != nil {
		return err
	}
	if s.Drain { // The routers do not have the new secret yet, so the drain lasts until the commit.
		return nil
	}
	return s.undrain(ctx)
}

// drain drains the node, and waits until it may be stopped. It leaves an operator's drain as it is, and does nothing
// on a node without a cluster, which has nobody to hand over to. Unless it is confirmed, it refuses a blocked or full successor.
func (s *step) drain(ctx context.Context, isConfirmed bool) error {
	socket, status, err := s.agent.findDaemon(ctx)
	if err != nil || status.Cluster == nil {
		return err
	}
	subject := "node:" + s.Node
	isDrain := func(i control.Intent) bool { return i.Kind == "drain" && i.Subject == subject }
	if !s.drained && slices.ContainsFunc(status.Cluster.Intents, isDrain) {
		if self := findNode(status, s.Node); self != nil && len(self.Announcing) > 0 {
			return fmt.Errorf("it is drained, and still announces %s; see rhid status", strings.Join(self.Announcing, ", "))
		}
		return nil
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	s.drained = true // the drain expires by itself, in case this process is killed
	return s.agent.run(ctx, self, "drain", "--socket", socket, "--why", drainReason, "--yes="+strconv.FormatBool(isConfirmed),
		"--for", s.Limit.String(), "--wait", s.Wait.String(), subject)
}

// undrain clears the rollout's drain. It first waits for the daemon's peers, whose record of the drain it must supersede.
func (s *step) undrain(ctx context.Context) error {
	if !s.drained {
		return nil
	}
	s.await(ctx, s.Wait, func(status *control.Status) bool {
		return status.Cluster == nil || status.Cluster.Certainty == "settled"
	})
	err := s.agent.undrain(ctx, s.Node)
	s.drained = err != nil
	return err
}

func (s *step) timeLimit() time.Duration { return s.Limit }

// confirm cancels the daemon's own rollback.
func (s *step) confirm(ctx context.Context) error {
	if !s.reloaded {
		return nil
	}
	return s.agent.client(ctx).Confirm(ctx)
}

// commit records the step in the history and the journal, and undrains the node. A failure to record is only a
// warning, because it is no reason to undo the change.
func (s *step) commit(ctx context.Context) (warning string, err error) {
	var warnings []string
	if err := s.record(); err != nil {
		warnings = append(warnings, "the configuration is not in its history: "+err.Error())
	}
	if s.Role == roleCopy {
		if err := s.confirmNextStart(time.Time{}); err != nil {
			warnings = append(warnings, "its next start may refuse the file: "+err.Error())
		}
	}
	if s.reloaded || s.restarted || s.started || len(s.Record) > 0 {
		if err := s.journal(ctx, control.RolloutRecord{Revision: s.newRevision().Number}); err != nil {
			warnings = append(warnings, "the rollout is not in its journal: "+err.Error())
		}
	}
	if s.Role != roleRemove {
		err = s.undrain(ctx)
	}
	return strings.Join(warnings, "; "), err
}

// newRevision returns the zero Revision if the step adds none to the history.
func (s *step) newRevision() Revision {
	if len(s.Record) == 0 {
		return Revision{}
	}
	return s.Record[len(s.Record)-1].Revision
}

// journal asks the daemon to record the end of the step. It is no error if the daemon is stopped.
func (s *step) journal(ctx context.Context, record control.RolloutRecord) error {
	record.Operator = s.Who
	record.Why = s.Why
	if err := s.agent.client(ctx).RecordRollout(ctx, record); control.CodeOf(err) != "" {
		return err
	}
	return nil
}

// record adds the step's revisions to the history, each with this node's data files.
func (s *step) record() error {
	for _, r := range s.Record {
		var data []file
		if r.Files == nil {
			cfg, sources, err := config.LoadSources(s.agent.host.Path, s.Node)
			if err != nil {
				return err
			}
			r.Files = filesOf(sources)
			r.Hash = hashOf(r.Files)
			if data, err = s.agent.readData(cfg); err != nil {
				return err
			}
		} else if r.Hash == hashOf(s.agent.host.Files) {
			data = s.agent.data
		}
		if err := history(s.agent.History).add(r, data...); err != nil {
			return err
		}
	}
	return nil
}

// awaitLaterNodes waits until the nodes that were changed after this one have rolled back. It keeps the order of a
// rollback after the operator's side has gone, so that no two nodes restart at once.
func (s *step) awaitLaterNodes(ctx context.Context) {
	before := s.agent.host.Status
	if before == nil || before.Config.Digest == s.Digest || s.Role == roleRemove {
		return
	}
	s.await(ctx, s.Limit/2, func(status *control.Status) bool {
		self := findNode(status, s.Node)
		if self == nil || status.Config.Digest != s.Digest {
			return true
		}
		return !slices.ContainsFunc(s.Later, func(name string) bool {
			busy := func(i control.Intent) bool { return i.Subject == "node:"+name && i.Why == drainReason }
			later := findNode(status, name)
			hasNewConfiguration := later != nil && later.Liveness == alive && later.Digest == self.Digest
			return hasNewConfiguration || slices.ContainsFunc(status.Cluster.Intents, busy)
		})
	})
}

// await polls the daemon's status until done is true. It gives up silently after limit, and at once without a daemon.
func (s *step) await(ctx context.Context, limit time.Duration, done func(*control.Status) bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if _, status, err := s.agent.findDaemon(ctx); err != nil || done(status) || !async.Sleep(ctx, pollInterval) {
			return
		}
	}
}

// rollBack returns the node to its previous files and configuration.
func (s *step) rollBack(ctx context.Context) (note string, err error) {
	if s.started {
		err = s.systemctl(ctx, "disable", "--now", "rhid")
	}
	err = errors.Join(err, s.withdrawConfirmation())
	replacedFiles := len(s.files.replaced) > 0
	note, restored, filesErr := s.restoreFiles()
	err = errors.Join(err, filesErr)
	changed := s.agent.host.Status != nil && s.agent.host.Status.Config.Digest != s.Digest
	switch {
	case s.stopped:
		err = errors.Join(err, s.systemctl(ctx, "enable", "--now", "rhid"))
	case s.restarted && changed && !restored:
		err = errors.Join(err, errors.New("it was restarted, and no node has the previous file: restore that, and restart it"))
	case s.restarted && (changed || !s.runs(ctx)):
		_ = s.drain(ctx, true) // restore the previous configuration even if the drain fails
		err = errors.Join(err, s.confirmNextStart(time.Time{}), s.systemctl(ctx, "restart", "rhid"))
	case s.reloaded, s.restarted && replacedFiles: // a secret or a data file changes no digest
		err = errors.Join(err, s.reloadPrevious(ctx, restored))
	}
	if err == nil && (replacedFiles || s.reloaded || s.restarted || s.stopped) {
		_ = s.journal(ctx, control.RolloutRecord{Undone: true}) // the rollback has succeeded all the same
	}
	return note, errors.Join(err, s.undrain(ctx), s.restoreRemovedServices(ctx))
}

func (s *step) runs(ctx context.Context) bool {
	_, _, err := s.agent.findDaemon(ctx)
	return err == nil
}

// restoreFiles undoes the step's changes to files, and reports whether they now hold the configuration that was in force.
func (s *step) restoreFiles() (note string, restored bool, err error) {
	host := &s.agent.host
	if err = s.files.undo(); err != nil || len(s.Previous) == 0 {
		return "", err == nil && host.inForce(), err
	}
	for _, edited := range host.Files {
		if err := s.files.keep("rejected", edited); err != nil {
			return "", false, err
		}
		if !slices.ContainsFunc(s.Previous, func(f file) bool { return f.Path == edited.Path }) {
			err = errors.Join(err, s.files.disk.unlink(edited.Path))
		}
	}
	for _, f := range s.Previous {
		err = errors.Join(err, s.files.disk.put(f))
	}
	return "its edited file is now " + filepath.Join(s.files.archive, "rejected", host.Path), err == nil, err
}

func (s *step) reloadPrevious(ctx context.Context, restored bool) error {
	client := s.agent.client(ctx)
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	if status.Config.RollbackAt.IsZero() && !restored { // the daemon has refused the reload, so there is nothing to undo
		return nil
	}
	if !restored { // the daemon still has the previous configuration, and returns to it when the time is up
		_, err := client.ReloadWith(ctx, control.ReloadRequest{ConfirmWithin: time.Millisecond, Yes: true})
		s.await(ctx, s.Wait, func(status *control.Status) bool { return status.Config.Digest == s.agent.host.Status.Config.Digest })
		return err
	}
	result, err := client.ReloadWith(ctx, control.ReloadRequest{})
	if err == nil && !result.RollbackAt.IsZero() {
		err = client.Confirm(ctx)
	}
	return err
}

// systemctl runs systemctl to completion even if the rollout ends, because an interruption would leave the unit's
// state unknown.
func (s *step) systemctl(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Wait+time.Minute)
	defer cancel()
	return s.agent.run(ctx, "systemctl", args...)
}

func (a *Agent) run(ctx context.Context, program string, args ...string) error {
	if a.runProgram != nil {
		return a.runProgram(ctx, program, args...)
	}
	output, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err == nil {
		return nil
	}
	lines := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(output)), "\n"), func(line string) bool {
		return strings.HasPrefix(line, "waiting:") || strings.HasPrefix(line, "serving:") || strings.HasPrefix(line, "in force:")
	})
	return fmt.Errorf("%s %s: %w: %s", filepath.Base(program), args[0], err, strings.Join(lines, "\n"))
}
