// Package claim gives one process of a network namespace the exclusive use of a name. A claim is an abstract
// Unix socket, so it ends with its process and needs no directory that all users can write to.
package claim

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Claim is a name that this process holds. The nil value holds nothing.
type Claim struct{ listener *net.UnixListener }

// HeldError reports that another process has the name.
type HeldError struct{ PID int32 }

func (e HeldError) Error() string {
	return fmt.Sprintf("another rhid (process %d) runs on this host", e.PID)
}

// Take claims a name. Any user can bind the name, so a holder without the right to change the network is ignored: Take
// then returns nil and no error.
func Take(name string) (*Claim, error) {
	address := &net.UnixAddr{Net: "unix", Name: "@rhid/" + name}
	listener, err := net.ListenUnix("unix", address)
	if errors.Is(err, unix.EADDRINUSE) {
		return nil, Held(name)
	} else if err != nil {
		return nil, fmt.Errorf("claiming %s: %w", name, err)
	}
	go func() { // a full backlog would hide the holder
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	return &Claim{listener}, nil
}

// Held returns a HeldError if a process that can change the network has the name, and nil otherwise.
func Held(name string) error {
	if holder := findHolder("@rhid/" + name); holder != nil && mayChangeNetwork(holder) {
		return HeldError{holder.Pid}
	}
	return nil
}

// Release ends the claim.
func (c *Claim) Release() {
	if c != nil {
		c.listener.Close()
	}
}

func findHolder(address string) (holder *unix.Ucred) {
	conn, err := net.DialTimeout("unix", address, time.Second)
	if err != nil {
		return nil
	}
	defer conn.Close()
	raw, err := conn.(*net.UnixConn).SyscallConn() //nolint:errcheck // the network is "unix"
	if err != nil {
		return nil
	}
	_ = raw.Control(func(fd uintptr) { holder, _ = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	return holder
}

func mayChangeNetwork(process *unix.Ucred) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process.Pid))
	if err != nil { // in another PID namespace, or hidden
		return process.Uid == 0 || int(process.Uid) == os.Geteuid()
	}
	_, rest, _ := strings.Cut(string(status), "CapEff:\t")
	line, _, _ := strings.Cut(rest, "\n")
	capabilities, err := strconv.ParseUint(line, 16, 64)
	return err == nil && capabilities&(1<<unix.CAP_NET_ADMIN) != 0
}
