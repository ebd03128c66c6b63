package importer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/sys/shellwords"
)

const keepalivedKeywords = "vrrp_instance vrrp_sync_group group state priority nopreempt preempt preempt_delay virtual_ipaddress " +
	"virtual_ipaddress_excluded unicast_src_ip unicast_peer track_script track_interface track_process script interval timeout " +
	"rise fall weight init_fail notify notify_master notify_backup notify_fault global_defs"

func keepalivedReasons() reasons {
	return reasons{
		{"virtual_router_id version use_vmac vmac_xmit_base native_ipv6 mcast_src_ip accept no_accept " +
			"promote_secondaries check_unicast_src garp_master_delay garp_master_repeat garp_master_refresh garp_master_refresh_repeat " +
			"garp_lower_prio_delay garp_lower_prio_repeat garp_group global_tracking sync_group_tracking_weight vrrp_version " +
			"vrrp_skip_check_adv_addr vrrp_garp_interval vrrp_gna_interval vrrp_garp_master_delay vrrp_garp_master_repeat " +
			"vrrp_garp_master_refresh vrrp_mcast_group4 vrrp_mcast_group6 vrrp_iptables", "only for VRRP and ARP, which rhid does not use"},
		{"interface", "rhid moves the VIP when a node loses its last router; links can track an interface"},
		{"advert_int", "cluster.detection sets how fast a failed node is detected"},
		{"authentication", "cluster.key_file authenticates the nodes"},
		{"router_id", "a node is identified by its name"},
		{"smtp_alert smtp_server smtp_connect_timeout notification_email notification_email_from", "rhid sends no mail; see notify"},
		{"dont_track_primary", "rhid tracks the interface only where there is no other check"},
		{"user script_user enable_script_security", "commands run as the user of rhid-exec.service"},
		{"notify_stop notify_deleted", "rhid calls notify scripts with BACKUP when it stops"},
		{"vrrp_script vrrp_track_process", "no instance tracks it"},
		{"track_file vrrp_track_file", "rhid reads no number from a file; see the file check"},
		{"track_bfd bfd_instance", "see a router's bfd section and the bfd check"},
		{"virtual_routes virtual_rules static_routes static_rules static_ipaddress", "rhid manages no addresses or routes other than VIPs"},
		{"virtual_server virtual_server_group lb_algo lb_kind lvs_sched lvs_method persistence_timeout nat_mask sorry_server " +
			"inhibit_on_failure lvs_id lvs_sync_daemon lvs_sync_daemon_interface weight", "rhid does not configure IPVS"},
		{"real_server delay_loop quorum hysteresis alpha omega quorum_up quorum_down", "IPVS's servers never moved the VIP; see servers"},
		{"debug max_auto_priority", "only for the keepalived process"},
	}
}

// keepalived translates one node's keepalived.conf.
type keepalived struct {
	host    *host
	blocks  map[[2]string]*directive // those at the top level, by keyword and name
	servers map[netip.Addr][]*directive
	strict  bool
}

func readKeepalived(s *source, h *host) error {
	h.conditions = map[string]*directive{}
	p := &keepalivedParser{tree: newTree(s), host: h, parameters: map[string]string{"_INSTANCE": h.configID, "_HASH": `\#`, "_BANG": `\!`}}
	if err := cmp.Or(p.file(s.main, 0), s.err); err != nil {
		return err
	}
	root, err := p.root()
	if err != nil {
		return err
	}
	if len(root.all("vrrp_instance")) > maxInstances {
		return root.errorf("more than %d instances", maxInstances)
	}
	k := keepalived{host: h, blocks: map[[2]string]*directive{}, servers: virtualServersByVIP(root)}
	for _, d := range slices.Backward(root.children) {
		k.blocks[[2]string{d.keyword(), d.arg(1)}] = d
	}
	k.strict = (&directive{children: root.items("global_defs")}).take("vrrp_strict") != nil
	for _, group := range root.all("vrrp_sync_group") {
		if s.err == nil { // A limit may have been reached.
			k.syncGroup(group)
		}
	}
	for _, d := range root.all("vrrp_instance") {
		if !d.used && len(d.notes) == 0 && s.err == nil {
			k.instance(d, d)
		}
	}
	if len(h.instances) == 0 {
		k.serversWithoutVRRP(root)
		k.groupsWithoutVRRP(root)
	}
	if len(h.instances) == 0 {
		return cmp.Or(s.err, nothingToImportError(s, root))
	}
	h.directives = slices.Concat(root.children, p.includes)
	keepalivedReasons().explain(h.directives, keepalivedKeywords)
	return nil
}

// nothingToImportError returns the error for a file without a VIP. It doubts the format only if no block is keepalived's.
func nothingToImportError(s *source, root *directive) error {
	const lacks = "vrrp_instance with a routable virtual_ipaddress"
	if root.all("global_defs", "vrrp_instance", "vrrp_script", "vrrp_sync_group", "virtual_server", "virtual_server_group") == nil {
		return s.wrongFormatError(lacks)
	}
	return fmt.Errorf("%s: no %s found; import the node's main file, which includes the others", s.main, lacks)
}

// named returns the top-level block with a keyword and name, or nil.
func (k keepalived) named(keyword, name string) *directive { return k.blocks[[2]string{keyword, name}] }

// syncGroup makes one service of instances that fail over together.
func (k keepalived) syncGroup(group *directive) {
	var members []*directive
	for _, item := range group.items("group") {
		for _, name := range item.use().words {
			if d := k.named("vrrp_instance", name); d != nil && !d.used {
				members = append(members, d.use())
			} else {
				item.notef("instance %s is not defined, or is in a group already", name)
			}
		}
	}
	if len(members) == 0 {
		group.skip("has no instances")
		return
	}
	k.instance(group, members...)
}

// instance translates the members of owner, which is a sync group or the only member itself.
func (k keepalived) instance(owner *directive, members ...*directive) {
	in := &instance{at: owner.use(), host: k.host, name: owner.arg(1)}
	for _, d := range members {
		k.addresses(in, d)
	}
	blocks := members
	if owner != members[0] {
		blocks = append([]*directive{owner}, members...)
	}
	if len(in.vips) == 0 {
		for _, d := range blocks {
			d.skip("has no VIP that can be routed")
		}
		return
	}
	groups := k.host.proxy.groupVIPs(in.vips, append(in.devices, k.host.uplink))
	for i, group := range groups {
		part := &instance{at: owner, host: k.host, name: in.name, vips: group.vips, part: i}
		if i > 0 {
			owner.notef("becomes several services, because HAProxy has different ports at its VIPs; the first has the notify scripts")
			part.name += "-" + group.vips[0].Addr().String()
		}
		part.useProxy(group.routes)
		k.settings(part, members, blocks)
		k.host.instances = append(k.host.instances, part)
	}
}

// settings translates the election and the checks. The blocks are the members, after their sync group if they have one.
func (k keepalived) settings(in *instance, members, blocks []*directive) {
	owner := in.at
	in.election(members[0], members[0].take("strict_mode").boolean(k.strict))
	for _, d := range members[1:] {
		if d.take("priority").number(100, 1, ownerPriority) != in.priority {
			d.notef("has another priority than the first instance of the sync group, which decides")
		}
		for _, setting := range d.all("state", "nopreempt", "preempt", "preempt_delay", "strict_mode") {
			setting.skip("the first instance of the sync group decides")
		}
	}
	t := tracker{keepalived: k, in: in, owner: in.priority == ownerPriority, seen: map[string]bool{}}
	groupWeights := owner.take("sync_group_tracking_weight", "global_tracking") != nil
	for _, d := range blocks {
		t.inGroup = d != owner && !groupWeights
		t.block(d)
		if in.part == 0 {
			in.notifications(d)
		}
		for _, routes := range d.all("virtual_routes", "virtual_rules") {
			routes.todof("rhid does not move routes or rules with a VIP; make them permanent on every node")
		}
	}
	k.virtualServers(in)
	if len(in.checks) == 0 {
		in.addDefaultCheck(members[0])
	}
	if in.proxy != nil && in.failback.get("delay") == "0s" { // The default waits until the node has proved stable.
		in.failback = nil
	}
	if in.proxy != nil {
		in.noteMissingKeepalives()
	}
}

func (k keepalived) addresses(in *instance, d *directive) {
	for _, item := range d.items("virtual_ipaddress", "virtual_ipaddress_excluded") {
		lan := item.prefix(0)
		a := lan.Addr()
		k.host.lans = append(k.host.lans, lan.Masked())
		in.addVIP(item, netip.PrefixFrom(a, a.BitLen()))
		if at := slices.Index(item.words, "dev"); at > 0 {
			in.devices = append(in.devices, item.arg(at+1))
		} else if device := d.all("interface"); device != nil {
			in.devices = append(in.devices, device[len(device)-1].arg(1))
		}
		if len(item.words) > 1 {
			item.notef("%s is dropped: rhid binds VIPs to lo", strings.Join(item.words[1:], " "))
		}
	}
	if source := d.take("unicast_src_ip"); source != nil {
		switch address := keepalivedAddress(source.arg(1)); {
		case !address.IsValid():
			source.failf("%.60q is not an IP address", source.arg(1))
		case !k.host.address.IsValid():
			k.host.address = address
		case address != k.host.address:
			source.skip("a node has one address")
		}
	}
	k.host.peers = append(k.host.peers, d.items("unicast_peer")...)
}

// keepalivedAddress reads the address of a node or server, or returns the zero value.
// keepalived ignores a prefix length or the end of a range after it.
func keepalivedAddress(word string) netip.Addr {
	if i := strings.IndexAny(word, "/-"); i >= 0 {
		word = word[:i]
	}
	address, _ := netip.ParseAddr(word)
	return address
}

// ownerPriority is the VRRP priority of an address's owner, which always preempts and ignores weights.
const ownerPriority = 255

func (in *instance) election(d *directive, strict bool) {
	in.priority = d.take("priority").number(100, 1, ownerPriority)
	state := d.take("state")
	in.master = strings.EqualFold(state.arg(1), "MASTER")
	if state != nil && !in.master && !strings.EqualFold(state.arg(1), "BACKUP") {
		state.skip("is neither MASTER nor BACKUP")
	}
	in.master = (in.master && !strict) || in.priority == ownerPriority
	preempt := d.take("nopreempt", "preempt")
	delay := d.take("preempt_delay")
	switch {
	case in.master:
		if preempt.arg(0) == "nopreempt" {
			preempt.skip("keepalived ignores it with state MASTER or priority 255")
		}
		delay.skip("keepalived ignores it with state MASTER or priority 255")
		in.failback.set("delay", "0s")
	case preempt.arg(0) == "nopreempt":
		delay.skip("has no effect with nopreempt")
		in.failback.set("mode", "never")
	case strict:
		delay.skip("keepalived ignores it in strict mode")
		in.failback.set("delay", "0s")
	default:
		in.failback.set("delay", duration(delay.seconds(0)))
	}
}

// addDefaultCheck adds a check to an instance that has none. Like keepalived, it tracks the instance's own interface if it can.
func (in *instance) addDefaultCheck(d *directive) {
	if d.take("dont_track_primary") != nil || len(d.all("interface")) == 0 {
		in.checks = append(in.checks, alwaysUp(in.at))
		return
	}
	device := d.take("interface")
	c := interfaceCheck(device, device.arg(1))
	c.isImplicit = true
	in.checks = append(in.checks, c)
}

func (in *instance) notifications(d *directive) {
	for _, state := range []string{"", "master", "backup", "fault"} {
		keyword := strings.TrimSuffix("notify_"+state, "_")
		script := d.take(keyword)
		if script == nil {
			continue
		}
		argv := keepalivedCommand(script)
		findHiddenPath(script, shellwords.Join(argv))
		if startsHAProxy.MatchString(readScript(script, argv)) {
			script.todof("starts or stops HAProxy, but a standby takes over only while its HAProxy runs; " +
				"enable HAProxy on every node, and take that out of the script")
		}
		if state != "" { // rhid passes the state as the third argument
			argv = []string{"sh", "-c", `[ "$3" = ` + strings.ToUpper(state) + ` ] || exit 0; exec ` + shellwords.Join(argv), "sh"}
		}
		script.actionf("runs as the unprivileged user of rhid-exec.service, on a read-only file system; make sure that it works so")
		if state == "" && (d != in.at || d.keyword() == "vrrp_sync_group") {
			script.notef("its first two arguments are INSTANCE and the name of the sync group")
		}
		in.notify = append(in.notify, &notifier{at: script, name: cmp.Or(state, "notify"), command: argv})
	}
}
