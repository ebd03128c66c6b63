package journal

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// memberOf takes the peers as NAME@ADDRESS.
func memberOf(cluster, node string, peers ...string) Member {
	m := Member{Cluster: cluster, Node: node, Peers: map[string]string{}}
	for _, peer := range peers {
		name, address, _ := strings.Cut(peer, "@")
		m.Peers[name] = address
	}
	return m
}

func TestJournalOfAnotherClusterIsSetAside(t *testing.T) {
	pair := memberOf("test", "c", "t@9")
	for name, tt := range map[string]struct {
		before, now Member
		isSetAside  bool
	}{
		"restarted":                       {pair, pair, false},
		"cluster renamed":                 {pair, memberOf("bank", "c", "t@9"), false},
		"nodes renamed":                   {pair, memberOf("test", "x", "y@9"), false},
		"nodes renumbered":                {pair, memberOf("test", "c", "t@1"), false},
		"peer replaced":                   {pair, memberOf("test", "c", "a@1"), false},
		"peers added":                     {pair, memberOf("test", "c", "t@9", "a@1", "b@2"), false},
		"peer retired":                    {pair, memberOf("test", "c"), false},
		"single node renamed":             {memberOf("test", "c"), memberOf("bank", "x"), false},
		"single node gets peers":          {memberOf("test", "c"), memberOf("test", "c", "a@1", "b@2"), false},
		"single node joins":               {memberOf("test", "c"), memberOf("bank", "c", "a@1"), true},
		"joins":                           {pair, memberOf("bank", "c", "a@1"), true},
		"joins nodes of the same names":   {pair, memberOf("bank", "c", "t@1"), true},
		"joins a cluster of the name":     {pair, memberOf("test", "c", "a@1", "b@2"), true},
		"joins under another name":        {pair, memberOf("test", "b", "a@1"), true},
		"upgraded":                        {Member{}, memberOf("bank", "c", "t@9", "a@1"), false},
		"joins with the journal of 0.6.0": {Member{}, memberOf("bank", "c", "a@1", "b@2"), true},
	} {
		t.Run(name, func(t *testing.T) {
			past := shortRecords(2, time.Hour)
			past[0].Node = "c"
			past[1].Node = "t"
			if _, hasPeer := tt.before.Peers["t"]; !hasPeer && tt.before.Node != "" {
				past = past[:1]
			}
			f := files{dir: t.TempDir(), keep: plenty, member: tt.before}
			valueOf(t, f.open)
			must(t, f.append(past, nil))
			f.close()

			j := OpenAs(f.dir, tt.now, plenty, quiet())
			<-j.loaded
			offered := valueOf(t, func() (ArchiveAnswer, error) {
				return j.Answer(ArchiveRequest{Before: idAt(time.Now().Add(-CopyTime))})
			})
			isInMemory := slices.ContainsFunc(j.Recent(), func(r Record) bool { return r.Kind == "alarm" })
			must(t, j.Close(t.Context()))
			isReported := len(sharedKeys(t, f.dir)) > 0
			if isKept := !tt.isSetAside; isReported != isKept || isInMemory != isKept || (len(offered.Days) > 0) != isKept {
				t.Errorf("the past is in reports: %v, in memory: %v, offered: %v; want %v", isReported, isInMemory, offered.Days, isKept)
			}
			wantIntact(t, f.dir)
			if tt.isSetAside {
				folder := valueOf(t, func() ([]string, error) { return filepath.Glob(f.dir + "/other-cluster-*") })[0]
				wantIntact(t, folder)
				if got := len(sharedKeys(t, folder)); got != len(past) {
					t.Errorf("%d records were set aside, want %d", got, len(past))
				}
			}
		})
	}
}
