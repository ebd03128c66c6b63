package rollout

import (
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
	a.Role, a.host = roleUpdate, &hostState{Path: path, Status: new(control.Status), Secrets: map[string][]byte{key: []byte("rotated key")}}
	b.Role, b.host = roleStart, &hostState{Path: path, Secrets: map[string][]byte{key: []byte("stale key")}}
	common := []string{
		path + " include", "/etc/rhid/teams/atm.yaml services", "/srv/rhid-test/clients.csv clients", "/etc/rhid/bgp.password local password",
	}
	for n, want := range map[*node][]string{a: common, b: append(common, key+" rotated key")} {
		files, err := r.filesFor(n)
		var got []string
		for _, f := range files {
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
