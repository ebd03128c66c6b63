//go:build integration && kernels

package hosts

import (
	"strings"
	"testing"

	"rhid/internal/api/control"
)

func TestKernelStandby(t *testing.T) { compareWithTakeover(t, "nft", 0, 20) }

func TestKernelStandbyVRF(t *testing.T) {
	onHost(t, "modprobe ip_vs")
	p := prepare(t, "", "vrf: blue")
	p.moveToVRF()
	p.start().waitReadiness(control.StandbyReady, "")
	shell(p.lb2, closePort)
	p.waitReadiness(control.StandbyBlocked, "host-firewall")
	shell(p.lb2, reopenPort)
	p.lb2.KillAll("haproxy")
	p.WaitFor("the end of HAProxy", patience, func() bool { return !strings.Contains(p.lb2.Must("ss", "-ltn"), ":9100") })
	p.lb2.Serve(":9100") // outside the VRF
	p.waitReadiness(control.StandbyBlocked, "no-listener")
	shell(p.lb2, "ipvsadm -A -t "+service4+"; ipvsadm -A -t "+service6)
	p.waitReadiness(control.StandbyUntested, "ipvs")
}
