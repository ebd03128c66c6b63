package rollout

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

const steered = `include: [teams/*.yaml]
cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
sites: [{name: s, routers: [{address: 192.0.2.9, asn: 65000, password_file: /etc/rhid/bgp.password}]}]
nodes: [{name: a, site: s, address: 192.0.2.1}, {name: b, site: s, address: 192.0.2.2}]
dns:
  listen: ["self:53"]
  clients: {file: /srv/rhid-test/clients.csv}
  zones:
    - zone: bank.example
      nameservers: {ns1: [192.0.2.53]}
      names: [{name: atm, services: [atm], answers: [{address: 192.0.2.80, site: s}]}]
`

func (r *Rollout) hostWith(secrets map[string]string) *hostState {
	h := &hostState{Path: "/etc/rhid/rhid.yaml", Fingerprints: map[string]fingerprint{}}
	for path, content := range secrets {
		h.Fingerprints[path] = fingerprint{Sum: r.sum([]byte(content))}
	}
	return h
}

// agentWith returns a connection to a stand-in for an agent, which sends each of these secrets on request.
func agentWith(t *testing.T, secrets map[string]string) *connection {
	t.Helper()
	// Real pipes have buffers, as with ssh. A decoder may leave the newline behind a message unread.
	in, toAgent, err := os.Pipe()
	must(t, err)
	fromAgent, out, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(toAgent.Close(), in.Close(), out.Close(), fromAgent.Close())) })
	go func() {
		requests := json.NewDecoder(in)
		for r := new(request); requests.Decode(r) == nil; {
			answer := reply{Files: []file{{Path: r.Text, Content: []byte(secrets[r.Text])}}}
			if json.NewEncoder(out).Encode(answer) != nil {
				return
			}
		}
	}()
	return &connection{requests: toAgent, replies: json.NewDecoder(fromAgent)}
}

// Node a runs, with a rotated key. Node b is new, and has a key of an earlier life.
func TestFilesOfARunningAndANewNode(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"rhid.yaml": steered, "clients.csv": "clients", "gossip.keys": "first key", "bgp.password": "local password",
		"teams/atm.yaml": "services: [{name: atm, vips: [10.255.0.10/32], check: {type: interface, device: lo}}]",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	r := Rollout{File: filepath.Join(dir, "rhid.yaml")}
	if err := r.load(); err != nil {
		t.Fatal(err)
	}
	const path, key = "/etc/rhid/rhid.yaml", "/var/lib/rhid/gossip.keys"
	a, b := r.nodes[0], r.nodes[1]
	a.Role = roleUpdate
	a.host = r.hostWith(map[string]string{key: "rotated key"})
	a.agent = agentWith(t, map[string]string{key: "rotated key"})
	b.Role = roleStart
	b.host = r.hostWith(map[string]string{key: "stale key"})
	a.host.Status = new(control.Status)
	common := []string{
		path + " include", "/etc/rhid/teams/atm.yaml services", "/srv/rhid-test/clients.csv clients", "/etc/rhid/bgp.password local password",
	}
	for i, want := range [][]string{common, append(common, key+" rotated key")} {
		n := r.nodes[i]
		var err error
		n.Files, err = r.filesFor(n)
		err = errors.Join(err, r.planSecrets(n, new(Plan)), r.fetchSecrets())
		var got []string
		for _, f := range n.Files {
			start, _, _ := strings.Cut(string(f.Content), ":")
			got = append(got, f.Path+" "+start)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %v\n%s", n.Node, err, diff)
		}
	}
	if err := os.Remove(filepath.Join(dir, "clients.csv")); err != nil {
		t.Fatal(err)
	}
	if _, err := r.filesFor(a); err == nil || !strings.Contains(err.Error(), "put that file at "+dir) {
		t.Errorf("without the client file: %v", err)
	}
}

func TestEveryClientFileIsCopied(t *testing.T) {
	for clients, want := range map[string][]string{
		"": nil,
		"clients: {file: /srv/own.csv, files: [{mmdb: /srv/asn.mmdb}, {file: /srv/own.csv}]}": {"own.csv", "asn.mmdb"},
		"clients: {files: [{file: /srv/v4/cn.txt}, {file: /srv/v6/cn.txt}]}":                  {"v4/cn.txt", "v6/cn.txt"},
	} {
		dir := t.TempDir()
		contents := map[string]string{
			"rhid.yaml":      strings.Replace(steered, "clients: {file: /srv/rhid-test/clients.csv}", clients, 1),
			"teams/atm.yaml": "services: [{name: atm, vips: [10.255.0.10/32], check: {type: interface, device: lo}}]",
			"gossip.keys":    "key", "bgp.password": "password", "cn.txt": "of neither family",
		}
		for _, name := range want {
			contents[name] = name
		}
		for name, content := range contents {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		r := Rollout{File: filepath.Join(dir, "rhid.yaml")}
		if err := r.load(); err != nil {
			t.Fatal(err)
		}
		for _, n := range r.nodes {
			n.host = &hostState{Path: "/etc/rhid/rhid.yaml"}
		}
		files, err := r.filesFor(r.nodes[0])
		var got []string
		for _, f := range files {
			if f.Path == "/srv/"+string(f.Content) {
				got = append(got, string(f.Content))
			}
		}
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: %v\n%s", clients, err, diff)
		}
	}
}

func TestChangedSecretIsAppliedOrRefused(t *testing.T) {
	const password = "/etc/rhid/bgp.password"
	for _, c := range []struct {
		name, local, onB string
		replace          []string
		want             string
	}{
		{"the same, with CRLF", "old\r\n", "old", nil, ""},
		{"changed", "new", "old", nil, "add --replace-secrets a"},
		{"changed for this node", "new", "old", []string{"a"}, "drained with " + password},
		{"changed for another", "new", "old", []string{"b"}, "a keeps a different " + password},
		{"half-way", "new", "new", nil, "a keeps a different " + password},
	} {
		dir := t.TempDir()
		text, _, _ := strings.Cut(steered, "dns:")
		text = strings.Replace(text, "include: [teams/*.yaml]", strings.Split(single, "\n")[1], 1)
		r := Rollout{File: dir + "/rhid.yaml", ReplaceSecrets: c.replace}
		if err := errors.Join(os.WriteFile(r.File, []byte(text), 0o600), os.WriteFile(dir+"/bgp.password", []byte(c.local), 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := r.load(); err != nil {
			t.Fatal(err)
		}
		for i, own := range []string{"old\n", c.onB} {
			r.nodes[i].Role = roleUpdate
			r.nodes[i].host = r.hostWith(map[string]string{password: own, "/var/lib/rhid/gossip.keys": "key"})
		}
		var plan Plan
		a := r.nodes[0]
		if err := r.planSecrets(a, &plan); err != nil {
			plan.warn(err.Error())
		}
		if a.Drain {
			plan.warn("drained with " + strings.Join(a.newSecrets(), " "))
		}
		if got := strings.Join(plan.Warnings, "; "); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

const withWeb = `cluster: {key_file: /var/lib/rhid/gossip.keys}
nodes: [{name: a, address: 192.0.2.1}, {name: b, address: 192.0.2.2}]
web:
  listen: "self:9152"
  tls: {cert_file: /srv/rhid-test/web.crt, key_file: /srv/rhid-test/web.key}
  viewer: {token_file: /srv/rhid-test/viewer.token}
notify: [{name: chat, webhook: {url: "http://127.0.0.1/", template_file: /srv/rhid-test/body.tmpl}}]
services:
  - {name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tls, address: "self:443", ca_file: /srv/rhid-test/ca.crt}}
`

func TestCredentialsOfANode(t *testing.T) {
	const vault = "$ANSIBLE_VAULT;1.1;AES256\n6162\n"
	all := []string{"body.tmpl old", "ca.crt old", "gossip.keys old private", "viewer.token old private", "web.crt old", "web.key old private"}
	for _, c := range []struct {
		name    string
		lost    bool
		local   map[string]string
		replace []string
		want    []string
		message string
	}{
		{name: "nothing changes"},
		{name: "lost", lost: true, want: all},
		{name: "lost, and a certificate was left without its key", lost: true, local: map[string]string{"web.crt": "expired"}, want: all},
		{
			name: "renewed", local: map[string]string{"web.crt": "new", "web.key": "new"}, replace: []string{"a", "b"},
			want: []string{"web.crt new", "web.key new private"},
		},
		{name: "renewed, without the flag", local: map[string]string{"web.crt": "new"}, message: "--replace-secrets b changes it"},
		{name: "a vault file to install", lost: true, local: map[string]string{"viewer.token": vault}, message: "ansible-vault"},
		{name: "a vault file as the new one", local: map[string]string{"viewer.token": vault}, replace: []string{"b"}, message: "ansible-vault"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir+"/rhid.yaml", withWeb)
			for name, content := range c.local {
				write(t, filepath.Join(dir, name), content)
			}
			r := Rollout{File: dir + "/rhid.yaml", ReplaceSecrets: c.replace}
			must(t, r.load())
			files := map[string]string{}
			for _, path := range r.inspection().Compare {
				files[path] = "old"
			}
			for _, n := range r.nodes {
				n.Role = roleUpdate
				n.host = r.hostWith(files)
				n.agent = agentWith(t, files)
				n.host.Status = new(control.Status)
			}
			b := r.nodes[1]
			if c.lost {
				b.Role = roleStart
				b.host = r.hostWith(nil)
			}
			var plan Plan
			var err error
			b.Files, err = r.dataFor(b)
			must(t, err)
			if err := errors.Join(r.planSecrets(b, &plan), r.fetchSecrets()); err != nil {
				plan.warn(err.Error())
			}
			if got := strings.Join(plan.Warnings, "; "); !strings.Contains(got, c.message) || (got == "") != (c.message == "") {
				t.Errorf("got the message %q, want %q", got, c.message)
			}
			var got []string
			for _, f := range b.Files {
				description := filepath.Base(f.Path) + " " + string(f.Content)
				if f.Private {
					description += " private"
				}
				got = append(got, description)
			}
			if diff := cmp.Diff(c.want, sortedSet(got)); diff != "" && c.message == "" {
				t.Error(diff)
			}
		})
	}
}

func TestNodeThatHandsOverIsOrderedAsAStandby(t *testing.T) {
	for state, first := range map[string]string{"awaiting-successor": "b", "awaiting-proof": "b", "blocked": "a", "backup": "a"} {
		web := []string{"web"}
		r := &Rollout{
			before: &control.Status{
				Cluster:  &control.Cluster{Nodes: []control.Node{{Name: "a", Announcing: web}, {Name: "b", Announcing: web}}},
				Services: []control.Service{{Name: "web", Handovers: []control.Handover{{Node: "b", State: state}}}},
			},
			nodes: []*node{{Node: "a", Role: roleUpdate}, {Node: "b", Role: roleUpdate}},
		}
		r.sortSteps()
		if got := r.nodes[0].Node; got != first {
			t.Errorf("while b is in the state %s, %s comes first, want %s", state, got, first)
		}
	}
}
