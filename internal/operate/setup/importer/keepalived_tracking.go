package importer

import (
	"cmp"
	"path"
	"strconv"
	"time"
)

// tracker translates what one instance tracks.
type tracker struct {
	keepalived
	in      *instance
	owner   bool // it has the owner's priority
	inGroup bool // the block is a member of a sync group without weights
	seen    map[string]bool
}

func (t tracker) block(d *directive) {
	for _, item := range d.items("track_interface") {
		t.add(item, nil, func(bool) *check { return interfaceCheck(item, item.keyword()) })
	}
	for _, item := range d.items("track_script") {
		if def := t.named("vrrp_script", item.keyword()); len(def.all("script")) > 0 {
			t.add(item, def, func(alone bool) *check { return t.script(def, alone) })
		} else {
			item.skip("no vrrp_script with this name and a script is defined, so keepalived ignores it too")
		}
	}
	for _, item := range d.items("track_process") {
		if def := t.named("vrrp_track_process", item.keyword()); def != nil {
			t.add(item, def, func(bool) *check { return processCheck(def) })
		} else {
			item.skip("no vrrp_track_process with this name is defined")
		}
	}
	for _, other := range d.all("track_file", "track_bfd", "track_src_ip") {
		other.todof("can move the VIP, and is not translated; add a check that does the same")
	}
}

// add adds the check for a tracking entry. The weight comes from the entry, or else from def, which is nil for an
// interface. It tells translate whether the result must be a single check, because a composition of checks can
// neither have a penalty nor be inverted.
func (t tracker) add(item, def *directive, translate func(alone bool) *check) {
	weight, reverse := weightOf(item.use(), def.use().take("weight"))
	switch {
	case weight != 0 && t.inGroup && def == nil:
		weight = 0
	case weight != 0 && (t.inGroup || t.owner):
		item.skip("keepalived ignores a weighted check in a member of a sync group, and with priority 255")
		return
	}
	key := def.arg(0) + " " + item.keyword()
	if t.seen[key] {
		return
	}
	t.seen[key] = true
	before := *t.in
	todos := t.host.source.todos
	c := translate(weight != 0 || reverse)
	switch {
	case reverse:
		c.fields.set("invert", "true")
		weight = -weight
	case t.in.isCoveredByProxyCheck(c):
		*t.in = before // The check is not used, so it needs no VIP on a standby, and no TODO.
		t.host.source.todos = todos
		t.in.priority += max(0, weight)
		def.skip("the haproxy check replaces it; if it tests more than HAProxy, add a check for that")
		return
	case weight != 0 && c.watchesHAProxy(): // A penalty would wait for the check's next run.
		item.notef("its weight is dropped, so that the service moves as soon as HAProxy exits")
		t.in.priority += max(0, weight)
		t.in.checks = append(t.in.checks, c)
		return
	}
	if weight == 0 {
		t.in.checks = append(t.in.checks, c)
		t.in.withdraws = true
		return
	}
	c.weight = max(weight, -weight)
	t.in.priority += max(0, weight)
	t.in.weighted = append(t.in.weighted, c)
}

func weightOf(item, defined *directive) (weight int, reverse bool) {
	weight = defined.number(0, -254, 254)
	reverse = defined.arg(2) == "reverse"
	for i := 1; i < len(item.words); i++ {
		switch word := item.words[i]; word {
		case "weight":
			i++
			weight = item.numberAt(i, -254, 254)
		case "reverse", "noreverse", "no_reverse":
			reverse = word == "reverse"
		default:
			item.notef("%s is not understood; write one name a line", word)
		}
	}
	return weight, reverse
}

func interfaceCheck(at *directive, device string) *check {
	c := &check{at: at, name: device}
	c.fields.set("type", "interface")
	c.fields.set("device", device)
	c.schedule(timing{interval: time.Second, fall: 1, rise: 1})
	return c
}

func (t tracker) script(def *directive, alone bool) *check {
	script := def.take("script")
	if len(script.words) > 2 {
		script.notef("keepalived ignores the words after an unquoted program, and so does rhid")
	}
	argv := keepalivedCommand(script)
	text := readScript(script, argv)
	c := haproxyProcessCheck(script, def.arg(1), text)
	if c == nil {
		c = t.in.directCheck(script, def.arg(1), argv)
	}
	c.script = text
	c.inspectScript(argv)
	def.take("init_fail") // rhid's checks always start as not up
	interval := cmp.Or(def.take("interval").seconds(0), time.Second)
	original := timing{interval: interval, timeout: cmp.Or(def.take("timeout").seconds(0), interval),
		fall: def.take("fall").number(1, 1, 1000), rise: def.take("rise").number(1, 1, 1000)}
	c.tolerateMissingProcess(original.fall)
	if alone {
		c.scheduleAlone(original)
	} else {
		c.schedule(original)
	}
	return c
}

// keepalivedCommand splits the directive's first argument into the command that keepalived executes without a shell.
// Further arguments name a user, or are ignored.
func keepalivedCommand(d *directive) (argv []string) {
	tokens, err := tokenize(line{d.place, d.arg(1)}, "", "")
	if err != nil || len(tokens) == 0 {
		d.failf("the command is empty, or has a quote that is not closed")
	}
	for _, t := range tokens {
		argv = append(argv, t.text)
	}
	return argv
}

func processCheck(def *directive) *check {
	c := &check{at: def, name: def.arg(1)}
	c.fields.set("type", "process")
	process := def.take("process")
	c.fields.set("name", path.Base(cmp.Or(process.arg(1), def.arg(1))))
	c.fields.set("min", strconv.Itoa(def.take("quorum").number(1, 1, 65535)))
	if process.arg(2) != "" || len(def.all("full_command", "param_match", "quorum_max")) > 0 {
		def.todof("the process check has no arguments to match and no maximum; make sure that name and min are enough")
	}
	runs := func(keyword string) int { return 1 + min(int(def.take(keyword, "delay").seconds(0)/time.Second), 999) }
	original := timing{interval: time.Second, fall: runs("terminate_delay"), rise: runs("fork_delay")}
	c.tolerateMissingProcess(original.fall)
	c.schedule(original)
	return c
}
