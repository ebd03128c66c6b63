package doctor

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/operate/rollout/pushed"
	"rhid/internal/test/testfile"
)

func TestPushedFilesNameTheOddNode(t *testing.T) {
	nodes := PushedFiles{"new": pushed.Read(os.DevNull)}
	for node, revision := range map[string]int{"current": 2, "edited": 2, "old": 1} {
		record := filepath.Join(t.TempDir(), "record")
		installed := filepath.Join(t.TempDir(), "haproxy.cfg")
		testfile.Write(t, installed, "pushed", 0o644)
		if err := pushed.Write(record, revision, map[string][]byte{installed: []byte("pushed")}); err != nil {
			t.Fatal(err)
		}
		if node == "edited" {
			testfile.Write(t, installed, "by hand", 0o644)
		}
		nodes[node] = pushed.Read(record)
	}
	var got []string
	for _, f := range nodes.Findings() {
		got = append(got, f.Node+" "+f.Cause)
	}
	if diff := cmp.Diff([]string{"edited edited", "new missed", "old missed"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if findings := (PushedFiles{"a": {}, "b": {}}).Findings(); findings != nil {
		t.Errorf("a cluster that is not pushed to has findings: %v", findings)
	}
}
