package lab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rhid/internal/config/strict"
)

// defaultMTU is what containerlab gives a link without an mtu of its own.
const defaultMTU = 9500

// Topology is the subset of a containerlab file that this package supports. Any other key is an error, so that
// none is silently ignored.
type Topology struct {
	Name     string       `yaml:"name"`
	Prefix   *string      `yaml:"prefix"`
	Topology TopologyBody `yaml:"topology"`

	dir string // of the file; bind sources are relative to it
}

// TopologyBody holds nodes and links.
type TopologyBody struct {
	Defaults NodeSpec            `yaml:"defaults"`
	Nodes    map[string]NodeSpec `yaml:"nodes"`
	Links    []LinkSpec          `yaml:"links"`
}

// NodeSpec is one node, or the defaults of all.
type NodeSpec struct {
	Kind       string            `yaml:"kind"`
	Image      string            `yaml:"image"` // only for containerlab; here the host's programs run
	Cmd        string            `yaml:"cmd"`
	Binds      []string          `yaml:"binds"`
	Exec       []string          `yaml:"exec"`
	Env        map[string]string `yaml:"env"`
	Sysctls    map[string]string `yaml:"sysctls"`
	CapAdd     []string          `yaml:"cap-add"`
	Privileged *bool             `yaml:"privileged"`
}

// LinkSpec joins two interfaces, each written "node:interface".
type LinkSpec struct {
	Endpoints []string `yaml:"endpoints"`
	MTU       int      `yaml:"mtu"`
}

// endpoint is one end of a link.
type endpoint struct{ node, iface string }

func (e endpoint) String() string { return e.node + ":" + e.iface }

// ReadTopology reads a containerlab file and merges the defaults into its
// nodes the way containerlab does.
func ReadTopology(file string) (*Topology, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading topology: %w", err)
	}
	abs, err := filepath.Abs(file)
	if err != nil {
		return nil, fmt.Errorf("finding the folder of %s: %w", file, err)
	}
	t, err := parseTopology(file, data)
	if err != nil {
		return nil, err
	}
	t.dir = filepath.Dir(abs)
	return t, nil
}

func parseTopology(file string, data []byte) (*Topology, error) {
	var t Topology
	doc, err := strict.Read(file, data)
	if err != nil {
		return nil, err
	}
	doc.NullIsAbsent = true
	if err := doc.Decode(&t); err != nil {
		return nil, err
	}
	for name, n := range t.Topology.Nodes {
		t.Topology.Nodes[name] = merge(t.Topology.Defaults, n)
	}
	if err := t.problems(); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &t, nil
}

// merge applies a node to the defaults: maps are merged, binds and exec are appended, and other fields are
// replaced if the node sets them.
func merge(d, n NodeSpec) NodeSpec {
	m := n
	m.Kind = cmp.Or(n.Kind, d.Kind)
	m.Image = cmp.Or(n.Image, d.Image)
	m.Cmd = cmp.Or(n.Cmd, d.Cmd)
	m.Binds = slices.Concat(d.Binds, n.Binds)
	m.Exec = slices.Concat(d.Exec, n.Exec)
	m.CapAdd = slices.Concat(d.CapAdd, n.CapAdd)
	m.Env = joinMaps(d.Env, n.Env)
	m.Sysctls = joinMaps(d.Sysctls, n.Sysctls)
	if n.Privileged == nil {
		m.Privileged = d.Privileged
	}
	return m
}

func joinMaps[V any](a, b map[string]V) map[string]V {
	m := make(map[string]V, len(a)+len(b))
	maps.Copy(m, a)
	maps.Copy(m, b)
	return m
}

// problems returns all of the topology's errors.
func (t *Topology) problems() error {
	var errs []error
	bad := func(format string, a ...any) { errs = append(errs, fmt.Errorf(format, a...)) }
	if t.Name == "" {
		bad("name is missing")
	}
	if len(t.Topology.Nodes) == 0 {
		bad("topology.nodes is empty")
	}
	for _, name := range t.names() {
		n := t.Topology.Nodes[name]
		if n.Kind != "linux" {
			bad("node %s: kind %q: only linux is supported", name, n.Kind)
		}
		for _, line := range append([]string{n.Cmd}, n.Exec...) {
			if _, err := splitWords(line); err != nil {
				bad("node %s: %q: %w", name, line, err)
			}
		}
		for _, c := range n.CapAdd {
			if _, ok := capNumbers[capName(c)]; !ok {
				bad("node %s: cap-add: unknown capability %q", name, c)
			}
		}
	}
	seen := map[endpoint]bool{}
	for i, l := range t.Topology.Links {
		ends, err := l.ends()
		if err != nil {
			bad("link %d: %w", i, err)
			continue
		}
		for _, e := range ends {
			if _, ok := t.Topology.Nodes[e.node]; !ok {
				bad("link %d: no node %q", i, e.node)
			}
			if seen[e] {
				bad("link %d: %s is used twice", i, e)
			}
			seen[e] = true
		}
	}
	return errors.Join(errs...)
}

// names returns the node names in order.
func (t *Topology) names() []string {
	var names []string
	for n := range t.Topology.Nodes {
		names = append(names, n)
	}
	slices.Sort(names)
	return names
}

func (l LinkSpec) ends() ([2]endpoint, error) {
	var ends [2]endpoint
	if len(l.Endpoints) != 2 {
		return ends, fmt.Errorf("has %d endpoints, not 2", len(l.Endpoints))
	}
	for i, s := range l.Endpoints {
		node, iface, ok := strings.Cut(s, ":")
		if !ok || node == "" || iface == "" {
			return ends, fmt.Errorf("endpoint %q is not node:interface", s)
		}
		ends[i] = endpoint{node, iface}
	}
	return ends, nil
}

func (l LinkSpec) mtu() int {
	if l.MTU == 0 {
		return defaultMTU
	}
	return l.MTU
}

// bind is one parsed entry of binds.
type bind struct {
	source, target string
	readOnly       bool
}

// parseBind parses "source:target[:options]". A relative source is resolved against dir.
func parseBind(dir, s string) (bind, error) {
	parts := strings.Split(s, ":")
	if len(parts) < 2 || len(parts) > 3 || parts[0] == "" || !strings.HasPrefix(parts[1], "/") {
		return bind{}, fmt.Errorf("bind %q is not source:/target[:ro]", s)
	}
	b := bind{source: parts[0], target: filepath.Clean(parts[1])}
	if !filepath.IsAbs(b.source) {
		b.source = filepath.Join(dir, b.source)
	}
	if len(parts) == 3 {
		for o := range strings.SplitSeq(parts[2], ",") {
			if o != "ro" && o != "rw" {
				return bind{}, fmt.Errorf("bind %q: unknown option %q", s, o)
			}
			if o == "ro" {
				b.readOnly = true
			}
		}
	}
	return b, nil
}
