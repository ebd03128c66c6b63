//go:build integration

package rollout

import (
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

func TestRolloutOfProtectedRemovals(t *testing.T) {
	t.Parallel()
	f := bootPair(t)
	f.runSecondDay(f.protectRemovals)
}

// protectRemovals applies an old file, which lacks a service and turns the protection off, in each way that there is.
func (f *fleet) protectRemovals() {
	const pos = "  - {name: pos, vips: [10.255.0.20/32], ports: [8080], order: [lb-1, lb-2], check: {type: interface, device: lo}}\n"
	old := f.config
	protected := f.edit("allow: [10.255.0.10/32]", "allow: [10.255.0.0/24]", "confirm_removals: false\n", "",
		"\n# For Prometheus", pos+"\n# For Prometheus")
	f.configureRouter(protected)
	f.succeed(protected, "")
	f.awaitRest()
	standby := f.hosts[1]
	digest := f.status(standby).Config.Digest
	refusal := []string{"REMOVES service pos", "REMOVES the protection", "add --yes", "nothing was changed"}

	f.underLoad(func() {
		f.fail(old, "rhid.yaml", refusal...)
		f.fail(old+"journal: {max_age: 1000h}\n", "rhid.yaml", refusal...) // it needs a restart, so no daemon previews it
		f.fail(old, "--revision 1 --from 10.1.0.11", refusal...)

		for _, h := range f.hosts {
			testfile.Write(f.t, h.File("/etc/rhid/rhid.yaml"), old, 0o644)
		}
		f.fail(old, "rhid.yaml --no-copy", "REMOVES service pos", "add --yes")
		testfile.Write(f.t, f.hosts[0].File("/etc/rhid/rhid.yaml"), protected, 0o644)

		f.want(standby, "rhid reload --dry-run", true, "REMOVES service pos")
		f.want(standby, `echo n | script -qec "rhid reload" /dev/null`, false, "[y/N]", "cancelled")
		f.want(standby, "rhid reload", false, "it removes service pos", "rhid reload --yes")
		f.want(standby, "systemctl reload rhid", false)
		standby.Run("systemctl restart rhid")
		if config := f.status(standby).Config; config.Digest != digest || !strings.Contains(config.LastError, "it removes service pos") {
			f.t.Errorf("after a restart with the refused file: %+v", config)
		}
		f.awaitRest()
		f.want(standby, `echo y | script -qec "rhid reload" /dev/null`, true, "[y/N]", "is in force")

		f.fail(old, "rhid.yaml", "add --yes") // lb-1 is still protected
		f.succeed(old, "--yes")
	})
	if s := f.status(f.hosts[0]); len(s.Services) != 1 || s.Config.ConfirmRemovals {
		f.t.Errorf("after the confirmed removal: %d services, %+v", len(s.Services), s.Config)
	}
}
