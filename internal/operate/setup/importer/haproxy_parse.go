package importer

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"rhid/internal/sys/textfile"
)

// This file reads HAProxy's configuration into sections (HAProxy configuration manual, chapter 2). It keeps only the
// lines that say where clients go, and what rhid needs of HAProxy.

const haproxyFormat = "haproxy"

// The keywords that begin a line, separated by spaces.
const (
	haproxySections = "global defaults frontend backend listen"
	// Some of these have bind and server lines too, which are not for clients.
	haproxyOtherSections = "acme cache crt-store fcgi-app http-errors log-forward log-profile mailers peers program resolvers ring " +
		"traces userlist"
	haproxyRouting  = "frontend listen bind use_backend default_backend disabled"
	haproxySettings = "acl clitcpka-idle default-server dispatch enabled http-request mode nbproc option redirect server " +
		"server-template stats setenv presetenv unsetenv resetenv"
)

func isOneOf(word string, lists ...string) bool {
	return slices.ContainsFunc(lists, func(list string) bool { return slices.Contains(strings.Fields(list), word) })
}

// haproxyFile is the configuration of one node's HAProxy.
type haproxyFile struct {
	source    *source
	global    *directive // has the lines of all global sections
	frontends []*haproxySection
	backends  []*haproxySection // A listen section is in both lists.
	listeners []haproxyListener
	remarks   []*directive // for the notes at the end of the output
	hasRemark map[string]bool

	certificates      []certificate // those that have a check
	hasDefaultBackend bool          // Some defaults section names a backend.
}

// haproxySection is a frontend, backend, listen or defaults section. The lines are its directive's children.
type haproxySection struct {
	*directive
	defaults *haproxySection // nil if it inherits from none
}

func (s *haproxySection) name() string { return s.arg(1) }

// lines returns the lines with one of the keywords, the inherited ones first.
func (s *haproxySection) lines(keywords ...string) []*directive {
	if s == nil {
		return nil
	}
	return append(s.defaults.lines(keywords...), s.all(keywords...)...)
}

// setting returns the line that is in force, or nil.
func (s *haproxySection) setting(keywords ...string) *directive {
	if found := s.lines(keywords...); found != nil {
		return found[len(found)-1]
	}
	return nil
}

func (s *haproxySection) isDisabled() bool {
	return s.setting("disabled", "enabled").arg(0) == "disabled"
}

// haproxyParser holds the state between the lines of a node's files.
type haproxyParser struct {
	*haproxyFile
	variables  haproxyVariables
	conditions haproxyConditions

	current  *directive        // the section that takes the next line; nil in one that is of no interest
	defaults []*haproxySection // in the order of the files
}

// includedDirectories are where the units of RHEL and of kolla have further files, beside the main one.
const includedDirectories = "conf.d services.d"

// readHAProxy reads a file or all files of a directory, and then the included directories there.
func readHAProxy(path string, lookupEnv func(string) (string, bool)) (*haproxyFile, error) {
	f := &haproxyFile{source: &source{format: haproxyFormat, main: path}, hasRemark: map[string]bool{}}
	f.global = f.source.directive(place{path, 1}, "global")
	p := &haproxyParser{haproxyFile: f, variables: haproxyVariables{lookupEnv: lookupEnv, set: map[string]*string{}}}
	files := []string{path}
	dir := filepath.Dir(path)
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		files = haproxyFilesIn(path)
		dir = path
	}
	files = append(files, f.includedFiles(dir)...)
	for _, file := range files {
		if err := cmp.Or(p.file(file), f.source.err); err != nil {
			return nil, err
		}
	}
	if len(f.frontends) == 0 {
		return nil, fmt.Errorf("%s: no frontend or listen section found; is it a configuration of HAProxy?", path)
	}
	f.hasDefaultBackend = slices.ContainsFunc(p.defaults, func(s *haproxySection) bool { return s.all("default_backend") != nil })
	f.findListeners()
	return f, f.source.err
}

// includedFiles returns the files in the included directories. It tells the operator of any other directory that looks like one.
func (f *haproxyFile) includedFiles(dir string) (files []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if isOneOf(entry.Name(), includedDirectories) {
			files = append(files, haproxyFilesIn(path)...)
		} else if strings.HasSuffix(path, ".d") && haproxyFilesIn(path) != nil {
			f.actionf(f.global, "the files in %s are not read; if HAProxy loads them, copy them into conf.d, and import again", path)
		}
	}
	return files
}

// haproxyFilesIn returns the files that HAProxy loads from a directory, which need not exist.
func haproxyFilesIn(dir string) (files []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if name := entry.Name(); strings.HasSuffix(name, ".cfg") && !strings.HasPrefix(name, ".") && !entry.IsDir() {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}

func (p *haproxyParser) file(path string) error {
	lines, err := p.source.lines(path)
	if err != nil {
		return err
	}
	for _, l := range lines {
		if err := cmp.Or(p.line(l), p.source.err); err != nil {
			return err
		}
	}
	return p.conditions.endFile()
}

func (p *haproxyParser) line(l line) error {
	keyword := strings.TrimLeftFunc(l.text, isBlank)
	if end := strings.IndexFunc(keyword, func(r rune) bool { return isBlank(r) || r == '#' }); end >= 0 {
		keyword = keyword[:end]
	}
	isConditional := isOneOf(keyword, ".if .elif .else .endif")
	if !isConditional && !isOneOf(keyword, haproxySections, haproxyOtherSections, haproxyRouting, haproxySettings) {
		return nil
	}
	if isOneOf(keyword, "http-request option") { // The rest is free text, which old versions split by other rules.
		l.text = strings.Join(firstWords(l.text, 2), " ")
	}
	words, err := p.variables.split(l, p.source)
	if err != nil {
		return err
	}
	if err := p.variables.expandAddress(words, p.source); err != nil {
		return l.errorf("%v", err)
	}
	d := p.source.directive(l.place, words...)
	if isOneOf(keyword, haproxySections, "bind default_backend") {
		d.checkQuotes()
	}
	if isConditional {
		return p.conditions.follow(d, &p.variables)
	}
	if isOneOf(keyword, haproxyRouting) {
		p.conditions.reportDoubt()
	}
	if p.conditions.skips() {
		return nil
	}
	return p.add(d)
}

func firstWords(text string, count int) []string {
	words := strings.FieldsFunc(text, isBlank)
	return words[:min(count, len(words))]
}

func (p *haproxyParser) add(d *directive) error {
	switch keyword := d.keyword(); {
	case keyword == "global":
		p.current = p.global
	case isOneOf(keyword, haproxySections):
		return p.beginSection(d)
	case isOneOf(keyword, haproxyOtherSections):
		p.current = nil
	case p.current != nil:
		p.variables.apply(d)
		p.current.children = append(p.current.children, d)
	}
	return nil
}

func (p *haproxyParser) beginSection(d *directive) error {
	s := &haproxySection{directive: d}
	p.current = d
	if d.keyword() != "defaults" && len(p.defaults) > 0 {
		s.defaults = p.defaults[len(p.defaults)-1]
	}
	from := slices.Index(d.words, "from")
	if from > 0 && d.arg(from+1) != "" {
		at := slices.IndexFunc(p.defaults, func(o *haproxySection) bool { return o.name() == d.arg(from+1) })
		if at < 0 {
			return d.errorf("%s: no defaults section %.60q comes before this line", d.keyword(), d.arg(from+1))
		}
		s.defaults = p.defaults[at]
	} else if isOneOf(d.keyword(), "frontend listen") && d.arg(2) != "" { // HAProxy 1.5 has the address here.
		d.children = append(d.children, p.source.directive(d.place, "bind", d.arg(2)))
	}
	switch {
	case d.keyword() == "defaults":
		p.defaults = append(p.defaults, s)
		return nil
	case s.name() == "":
		return d.errorf("%s: the section has no name; write one after the keyword", d.keyword())
	case !utf8.ValidString(s.name()):
		d.failf(textfile.NotUTF8)
	case hasUnsetVariable(s.name()):
		reportUnsetVariable(d, s.name())
	}
	if d.keyword() != "backend" {
		p.frontends = append(p.frontends, s)
	}
	if d.keyword() != "frontend" {
		p.backends = append(p.backends, s)
	}
	return nil
}

// notef records how the import has treated a line or a section.
func (f *haproxyFile) notef(d *directive, format string, args ...any) {
	f.addRemark(&directive{place: d.place, words: d.words, used: true, notes: []string{fmt.Sprintf(format, args...)}})
}

// actionf records what the operator must do about a line or a section.
func (f *haproxyFile) actionf(d *directive, format string, args ...any) {
	f.addRemark(&directive{place: d.place, words: d.words, used: true, actions: []string{fmt.Sprintf(format, args...)}})
}

// leaveOut records why a section is not translated.
func (f *haproxyFile) leaveOut(s *haproxySection, why string) {
	f.addRemark(&directive{place: s.place, words: s.words, notes: []string{fmt.Sprintf("%.60s %s", s.name(), why)}})
}

// addRemark drops the repetitions that come from further ports, VIPs and nodes.
func (f *haproxyFile) addRemark(remark *directive) {
	if key := fmt.Sprint(remark.place, remark.notes, remark.actions); !f.hasRemark[key] {
		f.hasRemark[key] = true
		f.remarks = append(f.remarks, remark)
	}
}
