package importer

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/shellwords"
)

const anycastKeywords = "check_cmd check_interval check_timeout check_rise check_fail check_disabled on_disabled ip_prefix"

func anycastReasons() reasons {
	return reasons{
		{"interface ip_check_disabled", "rhid binds the VIP to lo itself"},
		{"purge_ip_prefixes", "rhid announces only the VIPs of its configuration"},
		{"custom_bird_reconfigure_cmd custom_bird_reconfigure_cmd_timeout", "rhid speaks BGP itself"},
		{"on_disable", "anycast_healthchecker reads on_disabled"},
	}
}

// anycastFiles returns a node's files: those of a directory and its subdirectories,
// or a main file NAME.conf and the checks in NAME.d beside it.
func anycastFiles(main string) ([]string, error) {
	info, err := os.Stat(main)
	if err != nil {
		return nil, err
	}
	paths := []string{main}
	dirs := []string{strings.TrimSuffix(main, ".conf") + ".d"}
	if info.IsDir() {
		paths = nil
		dirs = []string{main}
	}
	for i := 0; i < len(dirs); i++ {
		entries, err := os.ReadDir(dirs[i])
		if err != nil && !os.IsNotExist(err) {
			return nil, err
		}
		for _, entry := range entries {
			if strings.HasPrefix(entry.Name(), ".") {
				continue
			}
			switch path := filepath.Join(dirs[i], entry.Name()); {
			case entry.IsDir() && dirs[i] == main:
				dirs = append(dirs, path)
			case strings.HasSuffix(path, ".conf"):
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}

// parseINI reads a file as Python's configparser does, and returns its sections.
func parseINI(s *source, path string) ([]*directive, error) {
	lines, err := s.lines(path)
	if err != nil {
		return nil, err
	}
	var sections []*directive
	var section, key *directive
	keyIndent := 0
	for _, l := range lines {
		text := strings.TrimFunc(l.text, isBlank)
		indent := len([]rune(l.text)) - len([]rune(strings.TrimLeftFunc(l.text, isBlank)))
		separator := strings.IndexAny(text, "=:")
		switch {
		case s.err != nil:
			return nil, s.err
		case text == "" || text[0] == '#' || text[0] == ';':
			continue
		case key != nil && indent > keyIndent:
			key.words = append(key.words, s.directive(l.place, text).words...)
		case text[0] == '[' && strings.Contains(text, "]"):
			section = s.directive(l.place, text[:strings.LastIndexByte(text, ']')+1])
			key = nil
			sections = append(sections, section)
		case section == nil || separator < 1:
			return nil, l.errorf("expected [SECTION] or KEY = VALUE; is it a configuration of %s?", s.format)
		default:
			name := strings.ToLower(strings.TrimFunc(text[:separator], isBlank))
			value := strings.TrimFunc(text[separator+1:], isBlank)
			if name != "check_cmd" {
				value = strings.Trim(value, `"'`)
			}
			key = s.directive(l.place, name, value)
			keyIndent = indent
			section.children = append(section.children, key)
		}
		section.end = l.line
	}
	return sections, nil
}

func readAnycast(s *source, h *host) error {
	paths, err := anycastFiles(s.main)
	if err != nil {
		return err
	}
	var names []string
	byName := map[string][]*directive{} // a later file adds to a section
	for _, path := range paths {
		sections, err := parseINI(s, path)
		if err != nil {
			return err
		}
		for _, d := range sections {
			if byName[d.keyword()] == nil {
				names = append(names, d.keyword())
			}
			byName[d.keyword()] = append(byName[d.keyword()], d)
		}
		h.directives = append(h.directives, sections...)
	}
	if len(names) > maxInstances {
		return place{s.main, 1}.errorf("more than %d sections", maxInstances)
	}
	for _, d := range byName["[daemon]"] {
		d.skip("configures anycast_healthchecker and BIRD; rhid speaks BGP itself. If BIRD's filters rank the nodes, set order and metric.step")
	}
	for _, name := range names {
		if name != "[DEFAULT]" && name != "[daemon]" {
			h.anycastService(byName["[DEFAULT]"], byName[name])
		}
	}
	if len(h.instances) == 0 {
		return cmp.Or(s.err, s.wrongFormatError("section with ip_prefix and check_disabled = false (give a node's main file or directory)"))
	}
	anycastReasons().explain(h.directives, anycastKeywords)
	return nil
}

func (h *host) anycastService(defaults, sections []*directive) {
	at := sections[0]
	keys := &directive{}
	for _, d := range slices.Concat(defaults, sections) {
		keys.children = append(keys.children, d.use().children...)
	}
	if err := h.source.spend(len(keys.children)); err != nil { // The defaults are copied for each section.
		at.failf("%v", err)
		return
	}
	skip := func(reason string) {
		for _, d := range sections {
			d.skip("%s", reason)
		}
	}
	prefix := keys.take("ip_prefix")
	command := keys.take("check_cmd")
	if prefix == nil || command == nil {
		skip("lacks ip_prefix or check_cmd")
		return
	}
	// A check is disabled unless the files enable it.
	disabled := keys.take("check_disabled").boolean(true)
	advertise := advertisesWhenDisabled(keys.take("on_disabled"))
	in := &instance{at: at, host: h, name: strings.Trim(at.keyword(), "[]"), up: route{med: -1}, bind: "always"}
	in.addVIP(prefix, prefix.prefix(1).Masked())
	switch {
	case len(in.vips) == 0:
		skip("its ip_prefix cannot be a routed VIP")
		return
	case h.announced[in.vips[0]]:
		skip("an earlier section has the same ip_prefix")
		return
	case disabled && !advertise:
		skip("is disabled and withdrawn; check_disabled is true by default")
		return
	case disabled:
		command.notef("is not run for %s, which is disabled and advertised", at.keyword())
		in.checks = []*check{alwaysUp(at)}
	default:
		in.checks = []*check{in.directCheck(command, in.name, anycastCommand(command))}
		in.withdraws = true
	}
	fall := keys.take("check_fail")
	in.checks[0].tolerateMissingProcess(fall.number(1, 1, 1000))
	in.checks[0].schedule(timing{
		interval: cmp.Or(keys.take("check_interval").seconds(0), 10*time.Second), timeout: keys.take("check_timeout").seconds(2 * time.Second),
		fall: fall.number(2, 1, 1000), rise: keys.take("check_rise").number(2, 1, 1000),
	})
	h.announce(in)
}

func advertisesWhenDisabled(d *directive) bool {
	action := strings.ToLower(d.arg(1))
	if d != nil && action != "advertise" && action != "withdraw" {
		d.failf("%.60q is neither advertise nor withdraw", d.arg(1))
	}
	return action == "advertise"
}

// anycastCommand splits check_cmd, which is run without a shell.
func anycastCommand(d *directive) []string {
	text := strings.Join(d.words[1:], " ")
	if strings.Contains(strings.ReplaceAll(text, "%%", ""), "%(") {
		d.failf("%%(name)s is not supported; write the value out")
	}
	argv, _ := shellwords.Split(strings.ReplaceAll(text, "%%", "%"))
	if len(argv) == 1 { // the whole command is in quotes
		argv, _ = shellwords.Split(argv[0])
	}
	return argv
}
