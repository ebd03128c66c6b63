package compat

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"rhid/internal/config"
	"rhid/internal/operate/rollout"
)

// The environment of the test binary when it stands in for another program.
const (
	socketVariable = "RHID_COMPAT_SOCKET" // where the test handles the call
	binaryVariable = "RHID_COMPAT_BINARY" // this tree's rhid
)

const testsPerCore = 4

// TestMain lets the test binary stand in for the programs of a rollout.
func TestMain(m *testing.M) {
	var err error
	switch name, arguments := filepath.Base(os.Args[0]), strings.Join(os.Args[1:], " "); {
	case name == "ssh", name == "systemctl":
		err = relay(arguments)
	case arguments == rollout.AgentCommand:
		err = serveAgent()
	case strings.HasPrefix(arguments, "drain "): // an agent runs its own executable for this
		err = syscall.Exec(os.Getenv(binaryVariable), os.Args, os.Environ())
	default:
		err = runTests(m)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) (err error) {
	// The tests mostly wait for the timers of daemons, so several can share a core. The flag -parallel overrides this.
	if err := flag.Set("test.parallel", strconv.Itoa(testsPerCore*runtime.GOMAXPROCS(0))); err != nil {
		return err
	}
	if assembledDir, err = os.MkdirTemp("", "rhid-fixtures"); err != nil {
		return err
	}
	m.Run()
	return os.RemoveAll(assembledDir)
}

// relay sends the test a line with the arguments, and connects it to standard input and output.
func relay(arguments string) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: os.Getenv(socketVariable)})
	if err != nil {
		return err
	}
	fmt.Fprintln(conn, arguments)
	go func() {
		_, _ = io.Copy(conn, os.Stdin)
		_ = conn.CloseWrite()
	}()
	_, err = io.Copy(os.Stdout, conn)
	return err
}

// serveAgent is rhid rollout-agent with the working directory in place of the fixed paths.
func serveAgent() error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	agent := rollout.Agent{
		Path: dir + "/rhid.yaml", Socket: dir + "/control.sock",
		Archive: dir + "/agent/archive", History: dir + "/agent/history", DaemonDir: dir + "/state",
		Preflight: func(*config.Config, string) error { return nil },
	}
	return agent.Serve(context.Background(), os.Stdin, os.Stdout)
}

// invocation is one run of a program that a test stands in for.
type invocation struct {
	arguments string
	stdin     *bufio.Reader
	stdout    io.Writer
}

// standIn returns an environment in which each run of ssh or systemctl calls handle, in a goroutine of its own.
func standIn(t *testing.T, program string, handle func(invocation)) []string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rhid") // t.TempDir is too long for a socket path
	check(t, err)
	check(t, os.Symlink(testBinary(t), filepath.Join(dir, program)))
	listener, err := net.Listen("unix", dir+"/socket")
	check(t, err)
	var handlers sync.WaitGroup
	t.Cleanup(func() {
		check(t, listener.Close())
		handlers.Wait()
		check(t, os.RemoveAll(dir))
	})
	handlers.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			handlers.Go(func() {
				defer conn.Close()
				stdin := bufio.NewReader(conn)
				if arguments, err := stdin.ReadString('\n'); err == nil {
					handle(invocation{strings.TrimSpace(arguments), stdin, conn})
				}
			})
		}
	})
	return append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), socketVariable+"="+dir+"/socket")
}

func testBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	check(t, err)
	return path
}
