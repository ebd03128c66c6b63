package model

import (
	"errors"
	"fmt"
	"slices"

	"rhid/checks"
	"rhid/internal/config"
	"rhid/internal/config/strict"
)

// Validate builds the model of every node of cfg, which was loaded from path, and so finds what would keep any of them
// from running it. It needs nothing from the nodes' hosts: no password, certificate or account. A file with per-node
// variables is read again as each node would. The error is of type config.Errors, or wraps config.ErrUnreadable.
//
// The daemon does not call Validate when it starts, because a fault of one check or of another node must not keep a
// node down.
func Validate(path string, cfg *config.Config) error {
	if refused := slices.Concat(cfg.Written.Secrets.Unusable, cfg.Written.Secrets.Leaks, cfg.Written.Secrets.Exposed); len(refused) > 0 {
		return refused
	}
	if ambiguities := cfg.Written.Ambiguities; ambiguities != nil {
		return ambiguities
	}
	shared := newDryRun()
	for i, node := range cfg.NodeNames() {
		own := cfg
		run := shared
		if cfg.Written.Varies {
			var err error
			if own, err = config.LoadAlone(path, node); err != nil {
				return err
			}
			run = newDryRun()
		}
		if _, err := New(own, node, Extra{dryRun: run}); err != nil {
			return locate(path, own, i, err)
		}
	}
	return nil
}

// dryRun replaces the creation of checks in models that never run. It tries each check and target only once, because
// the nodes of a large cluster share thousands of them.
type dryRun struct{ tried map[trial]error }

// trial identifies a check and target. Whether self is a usable target depends only on the family of the node's address.
type trial struct {
	check    *config.Check
	target   string // as written
	selfIPv4 bool
}

func newDryRun() *dryRun { return &dryRun{tried: map[trial]error{}} }

// spec returns a spec without a prober.
func (d *dryRun) spec(r *recipe, key trial) (checks.Spec, error) {
	err, tried := d.tried[key]
	if !tried {
		portable := *r
		portable.isDryRun = true
		portable.check = new(*r.check)
		portable.check.Options = r.check.PortableOptions()
		_, err = portable.make(false)
		d.tried[key] = err
	}
	return checks.Spec{ID: r.specID(), Name: r.name}, err
}

// locate gives the first error of a node's model a position: the check that the error is about, or else the node. If
// that is written in an included file, the position is the enclosing key in the main file.
func locate(path string, cfg *config.Config, node int, err error) error {
	at := strict.Path{"nodes", node}
	if failed, ok := errors.AsType[*checkError](err); ok {
		err = failed
		if cfg.Checks[failed.name] != nil {
			at = strict.Path{"checks", failed.name}
		} else if i := slices.IndexFunc(cfg.Services, func(s config.Service) bool { return s.Name == failed.name }); i >= 0 {
			at = strict.Path{"services", i, "check"}
		}
	}
	message := fmt.Sprintf("node %s cannot run this: %v", cfg.Nodes[node].Name, err)
	if text, err := config.ReadFile(path); err == nil {
		if doc, err := strict.Read(path, text); err == nil {
			doc.Errorf(at, "%s", message)
			return doc.Err()
		}
	}
	return config.Errors{{File: path, Line: 1, Column: 1, Path: at.String(), Msg: message}}
}
