package importer

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/operate/setup/starter"
)

const exabgpKeywords = "neighbor group inherit process processes api run static route router-id local-address local-as peer-as " +
	"hold-time passive connect md5 md5-password outgoing-ttl incoming-ttl family ipv4 ipv6 next-hop med community large-community " +
	"local-preference --ip --cmd --interval --fast-interval --timeout --rise --fall --disable --up-metric --withdraw-on-down"

func exabgpReasons() reasons {
	return reasons{
		{"encoder respawn receive send neighbor-changes parse-routes receive-routes negotiated signal fsm", "only for ExaBGP's API"},
		{"capability graceful-restart add-path asn4 route-refresh multi-session nexthop", "rhid negotiates its own capabilities"},
		{"group-updates auto-flush adj-rib-in adj-rib-out manual-eor rate-limit", "only for the ExaBGP process"},
		{"description host-name domain-name", "only describes the session"},
		{"listen", "see bgp.port"},
		{"ttl-security", "see a router's ttl_security and multihop"},
		{"md5-base64 md5-ip", "the password file holds the plain password"},
		{"flow l2vpn operational multicast nlri-mpls mpls-vpn", "rhid import reads only unicast routes and health checks"},
		{"--disabled-as-path", "rhid can only prepend its own AS number; see prepend"},
		{"extended-community --extended-community --path-id", "rhid does not send this attribute"},
		{"--silent --syslog-facility --no-syslog --no-ack --sudo --debug --pid", "only for the health check's process"},
		{"--user --group", "commands run as the user of rhid-exec.service"},
		{"--label", "see vip.label"},
		{"--down-metric --down-as-path", "has no effect with --withdraw-on-down"},
		{"--disabled-metric --disabled-community", "a node under maintenance is a standby"},
		{"--neighbor", "every router gets every VIP; see a router's services"},
		{"--execute --up-execute --down-execute --disabled-execute", "add an exec receiver to notify; its variables differ"},
	}
}

// parseExaBGP reads statements that end with a semicolon, and blocks in braces.
func parseExaBGP(s *source) (*directive, error) {
	lines, err := s.lines(s.main)
	if err != nil {
		return nil, err
	}
	t := newTree(s)
	for i := 0; i < len(lines) && s.err == nil; i++ {
		l := lines[i]
		var joined strings.Builder
		for ; i+1 < len(lines) && continues(lines[i].text); i++ {
			joined.WriteString(strings.TrimSuffix(strings.TrimRightFunc(lines[i].text, isBlank), `\`))
		}
		l.text = joined.String() + lines[i].text
		if err := exabgpLine(t, l); err != nil {
			return nil, err
		}
	}
	if s.err != nil {
		return nil, s.err
	}
	return t.root()
}

func continues(text string) bool {
	text = strings.TrimFunc(text, isBlank)
	return endsWithBackslash(text) && !strings.HasPrefix(text, "#")
}

func exabgpLine(t *tree, l line) error {
	tokens, err := tokenize(l, "{};", "#")
	for i := 0; i < len(tokens) && err == nil; i++ {
		switch tok := tokens[i]; {
		case !tok.punctuation:
			t.addWord(l.place, tok.text)
		case tok.text == ";":
			t.endStatement()
		default:
			err = t.brace(l.place, tok.text)
		}
	}
	if err == nil && !t.spansLines && lacksSemicolon(t.words) {
		return l.errorf("the statement does not end with a semicolon; is it a configuration of exabgp?")
	}
	t.spansLines = len(t.words) > 1
	return err
}

// lacksSemicolon reports whether the words that are left at the end of a line cannot continue on the next line.
// A block's brace may be on the next line, and a list in brackets or a route may span lines.
func lacksSemicolon(words []string) bool {
	if len(words) <= 1 {
		return false
	}
	opensBlockOrRoute := slices.Contains([]string{"neighbor", "process", "group", "route", "unicast"}, words[0])
	hasList := slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, "[") })
	return !opensBlockOrRoute && !hasList
}

// readExaBGP translates one node's configuration of ExaBGP 3 or 4.
func readExaBGP(s *source, h *host) error {
	root, err := parseExaBGP(s)
	if err != nil {
		return err
	}
	templates := map[string]*directive{}
	for _, t := range root.items("template") {
		templates[t.arg(1)] = t
	}
	scopes := slices.Concat([]*directive{root}, root.all("group"))
	var neighbours []*directive
	for _, scope := range scopes {
		for _, d := range scope.use().all("neighbor") {
			n := s.directive(d.place, d.use().words...)
			n.children = inherited(d, templates, 0)
			if scope != root {
				n.children = slices.Concat(scope.children, n.children)
			}
			if err := s.spend(len(n.children)); err != nil { // a group's settings are copied for each neighbour
				return d.errorf("%v", err)
			}
			h.neighbour(d, n)
			neighbours = append(neighbours, n)
		}
	}
	feeds, err := feedsOf(root, neighbours)
	if err != nil {
		return err
	}
	unnamed := feeds.unnamedProcesses(root)
	for _, scope := range slices.Concat(scopes, neighbours) {
		for _, d := range scope.all("process") {
			if unnamed[d] {
				d.skip("no neighbour names it under api, so ExaBGP does not announce its routes")
			} else if err := h.process(d); err != nil {
				return err
			}
		}
		for _, d := range scope.items("static") {
			h.staticRoute(d)
		}
		for _, family := range scope.items("announce") {
			for _, d := range family.all("unicast") {
				family.use()
				h.staticRoute(d)
			}
		}
	}
	if len(h.instances) == 0 {
		return cmp.Or(s.err, s.wrongFormatError("process or static route"))
	}
	feeds.noteUnequal(h.routers)
	h.chooseNextHops(feeds)
	for _, t := range templates {
		if !t.used {
			t.skip("no neighbour inherits this template")
		}
	}
	h.directives = root.children
	exabgpReasons().explain(h.directives, exabgpKeywords)
	return nil
}

// list returns the words of a value such as `[ a, b ]`.
func list(words ...string) []string {
	return strings.FieldsFunc(strings.Join(words, " "), func(r rune) bool { return strings.ContainsRune("[], ", r) })
}

// inherited returns a neighbour's settings after those of its templates.
func inherited(d *directive, templates map[string]*directive, depth int) []*directive {
	var out []*directive
	for _, inherit := range d.all("inherit") {
		for _, name := range list(inherit.use().words[1:]...) {
			switch t := templates[name]; {
			case d.source.err != nil:
				return nil
			case t == nil:
				inherit.failf("there is no template %.60q", name)
			case depth == maxIncludeDepth || d.source.spend(1+len(t.children)) != nil:
				inherit.failf("templates inherit too much, or from each other")
			default:
				out = append(out, inherited(t.use(), templates, depth+1)...)
			}
		}
	}
	return append(out, d.children...)
}

// neighbour translates an ExaBGP neighbour into a router. d is its block, and n is a copy with the inherited settings.
func (h *host) neighbour(d, n *directive) {
	r := &router{at: d, address: d.address(1), asn: asn(n.take("peer-as")), localASN: asn(n.take("local-as"))}
	if local := n.take("local-address"); local.arg(1) != "auto" {
		r.source = local.address(1)
	}
	h.asn = cmp.Or(h.asn, r.localASN)
	if !h.address.IsValid() || (h.address.Is6() && r.source.Is4()) {
		h.address = r.source
	}
	if id := n.take("router-id"); id != nil && !h.routerID.IsValid() {
		h.routerID = id.address(1)
	} else if id != nil && id.address(1) != h.routerID {
		id.skip("a node has one router ID")
	}
	r.session(n)
	for _, family := range n.items("family") {
		name := strings.Replace(family.keyword(), "inet", "ipv", 1) // as ExaBGP 3 also writes it
		switch {
		case family.keyword() == "all":
			family.use()
		case family.arg(1) != "unicast" || (name != "ipv4" && name != "ipv6"):
			family.skip("rhid announces only IPv4 and IPv6 unicast")
		default:
			family.use()
			if !slices.Contains(r.families, name) {
				r.families = append(r.families, name)
			}
		}
	}
	h.routers = append(h.routers, r)
}

func (r *router) session(n *directive) {
	if hold := n.take("hold-time"); hold.number(0, 0, math.MaxUint16) >= 3 {
		r.extra.set("hold", hold.arg(1)+"s")
	} else {
		hold.skip("rhid needs a hold time of at least 3s")
	}
	if n.take("passive").boolean(false) {
		r.extra.set("passive", "true")
	}
	if port := n.take("connect"); port != nil {
		r.extra.set("port", strconv.Itoa(port.number(0, 1, math.MaxUint16)))
	}
	if password := n.take("md5", "md5-password"); password != nil {
		file := "/etc/rhid/bgp-" + entityName(r.address.String()) + ".password"
		r.extra.set("password_file", file)
		password.actionf("write the password to %s, with mode 0600", file)
	}
	incoming := n.take("incoming-ttl")
	outgoing := n.take("outgoing-ttl")
	const systemTTL = 64 // ExaBGP's default; the files do not say whether the router is adjacent
	switch ttl := cmp.Or(outgoing.number(0, 0, 255), systemTTL); {
	case incoming.arg(1) == "255":
		r.extra.set("ttl_security", "true")
		return
	case ttl > 1 && r.asn != r.localASN:
		r.extra.set("multihop", strconv.Itoa(ttl))
	}
	incoming.skip("ttl_security accepts only a TTL of 255")
}

// asn reads an AS number, also in asdot notation. It is 0 where ExaBGP learns it from the peer.
func asn(d *directive) uint32 {
	if d == nil || d.arg(1) == "auto" {
		return 0
	}
	n, err := starter.ParseASN(d.arg(1))
	if err != nil {
		d.failf("%v", err)
	}
	return n
}

// staticRoute translates `route PREFIX next-hop … ;` and its form with a block.
func (h *host) staticRoute(d *directive) {
	if (d.keyword() != "route" && d.keyword() != "unicast") || d.used || len(d.notes) > 0 {
		return
	}
	// Attributes on the route's own line become children, to be listed like any directive.
	inline := strings.NewReplacer("[", " [ ", "]", " ] ").Replace(strings.Join(d.words[min(2, len(d.words)):], " "))
	for words := strings.Fields(inline); len(words) > 0; {
		n := min(2, len(words))
		if n == 2 && words[1] == "[" {
			n = cmp.Or(slices.Index(words, "]")+1, len(words))
		}
		d.children = append(d.children, d.source.directive(d.place, words[:n]...))
		words = words[n:]
	}
	if len(d.all("withdraw", "watchdog", "rd", "route-distinguisher", "label", "split")) > 0 {
		d.children = nil
		d.skip("is labelled, split, withdrawn or under a watchdog")
		d.todof("is not translated; add a service for it if it is a VIP")
		return
	}
	in := &instance{at: d, host: h, name: "static", up: route{med: d.take("med").number(-1, 0, math.MaxInt32)}, bind: "never"}
	in.addVIP(d, d.prefix(1).Masked())
	if len(in.vips) == 0 {
		d.used = false
		return
	}
	h.addNextHop(d, d.take("next-hop"), in.vips)
	if h.announced[in.vips[0]] {
		d.skip("an earlier route or process announces this prefix")
		return
	}
	in.attributes(d.take("community"), d.take("large-community"), d.take("local-preference"))
	in.up.prepends = in.prepends(d.take("as-path"))
	in.checks = []*check{alwaysUp(d)}
	h.announce(in)
}

// announce adds an instance from ExaBGP or anycast_healthchecker. Both announce a route again as soon as its check
// passes, so the fail-back has no delay.
func (h *host) announce(in *instance) {
	if len(h.instances) == maxInstances {
		in.at.failf("the node has more than %d VIPs", maxInstances)
		return
	}
	in.failback.set("delay", "0s")
	h.instances = append(h.instances, in)
	for _, vip := range in.vips {
		h.announced[vip] = true
	}
}

func (in *instance) attributes(community, large, preference *directive) {
	for _, d := range []*directive{community, large} {
		if d != nil {
			in.communities = append(in.communities, list(d.words[1:]...)...)
		}
	}
	n := preference.number(-1, -1, math.MaxInt32)
	if n <= 0 {
		return
	}
	hasIBGP := slices.ContainsFunc(in.host.routers, func(r *router) bool { return r.asn == r.localASN })
	if !hasIBGP {
		preference.skip("is only sent over iBGP")
		return
	}
	in.up.localPreference = n
}

// prepends returns the number of prepends in an AS path: its length, less one.
func (in *instance) prepends(path *directive) int {
	if path == nil {
		return 0
	}
	numbers := list(path.words[1:]...)
	if slices.ContainsFunc(numbers, func(n string) bool { return n != strconv.FormatUint(uint64(in.host.asn), 10) }) {
		path.todof("rhid sends only the node's own AS number; make sure that the routers accept that")
	}
	return max(0, len(numbers)-1)
}
