package identity

import (
	"testing"

	"rhid/internal/sys/state"
)

func TestSignatureIsBoundToStoredKeyClusterAndStamp(t *testing.T) {
	load := func(cluster, dir string) *Keys {
		key, err := LoadOrCreate(state.NewDir(dir))
		if err != nil {
			t.Fatal(err)
		}
		return &Keys{Cluster: cluster, Private: key}
	}
	const record = `{"load":1}`
	dir := t.TempDir()
	signed := load("a", dir).SignRecord([]byte("v1"), []byte(record))
	for name, tt := range map[string]struct {
		keys  *Keys
		stamp string
		want  bool
	}{
		"after a restart": {load("a", dir), "v1", true},
		"other stamp":     {load("a", dir), "v2", false},
		"other cluster":   {load("b", dir), "v1", false},
		"other key":       {load("a", t.TempDir()), "v1", false},
	} {
		if got := tt.keys.VerifyRecord(tt.keys.Public(), []byte(tt.stamp), signed); got != tt.want {
			t.Errorf("%s: verified %t, want %t", name, got, tt.want)
		}
	}
	if got := string(StripSignature(signed)); got != record {
		t.Errorf("stripped to %s", got)
	}
}
