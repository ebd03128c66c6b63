package importer

import (
	"cmp"
	"math"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/shellwords"
)

// Options of "exabgp healthcheck".
const (
	healthcheckSwitches = "--silent --no-syslog --no-ack --sudo --debug --deaggregate-networks --no-ip-setup --dynamic-ip-setup " +
		"--withdraw-on-down"
	healthcheckValues = "--name --config --pid --user --group --interval --fast-interval --timeout --rise --fall --disable --command " +
		"--cmd --next-hop --ip --local-preference --label --start-ip --up-metric --down-metric --disabled-metric --increase --community " +
		"--extended-community --large-community --disabled-community --as-path --up-as-path --down-as-path --disabled-as-path " +
		"--path-id --neighbor --execute --up-execute --down-execute --disabled-execute --syslog-facility"
)

// longOption returns the full name of an option; Python's argparse accepts any unique prefix.
func longOption(word string) string {
	short := map[string]string{"-s": "--silent", "-sF": "--syslog-facility", "-a": "--no-ack", "-d": "--debug", "-n": "--name",
		"-F": "--config", "-p": "--pid", "-i": "--interval", "-f": "--fast-interval", "-t": "--timeout", "-c": "--cmd", "-N": "--next-hop"}
	matches := slices.DeleteFunc(strings.Fields(healthcheckSwitches+" "+healthcheckValues), func(name string) bool {
		return !strings.HasPrefix(name, word)
	})
	if len(matches) == 1 {
		return matches[0]
	}
	return cmp.Or(short[word], word)
}

// healthcheckArgs returns the arguments of the stock health check, or false for another program.
func healthcheckArgs(run *directive) ([]string, bool) {
	argv := run.words[1:]
	if len(argv) == 1 { // ExaBGP 3 quotes the whole command
		argv, _ = shellwords.Split(argv[0])
	}
	lastCommandOption := -1
	for i, word := range argv {
		if isCommandOption(word) {
			lastCommandOption = i
		}
	}
	for i, word := range argv {
		name := path.Base(word)
		module := i > 0 && (argv[i-1] == "-m" || path.Base(argv[i-1]) == "exabgp" || argv[i-1] == "--run")
		// An operator's own script may also be named healthcheck.py, so its directory or its options must match too.
		packaged := strings.HasSuffix(path.Dir(word), "exabgp/application")
		copied := name == "healthcheck.py" && (packaged || i < lastCommandOption)
		if name == "exabgp-healthcheck" || copied || (module && strings.HasSuffix(name, "healthcheck")) {
			return argv[i+1:], true
		}
	}
	return nil, false
}

// isCommandOption reports whether an argument is the option that gives the health check its command.
func isCommandOption(argument string) bool {
	name, _, _ := strings.Cut(argument, "=")
	return slices.Contains([]string{"--cmd", "--command"}, name)
}

// healthcheckOptions makes the options children of run, after those of the --config file, which they override.
func healthcheckOptions(run *directive, args []string) error {
	s := run.source
	for i := 0; i < len(args) && s.err == nil; i++ {
		name, value, hasValue := strings.Cut(args[i], "=")
		if len(name) > 2 && name[0] == '-' && strings.ContainsAny(name[1:2], "iftcnFpN") { // as in -i5
			name = name[:2]
			value = args[i][2:]
			hasValue = true
		}
		name = longOption(name)
		takesValue := slices.Contains(strings.Fields(healthcheckValues), name) && name != "--syslog-facility"
		if !hasValue && i+1 < len(args) && (takesValue || !strings.HasPrefix(args[i+1], "-")) {
			i++
			value = args[i]
		}
		if (value != "" && slices.Contains(strings.Fields(healthcheckSwitches), name)) || !strings.HasPrefix(name, "-") {
			run.failf("%.60q belongs to no option; quote a command that has blanks", args[i])
		}
		run.children = append(run.children, s.directive(run.place, name, value))
	}
	file := run.take("--config")
	if file == nil {
		return nil
	}
	lines, err := s.lines(s.locate(run.file, file.arg(1)))
	if err != nil {
		return includeError(file, err)
	}
	var options []*directive
	for _, l := range lines {
		if text := strings.TrimFunc(l.text, isBlank); text != "" && text[0] != '#' {
			name, value, _ := strings.Cut(text, "=")
			options = append(options, s.directive(l.place, longOption("--"+strings.TrimFunc(name, isBlank)), strings.TrimFunc(value, isBlank)))
		}
	}
	run.children = append(options, run.children...)
	return nil
}

// process translates a health check to one instance for each VIP, because each VIP has its own MED.
func (h *host) process(d *directive) error {
	if d.used || d.source.err != nil {
		return nil
	}
	run := d.use().take("run")
	if run == nil {
		d.notef("runs no program")
		return nil
	}
	in := &instance{at: d, host: h, name: d.arg(1), up: route{med: -1}}
	args, stock := healthcheckArgs(run)
	if !stock {
		run.skip("is not ExaBGP's healthcheck, so its VIPs and its test are not in this file")
		in.noVIPs = "the VIPs of process " + entityName(in.name)
		c := &check{at: run, name: in.name}
		c.fields.set("type", todo("the check of process "+entityName(in.name)))
		in.checks = []*check{c}
		h.announce(in)
		return nil
	}
	if err := healthcheckOptions(run, args); err != nil {
		return err
	}
	in.name = cmp.Or(run.take("--name").arg(1), in.name)
	in.healthcheckVIPs(run)
	in.healthcheck(run)
	in.attributes(run.take("--community"), run.take("--large-community"), run.take("--local-preference"))
	h.addNextHop(d, run.take("--next-hop"), in.vips)
	in.healthcheckRoutes(run)
	increase := run.take("--increase").number(1, 0, math.MaxUint16)
	start := run.take("--start-ip").number(0, 0, math.MaxUint16)
	if len(in.vips) == 0 {
		run.take("--start-ip").todof("gives each address on lo another first node; import again with --ip for each address")
		in.noVIPs = "the addresses on lo that process " + entityName(d.arg(1)) + " announces"
		h.announce(in)
	}
	for i, vip := range in.vips {
		if h.announced[vip] {
			run.notef("an earlier route or process announces %s, and decides for it", vip)
			continue
		}
		one := *in
		n := len(in.vips)
		one.vips = []netip.Prefix{vip}
		one.up.med = in.up.med + (i+n-start%n)%n*increase // --start-ip rotates the addresses
		if in.down != nil {
			one.down = new(*in.down)
			one.down.med += one.up.med - in.up.med
		}
		h.announce(&one)
	}
	return nil
}

func (in *instance) healthcheckRoutes(run *directive) {
	path := run.take("--as-path")
	in.up.med = run.take("--up-metric").number(100, 0, math.MaxInt32)
	in.up.prepends = in.prepends(cmp.Or(run.take("--up-as-path"), path))
	in.withdraws = run.take("--withdraw-on-down") != nil
	if !in.withdraws {
		in.down = &route{localPreference: in.up.localPreference, prepends: in.prepends(cmp.Or(run.take("--down-as-path"), path))}
		in.down.med = run.take("--down-metric").number(1000, 0, math.MaxInt32)
	}
	for _, d := range run.all("--neighbor") {
		d.todof("rhid sends every VIP to every router; list those that each may get in its services")
	}
}

func (in *instance) healthcheckVIPs(run *directive) {
	const mostHostBits = 8
	split := run.take("--deaggregate-networks") != nil
	for _, d := range run.all("--ip") {
		p := d.prefix(1).Masked()
		switch {
		case len(in.vips) > maxInstances:
			d.failf("the node has more than %d VIPs", maxInstances)
		case split && p.Addr().BitLen()-p.Bits() <= mostHostBits:
			for a := p.Addr(); p.Contains(a); a = a.Next() {
				in.addVIP(d, netip.PrefixFrom(a, a.BitLen()))
			}
		case split:
			d.notef("is announced as one prefix: it has too many addresses to list")
			fallthrough
		default:
			in.addVIP(d, p)
		}
	}
}

func (in *instance) healthcheck(run *directive) {
	dynamic := run.take("--dynamic-ip-setup")
	never := run.take("--no-ip-setup")
	switch {
	case dynamic != nil: // rhid's default binding does the same
	case never != nil:
		in.bind = "never"
	default:
		in.bind = "always"
	}
	var c *check
	if command := run.take("--cmd", "--command"); command != nil {
		c = in.commandCheck(command, in.name, command.arg(1))
	} else {
		c = alwaysUp(run)
	}
	interval := run.take("--interval")
	if interval.seconds(time.Second) == 0 {
		interval.skip("rhid checks continuously")
	}
	timeout := run.take("--timeout")
	if timeout.seconds(time.Second) == 0 {
		timeout.todof("rhid's checks always have a timeout; make sure that the check's is long enough")
	}
	const shortestPause = 100 * time.Millisecond // for a fast interval of 0
	fall := run.take("--fall")
	c.tolerateMissingProcess(fall.number(1, 0, 1000))
	c.schedule(timing{
		interval: cmp.Or(interval.seconds(0), 5*time.Second), fast: max(shortestPause, run.take("--fast-interval").seconds(time.Second)),
		timeout: cmp.Or(timeout.seconds(5*time.Second), interval.seconds(0), 5*time.Second),
		fall:    max(1, fall.number(3, 0, 1000)), rise: max(1, run.take("--rise").number(3, 0, 1000)),
	})
	if file := run.take("--disable"); path.IsAbs(file.arg(1)) {
		c.fields.set("maintenance_file", file.arg(1))
		findHiddenPath(file, file.arg(1))
		if run.take("--withdraw-on-down") != nil {
			c.fields.set("maintenance", "withdraw")
		}
	} else {
		file.skip("is not an absolute path")
		file.todof("give the check a maintenance_file with an absolute path")
	}
	in.checks = []*check{c}
}
