package rollout

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/textfile"
)

// fingerprint identifies the content of a file that must not be sent, because sudo may log the connection.
type fingerprint struct {
	Sum    string `json:"sum"`
	Unread bool   `json:"unread,omitempty"` // the file is newer than the daemon's last reload
}

// sumOf returns a salted hash that is deliberately slow, as for a stored password. Like the daemon, it ignores the
// encoding and the final line ending.
func sumOf(content, salt []byte) string {
	const rounds = 50000
	const size = 8 // bytes
	if text, err := textfile.Decode(content); err == nil {
		content = text
	}
	sum, _ := pbkdf2.Key(sha256.New, string(bytes.TrimRight(content, "\r\n")), salt, rounds, 2*size) //nolint:errcheck // the sizes are valid
	return hex.EncodeToString(sum[:size])
}

// transfer is a file that a node gets from another.
type transfer struct {
	path    string
	from    *node
	private bool
}

// sharedSecrets returns the files that a node cannot start without.
func (n *node) sharedSecrets() []string {
	if n.cfg == nil {
		return nil
	}
	paths := n.routerSecrets()
	if n.cfg.Cluster.KeyFile != "" {
		paths = append(paths, n.cfg.Cluster.KeyFile)
	}
	return paths
}

func (n *node) routerSecrets() []string {
	self, _ := n.cfg.Node(n.Node)
	return n.cfg.RouterSecretFiles(self)
}

// credentials returns a node's secrets and certificates. The passwords of other nodes' routers are not among them.
func (n *node) credentials() []string {
	paths := n.sharedSecrets()
	if n.cfg == nil {
		return paths
	}
	var ofRouters []string
	for i := range n.cfg.Nodes {
		ofRouters = append(ofRouters, n.cfg.RouterSecretFiles(&n.cfg.Nodes[i])...)
	}
	for _, path := range n.named.credentials() {
		if !slices.Contains(paths, path) && !slices.Contains(ofRouters, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (n *node) isCertificate(path string) bool { return slices.Contains(n.named.certificates, path) }

// runsWithout reports whether a node's daemon does without a file that its configuration names,
// such as the password for a service of other nodes.
func (n *node) runsWithout(path string) bool {
	if !n.host.inForce() {
		return false
	}
	running, err := config.ParseResolved(n.host.Path, []byte(n.host.resolvedText()), nil)
	if err != nil {
		return false
	}
	named := filesNamedBy(running)
	return slices.Contains(named.credentials(), path)
}

// beside returns where the operator keeps a copy of a node's secret or certificate: under its file name beside the
// configuration, or with enough directories to distinguish it from another file of that name.
func (r *Rollout) beside(n *node, path string) string {
	distinct := filepath.Join(filepath.Dir(r.File), distinctName(path, n.named.credentials()))
	if exists(distinct) {
		return distinct
	}
	return filepath.Join(filepath.Dir(r.File), filepath.Base(path))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// planSecrets plans to install the secrets and certificates that a node lacks. If the operator's copy of a file differs
// from the node's, it plans a replacement, warns or refuses.
func (r *Rollout) planSecrets(n *node, plan *Plan) error {
	var errs []error
	for _, path := range n.credentials() {
		own, has := n.host.Fingerprints[path]
		local := exists(r.beside(n, path))
		switch {
		case path == n.cfg.Cluster.KeyFile:
			errs = append(errs, r.planGossipKey(n, path, plan))
		case has:
			if own.Unread {
				n.Reload = true
			}
			errs = append(errs, r.planReplacement(n, path, plan))
		case local, slices.Contains(n.sharedSecrets(), path):
			// A certificate must come from the same place as its key: the operator's copy may predate a renewal.
			key := n.named.keyOf[path]
			errs = append(errs, r.planInstallation(n, path, local && (key == "" || exists(r.beside(n, key)))))
		case r.runningWith(path) != nil && !n.runsWithout(path):
			errs = append(errs, r.planInstallation(n, path, false))
		case !n.runsWithout(path): // Only the agent can tell whether this node needs the file.
			plan.warn(fmt.Sprintf("no running node has %s, so the rollout fails if a node needs it; put it at %s", path, r.beside(n, path)))
		}
	}
	return errors.Join(errs...)
}

// planGossipKey gives a new node the gossip key of the running nodes. It prefers that key to the operator's copy,
// because the key may have been rotated.
func (r *Rollout) planGossipKey(n *node, path string, plan *Plan) error {
	own, has := n.host.Fingerprints[path]
	source := r.runningWith(path)
	if !has || (n.Role == roleStart && source != nil && source.host.Fingerprints[path].Sum != own.Sum) {
		return r.planInstallation(n, path, false)
	}
	if local, err := config.ReadFile(r.beside(n, path)); err == nil && r.sum(local) != own.Sum {
		plan.warn(r.beside(n, path) + " is not the nodes' gossip key, and is not used; delete it, or change the key with rhid keys rotate")
	}
	return nil
}

func (r *Rollout) planInstallation(n *node, path string, preferLocal bool) error {
	if source := r.runningWith(path); source != nil && !preferLocal {
		n.transfers = append(n.transfers, transfer{path: path, from: source, private: !n.isCertificate(path)})
		return nil
	}
	local := r.beside(n, path)
	name, err := filepath.Rel(filepath.Dir(r.File), local)
	if err != nil {
		return err
	}
	content, err := r.readLocal(path, name)
	if err != nil {
		return err
	}
	if textfile.IsVault(content) {
		return fmt.Errorf("%s: %w", local, textfile.ErrVault)
	}
	n.addCredential(path, content)
	return nil
}

func (n *node) addCredential(path string, content []byte) {
	n.Files = append(n.Files, file{Path: path, Content: content, Private: !n.isCertificate(path)})
	if n.isCertificate(path) {
		n.newFiles = append(n.newFiles, path)
	}
}

func (r *Rollout) planReplacement(n *node, path string, plan *Plan) error {
	beside := r.beside(n, path)
	local, err := config.ReadFile(beside)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case textfile.IsVault(local):
		return fmt.Errorf("%s: %w", beside, textfile.ErrVault)
	}
	hasIt := func(other *node) bool { return other.host.Fingerprints[path].Sum == r.sum(local) }
	forRouters := slices.Contains(n.routerSecrets(), path)
	switch {
	case hasIt(n): // nothing to replace
	case slices.Contains(r.ReplaceSecrets, n.Node):
		n.addCredential(path, local)
		n.replacesCredentials = true
		if forRouters && n.Role == roleUpdate {
			n.Drain = true
		}
	// A certificate only gets the warning below: another tool may have renewed it on the nodes.
	case r.ReplaceSecrets == nil && !slices.ContainsFunc(r.nodes, hasIt) && !n.isCertificate(path):
		return fmt.Errorf("%s differs from its %s; if yours is new, add --replace-secrets %s; if it is old, delete it", beside, path, n.Node)
	case forRouters || beside != path: // a node's own certificates normally differ from the others'
		plan.warnOfKeptFile(n.Node, path, forRouters)
	}
	return nil
}

// warnOfKeptFile adds a node to the one warning about the nodes whose file differs from the operator's.
func (p *Plan) warnOfKeptFile(node, path string, isForRouters bool) {
	describe := func(nodes []string) string {
		verb := "keep"
		if len(nodes) == 1 {
			verb = "keeps"
		}
		if isForRouters { // These nodes may be serving, and would lose their routes.
			return fmt.Sprintf("%s %s a different %s; before you use --replace-secrets there, drain their site and update its routers",
				shortList(nodes), verb, path)
		}
		return fmt.Sprintf("%s %s a different %s; --replace-secrets %s changes it", shortList(nodes), verb, path, strings.Join(nodes, ","))
	}
	if p.keepers == nil {
		p.keepers = map[string][]string{}
	}
	earlier := describe(p.keepers[path])
	p.Warnings = slices.DeleteFunc(p.Warnings, func(warning string) bool { return warning == earlier })
	p.keepers[path] = append(p.keepers[path], node)
	p.warn(describe(p.keepers[path]))
}

// resolveReplaceSecrets checks the names in ReplaceSecrets, and replaces each site by its nodes.
func (r *Rollout) resolveReplaceSecrets() error {
	var nodes []string
	for _, name := range r.ReplaceSecrets {
		site, isSite := strings.CutPrefix(name, "site:")
		before := len(nodes)
		for i := range r.cfg.Nodes {
			if n := &r.cfg.Nodes[i]; n.Name == name || (isSite && n.Site == site) {
				nodes = append(nodes, n.Name)
			}
		}
		if len(nodes) == before {
			return fmt.Errorf("--replace-secrets: %s has no node %q; name a node, or site:NAME", r.File, name)
		}
	}
	r.ReplaceSecrets = nodes
	return nil
}

// checkDrainsLeaveANode refuses to give a router's new secret to all the running nodes of a service. Each of them stays
// drained until the commit, so the last one could not hand over. The drain of a single node fails by itself, and in time.
func (r *Rollout) checkDrainsLeaveANode() error {
	drained, remaining := map[string]bool{}, map[string]bool{}
	for _, n := range r.nodes {
		if n.Drain {
			drained[n.Node] = true
		} else if n.Role == roleUpdate {
			remaining[n.Node] = true
		}
	}
	if len(drained) < 2 {
		return nil
	}
	for i := range r.cfg.Services {
		s := &r.cfg.Services[i]
		hasNodeIn := func(set map[string]bool) bool {
			if len(s.Order) == 0 { // Any node may serve it.
				return len(set) > 0
			}
			return slices.ContainsFunc(s.Order, func(node string) bool { return set[node] })
		}
		if hasNodeIn(drained) && !hasNodeIn(remaining) {
			return fmt.Errorf("a node is drained while its router's password or key changes, and none would be left for %s; "+
				"give --replace-secrets one site or one node at a time", s.Name)
		}
	}
	return nil
}

func (r *Rollout) sum(content []byte) string {
	if r.sums[string(content)] == "" {
		r.sums[string(content)] = sumOf(content, r.salt)
	}
	return r.sums[string(content)]
}

func (r *Rollout) runningWith(path string) *node {
	for _, n := range r.nodes {
		if _, has := n.host.Fingerprints[path]; has && n.host.Status != nil {
			return n
		}
	}
	return nil
}

// fetchSecrets adds to each node's files those that it gets from another node. No secret leaves a node before this.
func (r *Rollout) fetchSecrets() error {
	for _, n := range r.nodes {
		for _, t := range n.transfers {
			content, err := t.read()
			if err != nil {
				return fmt.Errorf("node %s: %w", t.from.Node, err)
			}
			if certifiesOnly(content, t.from, n) {
				r.Warn(fmt.Sprintf("%s gets the %s of %s, which does not name %s; put its own beside the configuration, "+
					"and roll out with --replace-secrets %[1]s", n.Node, t.path, t.from.Node, n.address))
			}
			n.Files = append(n.Files, file{Path: t.path, Content: content, Private: t.private})
		}
	}
	return nil
}

func (t transfer) read() ([]byte, error) {
	answer, err := t.from.agent.call(request{Op: opSecret, Text: t.path})
	if err != nil {
		return nil, err
	}
	if len(answer.Files) != 1 {
		return nil, fmt.Errorf("it has not sent %s", t.path)
	}
	content := answer.Files[0].Content
	if textfile.IsVault(content) {
		return nil, fmt.Errorf("%s: %w", t.path, textfile.ErrVault)
	}
	return content, nil
}

// certifiesOnly reports whether a file starts with a certificate that is valid for one node, and not for the other.
func certifiesOnly(content []byte, owner, other *node) bool {
	block, _ := pem.Decode(content)
	if block == nil {
		return false
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return false
	}
	isValidFor := func(n *node) bool {
		return certificate.VerifyHostname(n.address.String()) == nil || certificate.VerifyHostname(n.Node) == nil
	}
	return isValidFor(owner) && !isValidFor(other)
}

// newSecrets returns the secrets, certificates and missing data files that the node will get.
func (n *node) newSecrets() (paths []string) {
	for _, f := range n.Files {
		if f.Private {
			paths = append(paths, f.Path)
		}
	}
	for _, t := range n.transfers {
		paths = append(paths, t.path)
	}
	return append(paths, n.newFiles...)
}

// mayLackFiles reports whether a daemon may have refused a preview only because it does not yet have some files.
// The agent checks the configuration again when it has installed them.
func mayLackFiles(refusal error, paths []string) bool {
	return control.CodeOf(refusal) == control.CodeInvalidConfiguration && len(paths) > 0
}

// refuseExposedSecrets returns an error for each secret file of a configuration that other users of this host can
// access. The agent checks that itself, because the daemon that previews an upgrade still runs the old program.
func refuseExposedSecrets(text string) (err error) {
	if cfg, invalid := config.Parse("configuration", []byte(text), nil); invalid == nil { // the daemon reports an invalid text
		for _, path := range config.SecretFiles(cfg) {
			err = errors.Join(err, textfile.RequirePrivate(path))
		}
	}
	return err
}
