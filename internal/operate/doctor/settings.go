package doctor

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/announce/kernel"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

// Sysctls checks the kernel's settings. Each finding's evidence includes its correction.
func (h *Host) Sysctls() []Finding {
	r := report{node: h.Model.Self.Name}
	isLive := h.Running && !h.Shadow
	if !h.mayHaveVIPs() || (!isLive && unitSetsSysctls()) {
		return nil
	}
	for _, p := range kernel.SysctlProblems() {
		r.problem("sysctl", persistSysctl(p.Name, p.Wanted), "%s", p.Text).Alarm = true
	}
	return r.findings
}

// unitSetsSysctls reports whether this program is installed with the script by which its unit sets the sysctls when rhid goes live.
func unitSetsSysctls() bool {
	program, err := os.Executable()
	if err == nil {
		_, err = os.Stat(filepath.Join(filepath.Dir(program), "../libexec/rhid/start-pre"))
	}
	return err == nil
}

func persistSysctl(name, value string) string {
	return fmt.Sprintf("sysctl -w %s=%s && echo '%[1]s = %[2]s' >> /etc/sysctl.d/61-rhid.conf", name, value)
}

// mayHaveVIPs reports whether a VIP may be local on this host, through rhid or another program.
func (h *Host) mayHaveVIPs() bool {
	if slices.ContainsFunc(h.Model.Services, (*model.Service).Binds) {
		return true
	}
	addresses, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addresses, func(a net.Addr) bool {
		own, err := netip.ParsePrefix(a.String())
		return err != nil || h.isVIP(own.Addr())
	})
}

func (h *Host) isVIP(address netip.Addr) bool {
	for _, vip := range h.eachVIP {
		if vip.Contains(address) {
			return true
		}
	}
	return false
}

func (h *Host) keepsConnections() bool {
	return h.Model.KeepsConnections()
}

// checkClock warns if the clock is not synchronised. Differences between the nodes' clocks have an alarm of their
// own.
func checkClock(r *report) {
	if state, err := unix.Adjtimex(new(unix.Timex)); err == nil && state == unix.TIME_ERROR {
		r.warn("clock", "timedatectl set-ntp true", "the clock is not synchronised: failover does not need it, but the journal and alerts do")
	}
}

// suggestBFDBetweenSites is no warning, because rhid cannot see the sessions between the routers, which may have BFD already.
func suggestBFDBetweenSites(r *report, cfg *config.Config) {
	if cfg.MayNeedBFDBetweenSites() {
		r.add(control.SeverityInfo, "link-between-sites", "rhid config router # then turn on BFD between the sites' routers, on both sides",
			"if the sites' routers peer directly without BFD, and their link drops all packets, "+
				"the clients of a site without the active node wait for the hold time of that session, often 90 to 180 s")
	}
	if cfg.FailsOverBetweenSitesByOSPF() {
		r.add(control.SeverityInfo, "link-between-sites", "rhid config router --via kernel # then turn on BFD between the sites' routers too",
			"if an OSPF link between the sites has no BFD and drops all packets, "+
				"the clients of a site without the active node wait for the dead interval of that link, often 40 s")
	}
}
