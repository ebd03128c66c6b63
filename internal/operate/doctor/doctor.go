// Package doctor finds what would keep a failover from working. Its checks of the host change nothing, and are
// the one source of `rhid doctor`, the warnings of `rhid config check` and the `host` alarm.
package doctor

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
	"rhid/internal/sys/vrf"
)

// Host examines the host that this process runs on, as the host of one node.
type Host struct {
	Model    *model.Model
	File     string              // the configuration file, if the commands in corrections must name it
	Running  bool                // the node's daemon runs, so rhid's ports and tunnel are expected to be in use
	Daemon   bool                // this process is that daemon, or about to be
	Shadow   bool                // that daemon runs in shadow mode
	Redirect *pathprobe.Redirect // the last ICMP redirect that the daemon has received
	View     *hostnet.View       // the daemon's; nil in another process

	layout vrf.Layout
	vrf    vrf.Device // of the VIPs
}

// Routine runs the checks that are cheap, and do not depend on whether the daemon or the load balancer runs.
func (h *Host) Routine() []Finding {
	r := report{node: h.Model.Self.Name}
	if !h.checkVRF(&r) { // the other checks would only report the effects of the wrong VRF
		return r.findings
	}
	if h.Running {
		h.checkOwnAddress(&r)
	}
	h.checkReturnRoutes(&r)
	h.checkSubnets(&r)
	h.checkOtherProgram(&r)
	h.checkEnumeratingServers(&r)
	h.checkRedirects(&r)
	return r.findings
}

// checkOwnAddress finds that the host of a running node has lost the node's address. Before the start, checkPeers does.
func (h *Host) checkOwnAddress(r *report) {
	self := &h.Model.Self
	if h.clusterPorts() == nil {
		return
	}
	if route := routeTo(self.Address, netip.Addr{}, h.vrfOfNode()); route == nil || route.Type != syscall.RTN_LOCAL {
		r.problem(control.HostNodeAddress, "ip -brief address # restore the address, and find out what has removed it",
			"this host no longer has %s, the address of node %s", self.Address, self.Name).Alarm = true
	}
}

// Examine runs all checks of the host.
func (h *Host) Examine() []control.Finding {
	r := report{node: h.Model.Self.Name, findings: slices.Concat(h.Sysctls(), h.Routine())}
	rules := h.readFirewall(&r)
	h.checkListeners(&r, rules)
	h.checkFirewall(&r, rules)
	h.checkBoundListeners(&r)
	h.checkKeepalives(&r)
	h.checkSYNProxy(&r, rules)
	h.checkFirewalldReload(&r, rules)
	h.checkOSPF(&r, rules)
	h.checkGateways(&r)
	checkConntrack(&r)
	h.checkKernel(&r)
	h.checkTunnelMTU(&r)
	h.checkListedPorts(&r)
	h.checkMemoryLock(&r)
	checkClock(&r)
	if !h.Running {
		h.checkOtherDaemon(&r)
		h.checkPorts(&r)
		h.checkPeers(&r)
	}
	return r.public()
}

// Finding is a result of a check of the host.
type Finding struct {
	control.Finding

	Alarm bool // it is certain enough for the `host` alarm
}

// Sentence joins the evidence and the correction.
func (f Finding) Sentence() string { return f.Evidence + "; " + f.Correction }

// setService marks a finding as one about a whole service, for which no node is to blame.
func (f *Finding) setService(name string) {
	f.Service = name
	f.About = "service:" + name
}

// report collects the findings of one node.
type report struct {
	node     string
	findings []Finding
}

// maxPerCode keeps one cause from being reported for thousands of services.
const maxPerCode = 5

// add adds a finding and returns it. If there are already maxPerCode findings of that code and severity, it adds
// nothing and returns a dummy.
func (r *report) add(severity control.FindingSeverity, code, correction, evidence string, args ...any) *Finding {
	same := 0
	for i := range r.findings {
		if r.findings[i].Code == code && r.findings[i].Severity == severity {
			same++
		}
	}
	if same >= maxPerCode {
		return new(Finding)
	}
	r.findings = append(r.findings, Finding{Finding: control.Finding{
		Severity: severity, Code: code, Node: r.node, Evidence: fmt.Sprintf(evidence, args...), Correction: correction,
	}})
	return &r.findings[len(r.findings)-1]
}

func (r *report) problem(code, correction, evidence string, args ...any) *Finding {
	return r.add(control.SeverityProblem, code, correction, evidence, args...)
}

func (r *report) warn(code, correction, evidence string, args ...any) *Finding {
	return r.add(control.SeverityWarning, code, correction, evidence, args...)
}

func (r *report) unchecked(what string, err error) {
	var module sockets.MissingModuleError
	switch {
	case errors.As(err, &module):
		r.problem("kernel", fmt.Sprintf("modprobe %s && echo %[1]s >> /etc/modules-load.d/rhid.conf", string(module)),
			"%v, so rhid can neither find listeners nor count connections", module)
	case errors.Is(err, os.ErrPermission) && os.Geteuid() != 0:
		r.warn("unchecked", "sudo rhid doctor", "%s could not be checked: %v", what, err)
	default:
		r.warn("unchecked", "journalctl --dmesg --lines 20 # look for a module or a policy that refuses it",
			"%s could not be checked: %v", what, err)
	}
}

func (r *report) public() []control.Finding {
	findings := make([]control.Finding, len(r.findings))
	for i := range r.findings {
		findings[i] = r.findings[i].Finding
	}
	return findings
}

// Unexamined returns the finding for a peer that has not answered the request to examine its host.
func Unexamined(err error) control.Finding {
	return control.Finding{
		Severity: control.SeverityWarning, Code: "unchecked", Cause: "no-answer", Evidence: fmt.Sprint("its host was not examined: ", err),
		Correction: "rhid doctor",
	}
}

// eachVIP iterates over the VIPs of this node's services.
func (h *Host) eachVIP(yield func(*model.Service, netip.Prefix) bool) {
	for _, s := range h.Model.Services {
		for _, vip := range s.Conf.VIPs {
			if !yield(s, vip) {
				return
			}
		}
	}
}

// Quote quotes a name or a path for the shell, so that it is one word in the command of a correction.
func Quote(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,/:@="
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
