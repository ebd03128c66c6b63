package doctor

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"rhid/announce/forward"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/sys/sockets"
)

const (
	standardKernel = "uname -r # boot the distribution's standard kernel, and let it load modules"
	nftablesConf   = "/etc/nftables.conf"
)

// kernelRelease returns the kernel's release as text, and as its major and minor version.
func kernelRelease() (text string, version []int) {
	var name unix.Utsname
	_ = unix.Uname(&name) // it cannot fail
	text = unix.ByteSliceToString(name.Release[:])
	version = make([]int, 2)
	_, _ = fmt.Sscanf(text, "%d.%d", &version[0], &version[1]) //nolint:errcheck // 0.0 counts as old
	return text, version
}

// checkKernel tries each kernel feature that the configuration needs. It does not trust the kernel's version,
// because a module may be missing or forbidden.
func (h *Host) checkKernel(r *report) {
	release, version := kernelRelease()
	hasPassword := func(router *model.Router) bool {
		return router.Conf.PasswordFile != "" || router.Conf.PasswordCred != ""
	}
	if slices.ContainsFunc(h.Model.Routers, hasPassword) {
		if err := tryTCPMD5(); err != nil {
			r.problem("kernel", standardKernel, "Linux %s refuses TCP MD5 (%v), so BGP sessions with a password cannot be established", release, err)
		}
	}
	if h.Model.ChangesKernel() && !sockets.CanReset() {
		r.warn("kernel", standardKernel,
			"Linux %s lacks CONFIG_INET_DIAG_DESTROY: clients on this host hang instead of being reset when a VIP moves", release)
	}
	if !h.keepsConnections() {
		return
	}
	if !h.Running { // A running daemon has tried it already.
		if err := forward.TryKernel(h.Model.ForwardingOptions()); errors.Is(err, os.ErrPermission) {
			r.unchecked("the kernel's support for keep_connections", err)
		} else if err != nil {
			r.obstacle(h.asksToKeepConnections(), control.SeverityProblem, causeKernel, standardKernel,
				"Linux %s refuses what keep_connections needs: %v", release, err)
		}
	}
	saved, _ := os.ReadFile(nftablesConf) //nolint:errcheck // many hosts have none
	judgeForwardingKernel(r, h.asksToKeepConnections(), release, version, string(saved))
}

// tryTCPMD5 sets a TCP MD5 key on a new socket. That fails if the kernel lacks the feature, and in FIPS mode,
// which forbids MD5.
func tryTCPMD5() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	key := unix.TCPMD5Sig{Addr: unix.SockaddrStorage{Family: unix.AF_INET}, Keylen: 1}
	return unix.SetsockoptTCPMD5Sig(fd, unix.IPPROTO_TCP, unix.TCP_MD5SIG, &key)
}

// judgeForwardingKernel warns of a kernel version or a firewall reload that would disturb keep_connections.
// firewall is the text of the rule set that the host loads at such a reload.
func judgeForwardingKernel(r *report, isAsked bool, release string, version []int, firewall string) {
	if slices.Compare(version, []int{5, 10}) < 0 {
		r.obstacle(isAsked, control.SeverityWarning, causeKernel, standardKernel,
			"keep_connections is untested on Linux %s, and before 5.9 a lost connection may hang unreset", release)
	}
	hasLine := func(prefix string) bool { return strings.Contains("\n"+firewall, "\n"+prefix) }
	switch protects := slices.Compare(version, []int{6, 9}) >= 0; {
	case protects && hasLine("table ip "+forward.Table):
		r.warn("firewall-reload", `sed -i '/^table ip6\? `+forward.Table+` /,/^}/d' `+nftablesConf,
			"%s has a copy of rhid's tables, so Linux %s refuses to load it while rhid runs", nftablesConf, release)
	case !protects && hasLine("flush ruleset"):
		r.add(noteUnless(isAsked), "firewall-reload", `sed -i 's/^flush ruleset/table inet filter; delete table inet filter/' `+nftablesConf,
			"%s flushes the whole rule set, which resets forwarded connections: Linux %s cannot protect rhid's tables", nftablesConf, release)
	}
}
