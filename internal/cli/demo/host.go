package demo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

type host struct {
	exe, name, file, dir string
	process              *os.Process
	done                 chan error // nil if no daemon is running
}

// start waits for the previous daemon to exit, and starts a new one.
func (h *host) start() error {
	if err := h.awaitExit(); err != nil {
		return err
	}
	log, err := os.OpenFile(h.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("opening the log of %s: %w", h.name, err)
	}
	defer log.Close() //nolint:errcheck // the child has its own descriptor
	cmd := exec.Command(h.exe, "run", "--config", h.file, "--node", h.name)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting %s: %w", h.name, err)
	}
	h.process = cmd.Process
	h.done = make(chan error, 1)
	go func() { h.done <- cmd.Wait() }()
	return nil
}

func (h *host) log() string { return filepath.Join(h.dir, h.name+".log") }

func (h *host) signal(s syscall.Signal) error {
	if err := h.process.Signal(s); err != nil {
		return fmt.Errorf("signalling %s: %w", h.name, err)
	}
	return nil
}

// awaitExit waits for a signalled daemon to exit. A non-zero exit status is an error; death by a signal is not.
func (h *host) awaitExit() error {
	if h.done == nil {
		return nil
	}
	select {
	case err := <-h.done:
		h.done = nil
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
			return fmt.Errorf("%s did not end in order: %w", h.name, err)
		}
		return nil
	case <-time.After(stepTimeout):
		return fmt.Errorf("%s has not ended after %s", h.name, stepTimeout)
	}
}

type backend struct {
	failing atomic.Bool
	srv     *http.Server
}

func newBackend(addr string, port int) (*backend, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(addr, strconv.Itoa(port)))
	if err != nil {
		return nil, fmt.Errorf("starting a business server: %w", err)
	}
	b := &backend{}
	b.srv = &http.Server{ReadHeaderTimeout: time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if b.failing.Load() {
			http.Error(w, "the core system does not answer", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})}
	go b.srv.Serve(l) //nolint:errcheck // it returns only after Close
	return b, nil
}

// ports are free on every loopback address.
type ports struct {
	bgp, gossip, web int
	service          []int // in the order of demoServices
}

// freePorts finds ports that are unused on every address. They are below the ephemeral range, where a connection
// could take one while a node restarts.
func freePorts() (ports, error) {
	var free []int
	var lastErr error
	for _, offset := range rand.Perm(10000) {
		port := 20000 + offset
		l, err := net.Listen("tcp", net.JoinHostPort("0.0.0.0", strconv.Itoa(port)))
		if err != nil {
			lastErr = err
			continue
		}
		l.Close()
		free = append(free, port)
		if len(free) == 3+len(demoServices()) {
			return ports{bgp: free[0], gossip: free[1], web: free[2], service: free[3:]}, nil
		}
	}
	return ports{}, fmt.Errorf("finding a free port: %w", lastErr)
}
