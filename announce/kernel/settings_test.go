package kernel

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Validation keeps rhid cleanup from removing other programs' routes.
func TestSettingsValidate(t *testing.T) {
	const owned, label = "protocol number %d belongs to the kernel or to a routing daemon", "label %q is not lo: and 1 to 12 characters"
	for _, tt := range []struct {
		protocol int
		label    string
		want     string
	}{
		{151, "lo:rhid", "<nil>"},
		{2, "lo:rhid", fmt.Sprintf(owned, 2)},     // the kernel's
		{12, "lo:rhid", fmt.Sprintf(owned, 12)},   // BIRD's
		{188, "lo:rhid", fmt.Sprintf(owned, 188)}, // FRR's
		{256, "lo:rhid", fmt.Sprintf(owned, 256)},
		{151, "rhid", fmt.Sprintf(label, "rhid")},
		{151, "lo:1234567890123", fmt.Sprintf(label, "lo:1234567890123")},
		{0, "", fmt.Sprintf(owned, 0) + "\n" + fmt.Sprintf(label, "")},
	} {
		err := Settings{Protocol: tt.protocol, Label: tt.label}.Validate()
		if diff := cmp.Diff(tt.want, fmt.Sprint(err)); diff != "" {
			t.Errorf("%d, %s (-want +got):\n%s", tt.protocol, tt.label, diff)
		}
	}
}

func TestSysctlProblems(t *testing.T) {
	tests := []struct {
		ignore, announce string
		want             []string
	}{
		{"1\n", "2\n", nil},
		{"2\n", "2\n", nil},
		{"0\n", "2\n", []string{"net.ipv4.conf.all.arp_ignore is 0: the host answers ARP for VIPs on lo on all its links; set it to 1"}},
		{"8\n", "1\n", []string{
			"net.ipv4.conf.all.arp_ignore is 8: the host answers ARP for VIPs on lo on all its links; set it to 1",
			"net.ipv4.conf.all.arp_announce is 1: the host may name a VIP as sender of its ARP requests; set it to 2",
		}},
	}
	for _, tt := range tests {
		root := t.TempDir()
		dir := filepath.Join(root, "net/ipv4/conf/all")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		for name, v := range map[string]string{"arp_ignore": tt.ignore, "arp_announce": tt.announce} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(v), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, p := range sysctlProblems(root) {
			got = append(got, p.Text)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("arp_ignore %q, arp_announce %q (-want +got):\n%s", tt.ignore, tt.announce, diff)
		}
	}
	if got := sysctlProblems(t.TempDir()); len(got) != 2 {
		t.Errorf("without /proc: %q", got)
	}
}
