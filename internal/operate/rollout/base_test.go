package rollout

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestFileThatAnOlderReleaseFetched(t *testing.T) {
	const first = "a: 1\nb: 1\n"
	set := func(text, key, value string) string { return strings.Replace(text, key+": 1", key+": "+value, 1) }
	mine, theirs := marked(first, "noon"), marked(first, "one")
	inherited := set(set(mine, "a", "2"), "b", "2")
	type change struct{ who, text string } // without who, it was reloaded by hand
	for name, c := range map[string]struct {
		changes []change
		file    string
		want    string
	}{
		"first edit":            {nil, set(mine, "a", "2"), "accepted"},
		"second edit":           {[]change{{"me", set(mine, "a", "2")}}, set(mine, "a", "3"), "accepted"},
		"third edit":            {[]change{{"me", set(mine, "a", "2")}, {"me", set(mine, "a", "3")}}, set(mine, "a", "4"), "asked"},
		"after their fetch":     {[]change{{"they", set(theirs, "b", "2")}}, set(mine, "a", "3"), "refused"},
		"the same, as UTF-16":   {[]change{{"they", set(theirs, "b", "2")}}, utf16(t, set(mine, "a", "3")), "refused"},
		"after their own file":  {[]change{{"they", set(first, "b", "2")}}, set(mine, "a", "3"), "refused"},
		"the same edit":         {[]change{{"they", set(theirs, "a", "2")}}, set(mine, "a", "2"), "accepted"},
		"an old copy":           {[]change{{"they", set(first, "a", "2")}}, first, "asked"},
		"they inherit the mark": {[]change{{"me", set(mine, "a", "2")}, {"they", inherited}}, set(mine, "a", "3"), "refused"},
		"and reload by hand":    {[]change{{"me", set(mine, "a", "2")}, {"", inherited}}, set(mine, "a", "3"), "refused"},
	} {
		host := &hostState{Files: asFiles(first), Status: new(control.Status), Revisions: []Revision{{Number: 1, Hash: hashOf(asFiles(first))}}}
		for _, change := range c.changes {
			host.Files = asFiles(change.text)
			if change.who != "" {
				host.Revisions = append(host.Revisions, Revision{Number: host.latest() + 1, Who: change.who, Hash: hashOf(host.Files)})
			}
		}
		r := Rollout{File: t.TempDir() + "/rhid.yaml", Who: "me", files: asFiles(c.file), nodes: []*node{{host: host}}}
		var plan Plan
		got := "accepted"
		err := r.checkNotStale(&plan)
		if err != nil {
			got = "refused"
		} else if plan.Losses != nil {
			got = "asked"
		}
		if got != c.want {
			t.Errorf("%s: it is %s, want %s: %v, %q", name, got, c.want, err, plan.Losses)
		}
	}
}

// From its first rollout by this version, such a file has a base like any other.
func TestMarkIsReplacedByABase(t *testing.T) {
	p := startPair(t)
	alice := t.TempDir() + "/rhid.yaml"
	write(t, alice, marked(readText(t, p.a.file()), "noon"))
	for _, step := range []struct{ path, old, now string }{
		{alice, "alice0", "alice1"}, {alice, "alice1", "alice2"}, {alice, "alice2", "alice3"}, {p.b.file(), "bob0", "bob1"},
	} {
		edit(t, step.path, step.old, step.now)
		must(t, p.rollOut(Rollout{File: step.path}))
	}
	wantError(t, p.rollOut(Rollout{File: alice}), stale)
	if again := readText(t, p.fetch(p.a, 0)); strings.Contains(again, "# Fetched") || !strings.Contains(again, "alice3 bob1") {
		t.Errorf("the next fetch returns\n%s", again)
	}
}

// The operator's directory also has the base of the pushed files, whose revisions have numbers of their own.
func TestBaseOfAPushSaysNothingAboutTheConfiguration(t *testing.T) {
	p := startPair(t)
	own := t.TempDir() + "/rhid.yaml"
	write(t, own, readText(t, p.a.file()))
	edit(t, own, "alice0", "alice1")
	must(t, p.rollOut(Rollout{File: own}))
	must(t, savePushBase(filepath.Dir(own), Revision{Number: 1, Hash: "of the pushed files"}))
	edit(t, own, "alice1", "alice2")
	must(t, p.rollOut(Rollout{File: own}))

	fetched := p.fetch(p.a, 0)
	copied := filepath.Dir(fetched) + "/copy.yaml"
	write(t, copied, readText(t, fetched))
	must(t, savePushBase(filepath.Dir(fetched), Revision{Number: 99, Hash: "of the pushed files"}))
	edit(t, own, "bob0", "bob1")
	must(t, p.rollOut(Rollout{File: own}))
	edit(t, copied, "alice2", "alice3")
	wantError(t, p.rollOut(Rollout{File: copied}), "since "+copied+" was fetched as rhid.yaml")
}

func TestFetchKeepsTheLinesAroundAMark(t *testing.T) {
	const head = "nodes: [{name: a, address: 192.0.2.1}]\nservices:\n"
	service := func(name, vip string) string {
		return "  - {name: " + name + ", vips: [" + vip + "], via: [kernel], check: {type: interface, device: lo}}"
	}
	atm := service("atm", "10.255.0.10/32")
	pos := service("pos", "10.255.0.11/32")
	web := service("web", "10.255.0.12/32")
	fetched := marked(head+atm+"\n", "noon")
	above := func(line string) string { return strings.Replace(fetched, "# Fetched", line+"\n# Fetched", 1) }
	for name, running := range map[string]string{
		"below":                   fetched + pos + "\n" + web + "\n",
		"above and below":         above(pos) + web + "\n",
		"after a comment":         above(pos+" # CHG1") + web + "\n",
		"without a final newline": marked(head+atm+"\n"+pos, "noon") + web + "\n",
		"with CRLF":               strings.ReplaceAll(above(pos)+web+"\n", "\n", "\r\n"),
	} {
		text := withoutMark([]byte(running))
		cfg, err := config.Parse("rhid.yaml", text, nil)
		if err != nil || len(cfg.Services) != 3 || strings.Contains(string(text), "# Fetched") {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}

func TestDamagedBaseIsRefused(t *testing.T) {
	path := t.TempDir() + "/rhid.yaml"
	for _, content := range []string{"", "{}", `{"running": `} {
		write(t, path+baseSuffix, content)
		_, err := readBase(path)
		wantError(t, err, "fetch again, or delete it")
	}
}

// Removing a mark may remove only that line and empty ones.
func FuzzWithoutMark(f *testing.F) {
	f.Add("a: 1", "b: 2\n")
	f.Add("a: 1\r\n", "")
	f.Fuzz(func(t *testing.T, above, below string) {
		if strings.Contains(above+below, "# Fetched") {
			return
		}
		got := string(withoutMark([]byte(marked(above, "noon") + below)))
		if !strings.HasSuffix(got, below) || strings.TrimRight(strings.TrimSuffix(got, below), "\r\n") != strings.TrimRight(above, "\r\n") {
			t.Errorf("got %q", got)
		}
		if strings.Trim(above, "\r\n") != "" && !strings.HasSuffix(strings.TrimSuffix(got, below), "\n") {
			t.Errorf("two lines are joined: %q", got)
		}
	})
}
