package demo

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
)

// host is a node's machine, with a rhid daemon and the server that it watches.
type host struct {
	node
	layout  *layout
	network network
	crashed func(error) // is called if a process ends without being killed

	daemon, server *process
}

func (h *host) powerOn() (err error) {
	if err := h.network.plugIn(h.node); err != nil {
		return err
	}
	if err := h.startServer(); err != nil {
		return err
	}
	h.daemon, err = h.start("run", "--config", filepath.Join(h.layout.Dir, configName), "--node", h.Name)
	return err
}

// powerOff unplugs the host first, so that its kernel cannot tell anybody of the processes' end.
func (h *host) powerOff() error {
	err := h.network.unplug(h.node)
	h.killAll()
	return err
}

func (h *host) startServer() (err error) {
	listen := fmt.Sprintf(":%d", h.layout.ServicePort)
	if h.layout.Loopback {
		listen = h.Address.String() + listen
	}
	h.server, err = h.start(ServerCommand, listen, h.Name)
	return err
}

func (h *host) killServer() error {
	h.server.kill()
	return nil
}

func (h *host) killAll() {
	h.daemon.kill()
	h.server.kill()
}

func (h *host) socket() string  { return filepath.Join(h.layout.Dir, h.Name+".sock") }
func (h *host) journal() string { return filepath.Join(h.layout.Dir, h.Name, "journal") }
func (h *host) log() string     { return filepath.Join(h.layout.Dir, h.Name+".log") }

// endOfLog returns the last lines that the host's processes have written.
func (h *host) endOfLog() string {
	const count = 15
	text, err := os.ReadFile(h.log())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}

// start runs a command of rhid on the host.
func (h *host) start(args ...string) (*process, error) {
	log, err := os.OpenFile(h.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening the log of %s: %w", h.Name, err)
	}
	defer log.Close()
	cmd := ownCommand(args...)
	cmd.Env = []string{} // The user's environment could make the daemon a shadow, or have it report to systemd.
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := h.network.onHost(h.Name, cmd.Start); err != nil {
		return nil, fmt.Errorf("starting rhid %s on %s: %w", args[0], h.Name, err)
	}
	p := &process{os: cmd.Process, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // ProcessState has the result.
		if !p.killed.Load() {
			h.crashed(fmt.Errorf("rhid %s on %s has ended by itself: %s", args[0], h.Name, cmd.ProcessState))
		}
	}()
	return p, nil
}

type process struct {
	os     *os.Process
	killed atomic.Bool
	ended  chan struct{}
}

// kill ends the process with SIGKILL, and waits for it. It does nothing if the process is nil, or has ended.
func (p *process) kill() {
	if p == nil {
		return
	}
	p.killed.Store(true)
	_ = p.os.Kill() // It fails only if the process has ended.
	<-p.ended
}

// command runs a command of rhid against the host's daemon, and returns its output.
func (h *host) command(ctx context.Context, args ...string) ([]byte, error) {
	var output, complaint bytes.Buffer
	cmd := ownCommand(append(args, "--socket", h.socket())...)
	cmd.Stdout = &output
	cmd.Stderr = &complaint
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	err := cmd.Start()
	if err == nil {
		defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
		err = cmd.Wait()
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, fmt.Errorf("rhid %s: %w\n%s%s", strings.Join(args, " "), err, &output, &complaint)
	}
	return output.Bytes(), nil
}
