package rollout

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/async"
)

// SSH starts agents with the operator's ssh.
type SSH struct {
	Command []string // the program and its options
	Sudo    bool

	// Password returns sudo's password; wrong means that sudo has refused the last one. If it is nil, sudo must not ask.
	Password func(host string, wrong bool) ([]byte, error)

	lendsProgram bool // The agent is a copy of this program, which is sent ahead of the requests.
}

// runLentProgram is a shell command that runs the first %d bytes of its input as the agent, and leaves no file behind.
const runLentProgram = `f=$(mktemp -p /var/lib) || exit; head -c %d >$f && chmod 700 $f && exec 3<$f; rm $f; ` +
	`exec /proc/self/fd/3 ` + AgentCommand

const ownProgram = "/proc/self/exe"

// sudoPrompt is the prompt that sudo is told to print. The password is sent only after it, so that the password
// never reaches the agent.
const sudoPrompt = "rhid-sudo-password:"

// command returns the command that starts a host's agent. It uses no ssh if host is empty, or is this host and the
// user is root.
func (s SSH) command(host string) *exec.Cmd {
	if self, err := os.Executable(); err == nil && (host == "" || (os.Geteuid() == 0 && isOwn(host))) {
		cmd := exec.Command(self, AgentCommand)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it must outlive the terminal
		return cmd
	}
	remote := append(s.sudo(), "rhid", AgentCommand)
	if info, err := os.Stat(ownProgram); err == nil && s.lendsProgram {
		remote = []string{fmt.Sprintf(runLentProgram, info.Size())}
	}
	return ignoringInterrupts(exec.Command(s.Command[0], s.arguments(host, remote...)...))
}

// ignoringInterrupts keeps Ctrl-C from ending a connection, which the rollback then needs. The terminal sends that signal to ssh too,
// and ssh cannot leave the terminal's process group, because it may have to ask for a password.
func ignoringInterrupts(cmd *exec.Cmd) *exec.Cmd {
	if cmd.Err != nil {
		return cmd
	}
	return exec.Command("/bin/sh", append([]string{"-c", `trap "" INT; exec "$0" "$@"`}, cmd.Args...)...)
}

// sudo returns the words that go before a remote command which needs root.
func (s SSH) sudo() []string {
	switch {
	case !s.Sudo:
		return nil
	case s.Password == nil:
		return []string{"sudo", "-n"}
	default:
		return []string{"sudo", "-S", "-p", sudoPrompt}
	}
}

func (s SSH) arguments(host string, remote ...string) []string {
	// At this level of logging, ssh prints no banner.
	options := []string{"-T", "-o", "LogLevel=ERROR", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=5", "--", host}
	return slices.Concat(s.Command[1:], options, remote)
}

// runIn gives a shell script on a host some input, and waits for its end. It uses sudo only if the user cannot write the directory.
// Neither dir nor script may contain a single quote.
func (s SSH) runIn(ctx context.Context, host, dir, script, input string) error {
	// The greeting shows that sudo has read its password, and will not take the input for one.
	shell := fmt.Sprintf(`sh -c 'echo "%s"; cd %s && %s'`, greeting, dir, script)
	remote := fmt.Sprintf("if test -w %s; then %s; else %s %[2]s; fi", dir, shell, strings.Join(s.sudo(), " "))
	c, err := s.start(exec.CommandContext(ctx, s.Command[0], s.arguments(host, remote)...), host)
	if err != nil {
		return err
	}
	_, err = io.WriteString(c.requests, input)
	if ended := c.ended(); ended.status != 0 {
		return ended
	}
	return err
}

// logIn tests that ssh can open a new connection to a host. It does not use one that ssh keeps open for sharing.
func (s SSH) logIn(ctx context.Context, host string) error {
	s.Command = slices.Concat(s.Command, []string{"-o", "ControlPath=none", "-o", "ConnectTimeout=5"})
	cmd := exec.CommandContext(ctx, s.Command[0], s.arguments(host, "true")...)
	cmd.WaitDelay = time.Second // a proxy command may keep stderr open
	output, err := cmd.CombinedOutput()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	return errors.New(cmp.Or(strings.TrimSpace(string(output)), err.Error()))
}

// isOwn reports whether host is an address of this machine.
func isOwn(host string) bool {
	address := net.ParseIP(host)
	own, _ := net.InterfaceAddrs() //nolint:errcheck // without addresses, ssh is used for this host too
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, isIP := a.(*net.IPNet)
		return isIP && network.IP.Equal(address)
	})
}

func (s SSH) callOnce(host string, r request) (reply, error) {
	c, err := s.connect(host)
	if err != nil {
		return reply{}, err
	}
	defer c.ended() //nolint:errcheck // it says only that the connection has ended
	return c.call(r)
}

// connection is the operator's end of the conversation with one agent.
type connection struct {
	cmd     *exec.Cmd
	stderr  diagnostics
	replies *json.Decoder
	stop    chan struct{}
	ended   func() endedError

	mu       sync.Mutex
	requests io.WriteCloser
}

// diagnostics collects standard error, and takes sudo's prompts out of it.
type diagnostics struct {
	text    []byte
	prompts chan struct{}
}

func (d *diagnostics) Write(b []byte) (int, error) {
	d.text = append(d.text, b...)
	if before, after, found := bytes.Cut(d.text, []byte(sudoPrompt)); found {
		d.text = slices.Concat(before, after)
		async.Signal(d.prompts)
	}
	return len(b), nil
}

// connect starts a host's agent.
func (s SSH) connect(host string) (*connection, error) {
	c, err := s.start(s.command(host), host)
	if ended, hasEnded := errors.AsType[endedError](err); hasEnded {
		return nil, fmt.Errorf("%w%s", err, s.adviseOnStart(ended.status))
	} else if err != nil {
		return nil, err
	}
	go c.keepAlive()
	return c, nil
}

// The exit statuses of a command that has not started an agent.
const (
	statusSudoRefused = 1
	statusUsage       = 2   // from an rhid that has no agent
	statusNotFound    = 127 // from the shell
)

// lacksAgent reports whether an error of connect says that the host has no rhid, or one without an agent. sudo hides that.
func (s SSH) lacksAgent(err error) bool {
	ended, _ := errors.AsType[endedError](err)
	return !s.Sudo && (ended.status == statusNotFound || ended.status == statusUsage)
}

// adviseOnStart returns the end of the message for an agent that has not started. sudo has one status for all its refusals.
func (s SSH) adviseOnStart(status int) string {
	const sudoNeeds = "; the node needs the package, a sudoers rule for rhid " + AgentCommand +
		", and with requiretty also the line: Defaults!/usr/bin/rhid !requiretty"
	switch {
	case s.Sudo && status == statusSudoRefused && s.Password == nil:
		return sudoNeeds + ". If sudo wants a password, run this in an interactive shell, or use --sudo-password-file"
	case s.Sudo && status == statusSudoRefused:
		return sudoNeeds
	case s.Sudo && status == statusNotFound:
		return "; install sudo there, or log in as root without --sudo"
	case status == statusNotFound, status == statusUsage:
		return "; install this version's package there"
	default:
		return ""
	}
}

// start runs a command, answers sudo, and returns when the command has sent the greeting.
func (s SSH) start(cmd *exec.Cmd, host string) (*connection, error) {
	c := &connection{cmd: cmd, stop: make(chan struct{}), stderr: diagnostics{prompts: make(chan struct{}, 1)}}
	c.cmd.Stderr = &c.stderr
	c.cmd.WaitDelay = time.Second // an ssh master process may keep stderr open
	stdout, err := c.cmd.StdoutPipe()
	if err == nil {
		c.requests, err = c.cmd.StdinPipe()
	}
	if err == nil {
		err = c.cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	c.ended = sync.OnceValue(c.end)
	if s.lendsProgram {
		c.sendProgram()
	}
	lines := bufio.NewReader(stdout)
	greeted := make(chan login, 1)
	go func() { greeted <- awaitGreeting(lines) }()
	for wrong := false; ; wrong = true {
		select {
		case <-c.stderr.prompts:
			if err := c.answerSudo(s, host, wrong); err != nil {
				_ = c.ended() // sudo only adds that it got no password
				return nil, err
			}
		case l := <-greeted:
			if !l.greeted && l.lastLine != "" {
				return nil, fmt.Errorf("%w; the login printed %.200q", c.ended(), l.lastLine)
			} else if !l.greeted {
				return nil, c.ended()
			}
			c.replies = json.NewDecoder(lines)
			return c, nil
		}
	}
}

// sendProgram returns no error, because a host that gets less than the whole program sends no greeting.
func (c *connection) sendProgram() {
	program, err := os.Open(ownProgram)
	if err == nil {
		_, err = io.Copy(c.requests, program)
		program.Close()
	}
	if err != nil {
		c.requests.Close()
	}
}

func (c *connection) answerSudo(s SSH, host string, wrong bool) error {
	if s.Password == nil {
		return errors.New("it asks for a password")
	}
	password, err := s.Password(host, wrong)
	if err == nil {
		_, err = fmt.Fprintf(c.requests, "%s\n", password)
	}
	return err
}

// login is what came before an agent's greeting.
type login struct {
	greeted  bool
	lastLine string
}

// awaitGreeting reads up to the agent's greeting. It skips what a login script prints, even without a final newline.
func awaitGreeting(lines *bufio.Reader) (l login) {
	for {
		line, err := lines.ReadString('\n')
		l.greeted = strings.HasSuffix(line, greeting+"\n")
		l.lastLine = cmp.Or(strings.TrimSpace(line), l.lastLine)
		if l.greeted || err != nil {
			return l
		}
	}
}

func (c *connection) keepAlive() {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			c.send(request{Op: opPing})
		case <-c.stop:
			return
		}
	}
}

// send writes a request. It returns no error, because the next receive reports a broken connection.
func (c *connection) send(r request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = json.NewEncoder(c.requests).Encode(r) //nolint:errcheck // receive reports it
}

func (c *connection) receive() (r reply, err error) {
	if c.replies.Decode(&r) != nil {
		return r, c.ended()
	}
	if r.Error != "" {
		return r, control.WithCode(errors.New(r.Error), r.Code)
	}
	return r, nil
}

func (c *connection) call(r request) (reply, error) {
	c.send(r)
	return c.receive()
}

// endedError reports that a connection has ended, with what the agent, ssh or sudo wrote to standard error.
type endedError struct {
	said   string
	status int // the exit status, which ssh passes on from the remote command
}

func (e endedError) Error() string { return e.said }

// end closes the connection, and waits for the agent's process.
func (c *connection) end() endedError {
	close(c.stop)
	c.requests.Close()
	err := c.cmd.Wait()
	said := strings.TrimSpace(strings.ReplaceAll(string(c.stderr.text), "\r", ""))
	switch {
	case said == "" && err == nil:
		said = "the connection has ended"
	case said == "":
		said = "the connection has ended: " + err.Error()
	}
	return endedError{said: said, status: c.cmd.ProcessState.ExitCode()}
}
