package rollout

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"rhid/internal/config"
)

// Fetched is a configuration from a node. Its paths are relative to the directory that it is written to.
type Fetched struct {
	Sources []config.Source // the main file, and then its includes
	Data    []config.Source // DNS client files and notification templates

	dataPaths []string // on the node
	base      *base    // nil if the node does not know what it runs
}

// History returns a node's revisions, oldest first.
func (s SSH) History(host string) ([]Revision, error) {
	answer, err := s.callOnce(host, request{Op: opHistory})
	return answer.Revisions, err
}

// Fetch returns a revision, or with 0 the running configuration.
func (s SSH) Fetch(host string, revision int) (*Fetched, error) {
	answer, err := s.callOnce(host, request{Op: opFetch, Revision: revision, WithData: true})
	if err != nil {
		return nil, err
	}
	if len(answer.Files) == 0 {
		return nil, errors.New("the node has sent no file")
	}
	main := answer.Files[0]
	fetched := &Fetched{Sources: []config.Source{{Path: "rhid.yaml", Content: withoutMark(main.Content)}}, base: answer.Base}
	for _, f := range answer.Files[1:] {
		path, err := filepath.Rel(filepath.Dir(main.Path), f.Path)
		if err != nil || !filepath.IsLocal(path) {
			return nil, fmt.Errorf("it includes %s, which is outside its directory; copy the files by hand", f.Path)
		}
		fetched.Sources = append(fetched.Sources, config.Source{Path: path, Content: f.Content})
	}
	for _, f := range answer.Data {
		fetched.dataPaths = append(fetched.dataPaths, f.Path)
	}
	for _, f := range answer.Data {
		name := distinctName(f.Path, fetched.dataPaths)
		if !filepath.IsLocal(name) {
			return nil, fmt.Errorf("it names the file %q, which cannot be stored here", f.Path)
		}
		fetched.Data = append(fetched.Data, config.Source{Path: name, Content: f.Content})
	}
	if revision != 0 {
		if err := fetched.convertStoredText(); err != nil {
			return nil, err
		}
	}
	return fetched, nil
}

// FindRunningNode returns the first of the hosts on which rhid runs. Another one may have been retired, or have missed a rollout.
func (s SSH) FindRunningNode(hosts []string) (string, error) {
	var errs []error
	for _, host := range hosts {
		answer, err := s.callOnce(host, request{Op: opFetch})
		if err == nil && !answer.IsStopped {
			return host, nil
		} else if err == nil {
			err = errors.New("rhid does not run there")
		}
		errs = append(errs, fmt.Errorf("%s: %w", host, err))
	}
	return "", errors.Join(errs...)
}

// RecordBase notes beside the main file what the cluster ran at the fetch. A rollout refuses the files if the cluster
// has changed since.
func (f *Fetched) RecordBase(main string) error {
	if f.base == nil {
		return disk{}.unlink(main + baseSuffix) // an existing base belongs to an earlier fetch
	}
	return f.base.save(main)
}

// Lacks returns the data files that the fetched configuration names, and that did not come with it. A revision of 0.5.0 has none.
func (f *Fetched) Lacks(cfg *config.Config) []string {
	if cfg.Written.Varies && f.Data != nil { // the paths may depend on the node
		return nil
	}
	return slices.DeleteFunc(filesNamedBy(cfg).data, func(path string) bool { return slices.Contains(f.dataPaths, path) })
}
