package rollout

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/async"
	"rhid/internal/test/sim/seeds"
)

// draft is an operator's copy of the pair's files.
type draft struct {
	t    *testing.T
	main string
}

func (d draft) add(name, content string) {
	write(d.t, filepath.Join(filepath.Dir(d.main), name), content)
}

// toggle adds a line to the main file, or removes it again.
func (d draft) toggle(line string) {
	text := readText(d.t, d.main)
	if strings.Contains(text, line) {
		write(d.t, d.main, strings.Replace(text, line, "", 1))
	} else {
		write(d.t, d.main, line+text)
	}
}

// draftChanges are the edits that a random rollout combines. Each gets the number of its round.
func draftChanges() map[string]func(d draft, round int) {
	return map[string]func(draft, int){
		"description": func(d draft, round int) { edit(d.t, d.main, "bob0", fmt.Sprint("bob0 ", round)) },
		"order": func(d draft, _ int) {
			write(d.t, d.main, strings.NewReplacer("[a, b]", "[b, a]", "[b, a]", "[a, b]").Replace(readText(d.t, d.main)))
		},
		"journal": func(d draft, _ int) { d.toggle("journal: {max_megabytes: 32}\n") },
		"web with a secret": func(d draft, _ int) {
			d.toggle("web: {listen: \"self:19152\", viewer: {token_file: \"${dir}/viewer.token\"}}\n")
			d.add("viewer.token", "0123456789abcdef0123\n")
		},
		"template and secret": func(d draft, round int) {
			d.toggle(`notify: [{name: chat, webhook: {url: "http://${address}:9/", ` +
				`template_file: "${dir}/body.tmpl", token_file: "${dir}/chat.token"}}]` + "\n")
			d.add("body.tmpl", fmt.Sprint("{{json .Text}} ", round))
			d.add("chat.token", "0123456789abcdef4567\n")
		},
		"include": func(d draft, round int) {
			if retired := filepath.Dir(d.main) + "/more/notes.yaml"; os.Remove(retired) != nil {
				d.add("more/notes.yaml", fmt.Sprintf("checks: {spare%d: {type: interface, device: lo}}\n", round))
			}
		},
		"blank line in the client file": func(d draft, round int) { d.add("clients.csv", firstClients+strings.Repeat("\n", round+1)) },
	}
}

// The rollout takes the steps of its dry run, and moves only the services that the dry run names.
func TestRandomChangesMatchTheirDryRun(t *testing.T) {
	seeds.Run(t, 3, func(t *testing.T, seed uint64) {
		p := startPair(t)
		random := rand.New(rand.NewPCG(seed, 0))
		d := draft{t, p.fetch(p.a, 0)}
		d.toggle("include: [more/*.yaml]\n")
		d.add("more/keep.yaml", "checks: {keep: {type: interface, device: lo}}\n")
		edit(t, d.main, "    order:", "    failback: {delay: 0s}\n    order:")
		for _, h := range p.hosts() {
			edit(t, d.main, "dir: "+h.dir, "address: "+h.address+", dir: "+h.dir)
		}
		p.compareWithDryRun(d.main)
		changes := draftChanges()
		for round := range 3 {
			for _, name := range slices.Sorted(maps.Keys(changes)) {
				if random.IntN(3) == 0 {
					t.Logf("round %d: %s", round, name)
					changes[name](d, round)
				}
			}
			p.compareWithDryRun(d.main)
		}
	})
}

func TestRestartWithANewSecretIsInTheDryRun(t *testing.T) {
	p := startPair(t)
	d := draft{t, p.fetch(p.a, 0)}
	edit(t, d.main, "    order:", "    failback: {delay: 0s}\n    order:")
	draftChanges()["web with a secret"](d, 0)
	p.compareWithDryRun(d.main)
	if p.a.starts.Load() != 2 || p.b.starts.Load() != 2 {
		t.Errorf("the daemons have started %d and %d times, want twice", p.a.starts.Load(), p.b.starts.Load())
	}
}

// hostMark records what a host's daemon has done so far.
type hostMark struct {
	starts int32
	status control.Status
}

func (p *pair) mark(h *testHost) hostMark {
	status, err := h.client.Status(p.t.Context())
	must(p.t, err)
	return hostMark{h.starts.Load(), status}
}

// compareWithDryRun rolls a file out, and compares what the daemons do with what a dry run has said.
func (p *pair) compareWithDryRun(path string) {
	t := p.t
	before := map[string]hostMark{"a": p.mark(p.a), "b": p.mark(p.b)}
	dry, err := p.dryRun(Rollout{File: path})
	must(t, err)
	r := Rollout{File: path}
	p.equip(&r)
	defer r.Close()
	plan, err := r.Prepare()
	must(t, err)
	if diff := cmp.Diff(dry.Steps, plan.Steps); diff != "" {
		t.Errorf("the steps differ (-dry run +rollout):\n%s", diff)
	}
	must(t, r.Run(t.Context()))
	effect := dry.Outlook.Services[0]
	t.Logf("steps %q; moves: %t, to %s", dry.Steps, effect.Moves, effect.After)
	p.awaitActive(effect.After[0])
	for _, step := range dry.Steps {
		h := map[string]*testHost{"a": p.a, "b": p.b}[step.Node]
		old := before[h.name]
		now := p.mark(h)
		did := actionNone
		if now.starts != old.starts {
			did = "drain, restart, undrain"
		} else if !now.status.Config.Loaded.Equal(old.status.Config.Loaded) {
			did = "reload"
		}
		if said, _, _ := strings.Cut(step.Action, ";"); said != did {
			t.Errorf("%s: the dry run said %q, and the rollout did %q", h.name, said, did)
		}
		hasStayed := now.status.Services[0].Since.Equal(old.status.Services[0].Since)
		if h.name == effect.Before[0] && hasStayed == effect.Moves {
			t.Errorf("the dry run said that atm moves: %t; it has stayed on %s: %t", effect.Moves, h.name, hasStayed)
		}
	}
}

// awaitActive waits until both nodes are ready, and see that only the given node has the first service.
func (p *pair) awaitActive(node string) {
	p.awaitRest()
	for _, h := range p.hosts() {
		for began := time.Now(); async.Sleep(p.t.Context(), 50*time.Millisecond); {
			holders := p.mark(h).status.Services[0].Holders
			if len(holders) == 1 && holders[0].Node == node {
				break
			}
			if time.Since(began) > 20*time.Second {
				p.t.Fatalf("%s sees the holders %+v, want %s", h.name, holders, node)
			}
		}
	}
}

func TestDryRunNamesAMoveToANewNode(t *testing.T) {
	p := startPair(t)
	path := p.fetch(p.a, 0)
	edit(t, path, "[a, b]", "[c, a, b]")
	edit(t, path, "dns:\n", "  - {name: c, site: main, address: 127.0.0.3, vars: {dir: /c}}\ndns:\n")
	plan, err := p.dryRun(Rollout{File: path, Skip: []string{"c"}})
	must(t, err)
	if effect := plan.Outlook.Services[0]; !effect.Moves || !slices.Equal(effect.After, []string{"c"}) {
		t.Errorf("got %+v, want a move to c", effect)
	}
}

func TestOnlyServicesWithoutKeepConnectionsAreReset(t *testing.T) {
	paths := control.Paths{{VIP: netip.MustParsePrefix("10.255.0.10/32")}}
	n := &node{Node: "a", Restart: true, keepsTunnel: true, host: &hostState{Status: &control.Status{
		Cluster: &control.Cluster{Nodes: []control.Node{{Name: "a", Announcing: []string{"keeps", "starts", "stops"}}}},
		Services: []control.Service{
			{Name: "keeps", Paths: paths, KeepConnections: true}, {Name: "starts", Paths: paths},
			{Name: "stops", Paths: paths, KeepConnections: true}, {Name: "elsewhere", Paths: paths},
		},
	}}}
	n.cfg = &config.Config{Services: []config.Service{
		{Name: "keeps", KeepConnections: new(true)}, {Name: "starts", KeepConnections: new(true)},
	}}
	if got := describeUpdate(n); !strings.HasSuffix(got, "connections of starts, stops") {
		t.Error(got)
	}
}

func TestTemplateWithAnUnknownFieldIsRefusedButStarts(t *testing.T) {
	p := startPair(t)
	d := draft{t, p.fetch(p.a, 0)}
	d.toggle(`notify: [{name: chat, webhook: {url: "http://` + p.a.address + `:9/", template_file: "${dir}/body.tmpl"}}]` + "\n")
	const body = "{{range .Alerts}}{{if .Drill}}{{.Nmae}}{{end}}{{end}}"
	d.add("body.tmpl", body)
	_, err := p.dryRun(Rollout{File: d.main})
	wantError(t, err, "no field .Nmae")

	write(t, p.b.file(), readText(t, d.main))
	write(t, p.b.dir+"/body.tmpl", body)
	_, err = p.b.client.ReloadWith(t.Context(), control.ReloadRequest{})
	wantError(t, err, "no field .Nmae")
	must(t, p.b.runProgram(t.Context(), "systemctl", "restart"))
}
