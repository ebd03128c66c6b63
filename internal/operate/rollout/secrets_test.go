package rollout

import (
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

func TestRouterSecretChangesOnASiteAtOnce(t *testing.T) {
	cfg := &config.Config{
		Nodes:    []config.Node{{Name: "a1", Site: "a"}, {Name: "a2", Site: "a"}, {Name: "b1", Site: "b"}},
		Services: []config.Service{{Name: "atm", Order: []string{"a1", "a2", "b1"}}},
	}
	for name, tt := range map[string]struct {
		replace []string
		roleOfB role
		refusal string
	}{
		"a site":                    {[]string{"site:a"}, roleUpdate, ""},
		"its nodes":                 {[]string{"a1", "a2"}, roleUpdate, ""},
		"both sites":                {[]string{"site:a", "site:b"}, roleUpdate, "none would be left for atm"},
		"the other site is stopped": {[]string{"site:a"}, roleCopy, "none would be left for atm"},
		"a misspelt site":           {[]string{"site:c"}, roleUpdate, `no node "site:c"`},
	} {
		t.Run(name, func(t *testing.T) {
			r := Rollout{cfg: cfg, ReplaceSecrets: tt.replace}
			err := r.resolveReplaceSecrets()
			for name, role := range map[string]role{"a1": roleUpdate, "a2": roleUpdate, "b1": tt.roleOfB} {
				r.nodes = append(r.nodes, &node{Node: name, Role: role, Drain: slices.Contains(r.ReplaceSecrets, name)})
			}
			if err == nil {
				err = r.checkDrainsLeaveANode()
			}
			if tt.refusal != "" {
				wantError(t, err, tt.refusal)
				return
			}
			must(t, err)
			if diff := cmp.Diff([]string{"a1", "a2"}, r.ReplaceSecrets); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestNodesThatKeepASecretShareOneWarning(t *testing.T) {
	var plan Plan
	plan.warnOfKeptFile("b1", "/password", true)
	plan.warnOfKeptFile("b1", "/token", false)
	plan.warnOfKeptFile("b2", "/password", true)
	want := []string{
		"b1 keeps a different /token; --replace-secrets b1 changes it",
		"b1, b2 keep a different /password; before you use --replace-secrets there, drain their site and update its routers",
	}
	if diff := cmp.Diff(want, plan.Warnings); diff != "" {
		t.Error(diff)
	}
}

// The daemon accepts the text of this preview, as that of the last release would.
func TestDryRunRefusesAnExposedSecret(t *testing.T) {
	p := startPair(t)
	token := p.root + "/token"
	write(t, token, "0123456789abcdef\n")
	must(t, os.Chmod(token, 0o644))
	file := p.fetch(p.a, 0)
	write(t, file, readText(t, file)+`notify: [{name: n, webhook: {url: "http://127.0.0.1:9/", token_file: `+token+"}}]\n")
	r := Rollout{File: file}
	p.equip(&r)
	defer r.Close()
	_, err := r.Prepare()
	wantError(t, err, "chmod 600 "+token)
}

// The daemon refuses a configuration with a secret that every user may read, and a replaced file keeps its mode.
func TestRolloutOfASecretMakesTheConfigurationPrivate(t *testing.T) {
	p := startPair(t)
	for _, h := range p.hosts() {
		must(t, os.Chmod(h.file(), 0o644))
	}
	file := p.fetch(p.a, 0)
	write(t, file, readText(t, file)+`notify: [{name: n, webhook: {url: "http://127.0.0.1:9/?token=hunter2"}}]`+"\n")
	must(t, p.rollOut(Rollout{File: file}))
	p.wantEverywhere("rhid.yaml", "hunter2")
	for _, h := range p.hosts() {
		info, err := os.Stat(h.file())
		must(t, err)
		if mode := info.Mode().Perm(); mode != 0o640 {
			t.Errorf("the file of %s has mode %#o", h.name, mode)
		}
	}
}
