package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"rhid/cluster"
	"rhid/internal/api/controlhttp"
	"rhid/internal/sys/shellwords"
)

const configName = "rhid.yaml"

// stage has everything that the script acts on.
type stage struct {
	opts     Options
	layout   *layout
	network  network
	hosts    map[string]*host // by name
	client   *client
	observer *controlhttp.Client
	started  time.Time

	// outsideRoot is the path by which the user's other shells reach this process's root directory.
	outsideRoot string

	mu  sync.Mutex // guards out
	out io.Writer
}

// RunStage is the process that Run starts. It runs on loopback, with its files in loopbackDir, or in the new namespaces
// of this process if loopbackDir is empty. It ends early when ctx or lifeline does.
func RunStage(ctx context.Context, opts Options, loopbackDir string, lifeline io.Reader, out io.Writer) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, lifeline) // An error ends the lifeline too.
		cancel(nil)
	}()
	s := &stage{opts: opts, out: out, hosts: map[string]*host{}, started: time.Now()}
	defer func() {
		cancel(nil)
		err = errors.Join(err, s.clear())
	}()
	if err := s.buildNetwork(loopbackDir); err != nil {
		return err
	}
	if err := s.build(ctx, cancel); err != nil {
		return err
	}
	if err = s.play(ctx); err != nil && !errors.Is(err, context.Canceled) {
		s.showLogs()
	}
	return err
}

func (s *stage) buildNetwork(loopbackDir string) (err error) {
	if loopbackDir != "" {
		s.network, s.layout, err = newLoopback(loopbackDir)
		return err
	}
	if !isFirstProcess() {
		return errors.New("this command is a part of rhid demo; run that instead")
	}
	outsidePID, err := os.Readlink("/proc/self") // This is still the launcher's /proc.
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoNetwork, err)
	}
	s.outsideRoot = filepath.Join("/proc", outsidePID, "root")
	s.network, s.layout, err = newNamespaces()
	return err
}

// build starts the router, the client and the status page. It calls fail if one of them, or a host's process, ends later.
func (s *stage) build(ctx context.Context, fail func(error)) error {
	if err := s.writeFiles(); err != nil {
		return err
	}
	for _, n := range s.layout.nodes() {
		s.hosts[n.Name] = &host{node: n, layout: s.layout, network: s.network, crashed: fail}
	}
	s.observer = controlhttp.NewClient(s.hosts[observer].socket())
	router, err := startRouter(ctx, s.layout, s.network, s.traceRoute)
	if err != nil && !s.layout.Loopback { // A kernel may lack TCP MD5.
		return fmt.Errorf("%w: %w", ErrNoNetwork, err)
	}
	if err != nil {
		return err
	}
	go func() { fail(router.run(ctx)) }()
	s.client = &client{dial: s.network.dialService}
	go s.client.run(ctx)
	var page net.Listener
	if s.opts.Web {
		if page, err = inheritPage(); err != nil {
			return err
		}
		go func() { fail(s.servePage(page)) }()
	}
	s.introduce(page)
	return nil
}

func (s *stage) writeFiles() error {
	text, err := s.layout.configuration()
	if err != nil {
		return err
	}
	dir := s.layout.Dir
	err = errors.Join(
		os.WriteFile(filepath.Join(dir, configName), []byte(text), 0o600),
		os.WriteFile(filepath.Join(dir, "bgp.password"), []byte(s.layout.Password), 0o600),
		cluster.WriteKeys(filepath.Join(dir, "gossip.keys"), [][]byte{cluster.GenerateKey()}),
	)
	if err != nil {
		return fmt.Errorf("writing the demo's files: %w", err)
	}
	return nil
}

func (s *stage) introduce(page net.Listener) {
	s.say("  client --- router -+- beijing:   %s (active), %s", mainNode, siteSpare)
	s.say("                     +- shanghai:  %s, %s\n", remoteNode, observer)
	s.say("Each node runs a server and rhid, which announces the VIP %s by BGP.", s.layout.VIP)
	if s.layout.Loopback {
		s.say("Every %v, the client connects to the node whose route the router prefers.", clientInterval)
	} else {
		s.say("Every %v, a branch's client connects to that VIP through the router.", clientInterval)
	}
	s.say("The timers are those of `rhid init`, but fail-back waits %v instead of a", failbackDelay)
	s.say("minute, and flap damping is off.")
	if s.opts.Keep {
		s.say("")
	}
	if page != nil {
		s.say("Status page: http://%s/", page.Addr())
	}
	if s.opts.Keep {
		socket := s.outsideRoot + s.hosts[observer].socket()
		s.say("In another shell: %s", shellwords.Join([]string{os.Args[0], "status", "--socket", socket}))
	}
	if s.opts.Verbose {
		s.say("\nRoutes at the router: + announced, ~ updated, - withdrawn.")
	}
}

func (s *stage) say(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.out, format+"\n", args...)
}

func (s *stage) traceRoute(format string, args ...any) {
	if s.opts.Verbose {
		s.say("   %7.3fs router %s", time.Since(s.started).Seconds(), fmt.Sprintf(format, args...))
	}
}

func (s *stage) showLogs() {
	for _, n := range s.layout.nodes() {
		s.say("\nThe end of the log of %s:\n%s", n.Name, s.hosts[n.Name].endOfLog())
	}
}

// clear kills the hosts' processes, and removes the files on loopback. Namespaces vanish by themselves with their last process.
func (s *stage) clear() error {
	for _, h := range s.hosts {
		h.killAll()
	}
	if s.layout == nil || !s.layout.Loopback {
		return nil
	}
	return os.RemoveAll(s.layout.Dir)
}
