package routerconf

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config"
)

// The generated text cannot delete an object whose name it does not know, such as a removed node's session or an
// earlier prefix list. This file finds such objects in Options.Current. Their commands are printed separately, because
// they must be loaded after the rollout: until then a removed node may still be active.
//
// Other clusters may use the same router, so only what has this cluster's ID is deleted. What may or may not be this
// cluster's is listed in comments.

// leftover is a kind of object that earlier texts created.
type leftover struct {
	// definition matches a command that creates the object. Its first group identifies the object.
	definition *regexp.Regexp
	// removal deletes it, with OBJECT for that group and SECTION for the section in which it was found.
	removal string
}

var (
	prefixListDefinition = regexp.MustCompile(`^((?:ip|ipv6) prefix-list RHID-(?:\w+-)?VIPS\S*)`)
	routeMapDefinition   = regexp.MustCompile(`^(route-map RHID-(?:\w+-)?(?:VIPS|LOCAL|IN[46]|OUT[46])) permit`)

	ciscoLeftovers  = []leftover{{prefixListDefinition, "no OBJECT"}}
	eosLeftovers    = []leftover{{routeMapDefinition, "no OBJECT"}, {prefixListDefinition, "no OBJECT"}}
	huaweiLeftovers = []leftover{{regexp.MustCompile(`^(ip (?:ip|ipv6)-prefix RHID-(?:\w+-)?VIPS\S*)`), "undo OBJECT"}}
	h3cLeftovers    = []leftover{{prefixListDefinition, "undo OBJECT"}}

	frrBGPLeftovers = []leftover{
		{regexp.MustCompile(`^(bmp targets RHID\S*)`), "SECTION\n no OBJECT\nexit"},
		{regexp.MustCompile(`^(profile RHID-(?:[0-9A-F]{8}-)?\d+x\d+)`), "bfd\n no OBJECT\nexit"},
		{routeMapDefinition, "no OBJECT"},
		{prefixListDefinition, "no OBJECT"},
	}
	frrOSPFLeftovers = []leftover{
		{regexp.MustCompile(`^(route-map RHID-OSPF6? permit \d+)`), "no OBJECT"},
		{regexp.MustCompile(`^(ip prefix-list RHID-TIER-\d+)`), "no OBJECT"},
	}
)

// removals compares what a device has with the text for the configuration.
type removals struct {
	*text
	wanted current

	// router is nil for a host's OSPF daemon, which serves one cluster.
	router *router
	// removedPeers are the sessions that the commands so far delete.
	removedPeers map[string]bool
	hasCommands  bool
}

// writeRemovals returns the commands that delete what the device has beyond the text for cfg.
func writeRemovals(cfg *config.Config, t *text) (string, error) {
	t.options = t.options.withoutSecrets()
	if t.options.For == BIRD {
		if _, err := writeInstead(cfg, t); err != nil {
			return "", err
		}
		t.comment("BIRD needs no removals: the new configuration replaces this cluster's earlier one in bird.conf.")
		return t.String(), nil
	}
	r := &removals{text: t, removedPeers: map[string]bool{}}
	remove := r.removeBGP
	if t.options.Via == config.ViaKernel {
		remove = r.removeOSPF
	}
	if err := remove(cfg); err != nil {
		return "", err
	}
	body := t.String()
	t.Reset()
	switch {
	case body == "":
		t.comment("Nothing is left to remove.")
	case !r.hasCommands:
		t.comment("Nothing is left to remove that is known to be this cluster's and unused.")
		t.WriteString(body)
	default:
		t.comment("Removals (%s). Load them last: after the new configuration, and after the rollout.", t.system)
		t.testStatus()
		t.WriteString(body)
		t.howToSave()
	}
	return t.String(), nil
}

// writeInstead returns the text that t's options print without Options.Removals.
func writeInstead(cfg *config.Config, t *text) (string, error) {
	full := newText(t.options)
	full.options.Removals = false
	full.current = t.current
	return write(cfg, full)
}

func (r *removals) removeBGP(cfg *config.Config) error {
	routers, err := routersToPrint(cfg, r.text)
	if err != nil {
		return err
	}
	r.router = &routers[0]
	if !r.current.hasSessionOf(*r.router) {
		return errors.New("--current: the file has no session with a node of this cluster; " +
			"load the new configuration first, and then give this router's running configuration")
	}
	r.router.sessions = r.router.allSessions // the other nodes' sessions stay
	full := newText(r.options)
	full.current = r.current
	full.writeRouter(cfg, *r.router)
	r.wanted = parseLines(r.options.For, splitLines(full.String()))
	r.removePeers(cfg)
	r.removeLeftovers(r.leftovers)
	return nil
}

func (r *removals) removeOSPF(cfg *config.Config) error {
	r.options.Side = SideHost // only that side has filters
	full, err := writeInstead(cfg, r.text)
	if err != nil {
		return err
	}
	r.wanted = parseLines(r.options.For, splitLines(full))
	r.removeLeftovers(frrOSPFLeftovers)
	if cfg.Kernel.OSPF.BFD == nil {
		r.removeOSPFBFD()
	}
	return nil
}

// remove writes commands that delete something.
func (r *removals) remove(commands string) {
	r.hasCommands = true
	r.line("%s", commands)
}

// suggest writes such commands as comments, for the operator to decide.
func (r *removals) suggest(commands string) {
	for command := range strings.SplitSeq(commands, "\n") {
		r.comment("%s", command)
	}
}

// removeOSPFBFD deletes the BFD that an earlier text gave OSPF on a host. BFD that the operator has added by hand stays,
// and so does that of a router, whose link other clusters may share.
func (r *removals) removeOSPFBFD() {
	for _, s := range r.current.statements {
		command, suffix, found := strings.Cut(strings.Join(s.words, " "), " bfd profile "+frrOSPFProfile)
		removal := fmt.Sprintf("%s\n no %s bfd\nexit", s.section, command)
		switch {
		case found && suffix == "":
			r.remove(removal)
		case found:
			r.comment("If this is the link to this cluster's nodes, and no other neighbour there needs BFD:")
			r.suggest(removal)
		}
	}
	if r.current.has("profile " + frrOSPFProfile) {
		r.remove("bfd\n no profile " + frrOSPFProfile + "\nexit")
	}
}

func (r *removals) removePeers(cfg *config.Config) {
	others := map[clusterID][]string{}
	for _, peer := range r.current.peers {
		commands := fmt.Sprintf(r.removePeer, peer.section, peer.name)
		switch {
		case r.wanted.hasPeer(peer.name):
		case peer.clusterID != "" && peer.clusterID != r.router.clusterID:
			others[peer.clusterID] = append(others[peer.clusterID], peer.name)
		case peer.inVRF:
			r.comment("The session with %s at %s is in a VRF. If that node has left this cluster, delete it there.", peer.node, peer.name)
		case mayBeInUse(cfg, peer, r.options):
			r.comment("%s may still use %s. Remove it only if its session is not with this router:", peer.node, peer.name)
			r.suggest(commands)
		case peer.clusterID == "":
			r.comment("The session with %s does not name its cluster. Remove it only if that node has left this cluster:", peer.node)
			r.suggest(commands)
		default:
			r.comment("The configuration no longer has this session with %s.", peer.node)
			r.remove(commands)
			r.removedPeers[peer.name] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(others)) {
		r.comment("The sessions with %s stay, because they have the ID %s, and this cluster has %s.",
			strings.Join(others[id], ", "), id, r.router.clusterID)
	}
}

// mayBeInUse reports whether a session that the text lacks could still be needed: it may belong to a router that
// --router left out, or to a node whose address or interface the operator had to fill in.
func mayBeInUse(cfg *config.Config, peer currentPeer, o Options) bool {
	for _, n := range cfg.Nodes {
		for _, r := range cfg.RoutersOf(n.Name) {
			name := peerOf(n, r, o)
			address, _, _ := strings.Cut(peer.name, "%")
			isFilledIn := r.Interface != "" || strings.Contains(name, placeholderMark)
			if name == address || (isFilledIn && n.Name == peer.node) {
				return true
			}
		}
	}
	return false
}

func (r *removals) removeLeftovers(kinds []leftover) {
	for _, kind := range kinds {
		handled := map[string]bool{"": true}
		for _, s := range r.wanted.statements {
			handled[kind.objectOf(s)] = true
		}
		for _, s := range r.current.statements {
			if object := kind.objectOf(s); !handled[object] {
				handled[object] = true
				r.removeLeftover(kind, object, s.section)
			}
		}
	}
}

func (r *removals) removeLeftover(kind leftover, object, section string) {
	if r.isOfOtherCluster(object) {
		return
	}
	commands := strings.NewReplacer("OBJECT", object, "SECTION", section).Replace(kind.removal)
	switch user, isUsed := r.otherUser(kind, object); {
	case isUsed:
		r.comment("Keep %s for as long as %s refers to it.", object, user)
	case r.isOwn(object):
		r.remove(commands)
	default:
		r.comment("%s is not marked as this cluster's. Remove it only if no other cluster needs it:", object)
		r.suggest(commands)
	}
}

// bmpTargetPrefix comes before the address of a node in the definition of its BMP target.
const bmpTargetPrefix = "bmp targets RHID-"

// isOwn reports whether this cluster is known to have created an object.
func (r *removals) isOwn(object string) bool {
	if r.router == nil {
		return true
	}
	if address, isTarget := strings.CutPrefix(object, bmpTargetPrefix); isTarget {
		return r.removedPeers[address] || r.wanted.hasPeer(address)
	}
	return idIn(object) == r.router.clusterID
}

// isOfOtherCluster reports whether an object belongs to the sessions of another cluster.
func (r *removals) isOfOtherCluster(object string) bool {
	return !r.isOwn(object) && slices.ContainsFunc(r.current.peers, func(p currentPeer) bool {
		return p.clusterID != "" && (p.clusterID == idIn(object) || object == bmpTargetPrefix+p.name)
	})
}

// objectOf returns the object of this kind that a statement defines, or "".
func (l leftover) objectOf(s statement) string {
	if match := l.definition.FindStringSubmatch(strings.Join(s.words, " ")); match != nil && s.peer == "" {
		return match[1]
	}
	return ""
}

// otherUser finds a reference to an object that the new text does not replace: from the operator's own policy, or from
// a neighbour that the text lacks. Deleting a prefix list that is in use would let all routes pass, or none.
func (r *removals) otherUser(kind leftover, object string) (user string, found bool) {
	words := strings.Fields(object)
	name := words[len(words)-1]
	for _, s := range r.current.statements {
		isSameKind := slices.Contains(s.words, "route-map") == (words[0] == "route-map") // on FRR a map and its list share a name
		if !strings.HasPrefix(name, "RHID") || !slices.Contains(s.words, name) || !isSameKind || kind.objectOf(s) != "" {
			continue
		}
		isRewritten := strings.HasPrefix(s.section, "route-map ") && r.wanted.has(s.section)
		switch {
		case s.peer != "" && !r.wanted.hasPeer(s.peer) && !r.removedPeers[s.peer]:
			return "neighbour " + s.peer, true
		case s.peer == "" && !isRewritten:
			return s.section, true
		}
	}
	return "", false
}

// howToRemove ends a BGP text with comments on how to remove what the text itself leaves behind.
func (t *text) howToRemove() {
	if t.options.For == BIRD {
		t.comment("Replace this cluster's earlier configuration with this one.")
		t.comment("Print it with --current bird.conf, so that no session restarts.")
		return
	}
	t.comment("This configuration removes no session of a node that has left. After the rollout, save the running configuration")
	t.comment("in a file, and add --current FILE --removals: that prints the commands for everything that is left over.")
}

// negations are a vendor's commands that remove a setting from a neighbour, with PEER for the neighbour.
type negations struct {
	bfd, password         string
	ttlSecurity, multihop string
}

// dropSettings removes from a session the settings that only an earlier text had. It must come before the session's
// new settings, because TTL security and multihop exclude each other. Some releases reset a session when either is
// negated, even if it was not set, so these two are negated only if the router is known to have them.
func (t *text) dropSettings(s session) {
	negate := func(commands string) { t.line("%s", strings.ReplaceAll(commands, "PEER", s.peer)) }
	isSet := func(negation string) bool {
		words := strings.Fields(negation) // the keyword follows PEER, or else the first word
		keyword := words[max(slices.Index(words, "PEER"), 0)+1]
		return t.current.hasSetting(s.peer, keyword)
	}
	if s.router.BFD == nil {
		negate(t.negations.bfd)
	}
	if !s.hasPassword() {
		negate(t.negations.password)
	}
	if !s.router.TTLSecurity && isSet(t.negations.ttlSecurity) {
		negate(t.negations.ttlSecurity)
	}
	if s.router.Multihop == 0 && isSet(t.negations.multihop) {
		negate(t.negations.multihop)
	}
}
