package compat

import (
	"encoding/json"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rhid/internal/config"
)

// TestExamplesLoad covers the example files of every release. The only refusal allowed is that of a password
// without tls, which must name the correction.
func TestExamplesLoad(t *testing.T) {
	if recording() { // TestExampleConfigurations records them
		return
	}
	t.Parallel()
	forEachRelease(t, "examples", func(t *testing.T, dir string) {
		for _, file := range glob(t, dir+"/*.yaml") {
			checked := run(t, "config check --no-files "+file)
			if checked.exitCode == 0 {
				continue
			}
			for line := range strings.SplitSeq(strings.TrimSpace(checked.stderr), "\n") {
				if !strings.Contains(line, "has a password and no tls") || !strings.Contains(line, "add tls: ") {
					t.Errorf("%s is refused: %s", file, line)
				}
			}
		}
	})
}

// TestExampleConfigurations checks that the latest release's examples resolve to the same
// values, which covers the defaults that are computed from other keys.
func TestExampleConfigurations(t *testing.T) {
	t.Parallel()
	withLatestRelease(t, "examples", func(t *testing.T, dir string) {
		if recording() {
			copyDir(t, sourceDir()+"/packaging/examples", dir)
			writeFile(t, dir+"/reference.yaml", readManual(t, "reference.yaml"))
			for _, file := range glob(t, sourceDir()+"/lab/containerlab/*/rhid.yaml") {
				writeFile(t, dir+"/lab-"+filepath.Base(filepath.Dir(file))+".yaml", readFile(t, file))
			}
		}
		for _, file := range glob(t, dir+"/*.yaml") {
			var example struct{ Nodes []struct{ Name string } }
			check(t, yaml.Unmarshal([]byte(readFile(t, file)), &example))
			var resolved map[string]any
			check(t, yaml.Unmarshal([]byte(mustRun(t, "config show --node "+example.Nodes[0].Name+" "+file)), &resolved))
			if services, ok := resolved["services"].([]any); ok {
				resolved["services"] = services[:min(len(services), 8)] // the largest example repeats itself
			}
			f := facts{}
			f.addValues("", resolved)
			cfg, err := config.LoadAlone(file, "")
			check(t, err)
			f.addf("digest %s", cfg.Written.Digest) // both ends of a rollout compute it
			f.verify(t, strings.TrimSuffix(file, ".yaml")+".txt")
		}
	})
}

func configDigest(t *testing.T, file string) string {
	t.Helper()
	var checked struct{ Digest string }
	check(t, json.Unmarshal([]byte(mustRun(t, "config check --no-files -o json "+file)), &checked))
	return checked.Digest
}

func TestConfigurationKeys(t *testing.T) {
	t.Parallel()
	var root schema
	check(t, json.Unmarshal([]byte(mustRun(t, "config schema")), &root))
	w := schemaWalker{definitions: root.Definitions, facts: facts{}}
	w.walk("", &root, nil)
	withLatestRelease(t, "config-keys.txt", w.facts.verify)
}

// schema is the subset of JSON Schema that describes keys, types and defaults.
type schema struct {
	Ref                  string             `json:"$ref"`
	Definitions          map[string]*schema `json:"$defs"`
	Properties           map[string]*schema
	AdditionalProperties json.RawMessage // a schema or false
	Items, If, Then      *schema
	AnyOf, OneOf, AllOf  []*schema
	Type, Default, Const any
	Enum                 []any
}

// schemaWalker names keys by their path, since definitions are named after internal Go types.
type schemaWalker struct {
	definitions map[string]*schema
	facts       facts
}

func (w schemaWalker) walk(key string, s *schema, parents []*schema) {
	if s == nil || slices.Contains(parents, s) {
		return
	}
	parents = append(parents, s)
	if len(s.AllOf) > 0 && s.Properties["type"] != nil {
		// A check is allowed in many places: list its keys once.
		w.facts.addf("%s is a check", key)
		if key = "check"; w.facts[key] {
			return
		}
		w.facts[key] = true
		parents = nil
	}
	if s.Type != nil {
		w.facts.addf("%s %v", key, s.Type)
	}
	if s.Default != nil {
		w.facts.addf("%s default %v", key, s.Default)
	}
	for _, value := range s.Enum {
		w.facts.addf("%s accepts %v", key, value)
	}
	if s.Const != nil {
		w.facts.addf("%s accepts %v", key, s.Const)
	}
	if name := path.Base(s.Ref); name != "variable" {
		w.walk(key, w.definitions[name], parents)
	}
	for name, property := range s.Properties {
		w.walk(key+"."+name, property, parents)
	}
	var values schema
	if json.Unmarshal(s.AdditionalProperties, &values) == nil {
		w.walk(key+".*", &values, parents)
	}
	w.walk(key+"[]", s.Items, parents)
	for _, alternative := range slices.Concat(s.AnyOf, s.OneOf, s.AllOf) {
		w.walk(key, alternative, parents)
	}
	if s.If != nil && s.If.Properties["type"] != nil {
		w.walk(fmt.Sprintf("%s(%v)", key, s.If.Properties["type"].Const), s.Then, parents)
	}
}
