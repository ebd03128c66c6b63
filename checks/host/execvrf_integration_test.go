//go:build integration

package host

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/vrf"
	"rhid/internal/test/lab"
)

const socketHelper = "RHID_TEST_SOCKETS"

// TestSocketHelper is the command of TestExecInVRF. It prints how its sockets differ from what it has asked for.
func TestSocketHelper(t *testing.T) {
	if os.Getenv(socketHelper) == "" {
		return
	}
	for _, family := range []int{unix.AF_INET, unix.AF_INET6, unix.AF_UNIX} {
		for _, kind := range []int{unix.SOCK_STREAM, unix.SOCK_DGRAM | unix.SOCK_CLOEXEC, unix.SOCK_STREAM | unix.SOCK_NONBLOCK} {
			fd, err := unix.Socket(family, kind, 0)
			device, _ := unix.GetsockoptString(fd, unix.SOL_SOCKET, unix.SO_BINDTODEVICE)
			closes, _ := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
			status, _ := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
			sameFlags := (closes != 0) == (kind&unix.SOCK_CLOEXEC != 0) && status&unix.O_NONBLOCK == kind&unix.SOCK_NONBLOCK
			if err != nil || !sameFlags || (device == "lo") != (family != unix.AF_UNIX) {
				t.Errorf("family %d, type %#x: %v, device %q, flags %#x and %#x", family, kind, err, device, closes, status)
			}
		}
	}
	if _, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, unix.IPPROTO_UDP); err == nil {
		t.Error("an invalid socket was created")
	}
}

// Any device will do for the binding. TestKernelVRF has a real VRF.
func TestExecInVRF(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		self, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "s")
		l, err := net.Listen("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		go func() { _ = ServeExec(l) }()
		grandchild := &execOptions{
			Command: []string{"sh", "-c", `"$0" -test.run=^TestSocketHelper$ | tr '\n' ' '`, self}, Env: map[string]string{socketHelper: "1"},
		}
		for _, server := range []string{path, ""} {
			t.Setenv(ExecSocket, server)
			wantOutcome(t, probeOnce(t, grandchild, checks.Target{VRF: "lo", Limit: probeLimit}), outcome{true, checks.CauseNone, "PASS"})
			wantOutcome(t, probeOnce(t, sh("true"), checks.Target{VRF: "gone", Limit: probeLimit}),
				outcome{false, checks.CauseExec, "cannot run /bin/sh: VRF gone: no such device"})
		}
		if bound := vrf.OfProcess(); bound != "" {
			t.Errorf("the daemon's own sockets are in %s", bound)
		}
		unprivileged := &execOptions{Command: []string{"ip", "link", "show", "lo"}, User: "nobody", WarningIs: "fail"}
		if res := probeOnce(t, unprivileged, checks.Target{VRF: "lo", Limit: probeLimit}); !res.OK {
			t.Errorf("as another user: %+v", res)
		}
	})
}
