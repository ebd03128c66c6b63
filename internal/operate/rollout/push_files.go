package rollout

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/internal/operate/rollout/programs"
	"rhid/internal/sys/textfile"
)

// This file reads the files that a push carries from the operator's directory.

// The names of the files in that directory.
const (
	firewallName    = "nftables.conf"
	commonProxyName = "haproxy.cfg"
	monitorName     = "monitor-host"
	nodeListName    = "nodes"
	pushBaseName    = "pushed" // with baseSuffix
)

func proxyNameOf(site string) string { return "haproxy-" + site + ".cfg" }

// fileSet is the files of the firewall and of HAProxy, sorted by their names, which have no directory.
type fileSet []file

func (s fileSet) content(name string) (content []byte, found bool) {
	if i := slices.IndexFunc(s, func(f file) bool { return f.Path == name }); i >= 0 {
		return s[i].Content, true
	}
	return nil, false
}

func (s fileSet) hasFirewall() bool {
	_, found := s.content(firewallName)
	return found
}

func (s fileSet) hasProxy() bool {
	return slices.ContainsFunc(s, func(f file) bool { return f.Path != firewallName })
}

// abandonedBy names the files of the programs for which a later set has no file.
func (s fileSet) abandonedBy(later fileSet) (names []string) {
	for _, f := range s {
		isFirewall := f.Path == firewallName
		if (isFirewall && !later.hasFirewall()) || (!isFirewall && !later.hasProxy()) {
			names = append(names, f.Path)
		}
	}
	return names
}

// proxyName returns the name of the file for a site's HAProxy.
func (s fileSet) proxyName(site string) string {
	if _, found := s.content(proxyNameOf(site)); found {
		return proxyNameOf(site)
	}
	return commonProxyName
}

// installedAt returns what a site's nodes install, by the path at which they do.
func (s fileSet) installedAt(site string) map[string][]byte {
	installed := map[string][]byte{}
	for path, name := range map[string]string{programs.FirewallFile: firewallName, programs.ProxyFile: s.proxyName(site)} {
		if content, found := s.content(name); found {
			installed[path] = content
		}
	}
	return installed
}

func (s fileSet) equal(other fileSet) bool {
	return slices.EqualFunc(s, other, func(a, b file) bool { return a.Path == b.Path && bytes.Equal(a.Content, b.Content) })
}

// readFileSet returns those files of a directory that have one of the names of a push, for the given sites.
func readFileSet(dir string, sites []string) (set fileSet, _ error) {
	names := []string{firewallName, commonProxyName}
	for _, site := range sites {
		names = append(names, proxyNameOf(site))
	}
	slices.Sort(names)
	for _, name := range names {
		content, err := readPushed(disk{}, filepath.Join(dir, name))
		if err == nil {
			set = append(set, file{Path: name, Content: content})
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return set, nil
}

// maxPushedBytes is the largest file of a push. An agent holds several revisions of each file at once.
const maxPushedBytes = 8 << 20

// readPushed reads one of the files of a push, unless it is too large.
func readPushed(d disk, path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > maxPushedBytes {
		return nil, fmt.Errorf("%s has %.1f MiB, and a push carries at most %d MiB in a file; move long lists into a file that this one "+
			"includes or names, and copy that yourself", path, float64(info.Size())/(1<<20), maxPushedBytes>>20)
	}
	content, _, err := d.read(path)
	return content, err
}

// nameInstalledAt returns the name of the file that a site's nodes install at a path.
func (s fileSet) nameInstalledAt(path, site string) string {
	if path == programs.FirewallFile {
		return firewallName
	}
	return s.proxyName(site)
}

func sitesOf(cfg *config.Config) (sites []string) {
	for i := range cfg.Nodes {
		sites = append(sites, cfg.Nodes[i].Site)
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}

// checkSites refuses a site that has no file for HAProxy, if another site has one.
func (s fileSet) checkSites(sites []string) error {
	for _, site := range sites {
		if _, found := s.content(s.proxyName(site)); !found && s.hasProxy() {
			return fmt.Errorf("the site %s has no file", site)
		}
	}
	return nil
}

// checkNames refuses a site without a file, and a file that looks used but is not.
func (s fileSet) checkNames(dir string, sites []string) error {
	_, hasCommon := s.content(commonProxyName)
	withoutOwn := slices.IndexFunc(sites, func(site string) bool { return s.proxyName(site) == commonProxyName })
	switch {
	case withoutOwn < 0 && hasCommon:
		return errors.New("no node would get haproxy.cfg, because every site has its own file; move your changes into those, and remove it")
	case withoutOwn < 0:
		return nil
	case !hasCommon && s.hasProxy():
		return fmt.Errorf("%w in %s; write %s or haproxy.cfg", s.checkSites(sites), dir, proxyNameOf(sites[withoutOwn]))
	}
	misspelt, _ := fs.Glob(os.DirFS(dir), proxyNameOf("*")) //nolint:errcheck // the pattern is valid
	for _, name := range misspelt {
		if _, isUsed := s.content(name); !isUsed { // Its site would silently get the common file.
			return fmt.Errorf("%s is named after no site with nodes; rename or remove it. The sites are: %s", name, strings.Join(sites, " "))
		}
	}
	if len(s) == 0 {
		return fmt.Errorf("%s has neither %s nor %s; change to the directory that has your files", dir, firewallName, commonProxyName)
	}
	return nil
}

// checkSyntax asks this host's nft or HAProxy about one of the files of a push. name is for the message.
func checkSyntax(ctx context.Context, name string, content []byte) error {
	dir, err := os.MkdirTemp("", "rhid-push-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a leftover is harmless: only its owner can read it
	path := filepath.Join(dir, filepath.Base(name))
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return err
	}
	check := programs.CheckProxy
	if name == firewallName {
		check = programs.CheckFirewall
	}
	if err := check(ctx, path); err != nil {
		return fmt.Errorf("%s is not valid: %s", name, strings.ReplaceAll(err.Error(), dir+"/", ""))
	}
	return nil
}

var (
	harmfulTimers = regexp.MustCompile(`(?m)^[^#\n]*\b(inter 300ms fastinter 5ms|tcp-ut 10s)\b`)

	observesClients = regexp.MustCompile(`(?m)^[^#\n]*\bobserve\s+layer[47]\b`)
	// awaitsAnswer matches the options of the checks that wait for the application, such as httpchk, tcp-check and mysql-check.
	awaitsAnswer = regexp.MustCompile(`(?m)^\s*option\s+(\S+(?:chk|-check))\b`)
)

// warnings names the files that have settings which take healthy servers out.
func (s fileSet) warnings() (all []string) {
	for _, f := range s {
		if match := harmfulTimers.FindSubmatch(f.Content); match != nil {
			all = append(all, fmt.Sprintf("%s has %q, a timer that takes healthy servers out or closes their long-lived connections; "+
				"see \"Correct HAProxy's timers\" in /usr/share/doc/rhid/CHANGELOG.md", f.Path, match[1]))
		}
		if match := awaitsAnswer.FindSubmatch(f.Content); match != nil && observesClients.Match(f.Content) {
			all = append(all, fmt.Sprintf("%s has both \"observe\" and \"option %s\", with which HAProxy 2.6 takes slow but healthy servers out; "+
				"see \"Remove observe from HAProxy's files\" in /usr/share/doc/rhid/CHANGELOG.md", f.Path, match[1]))
		}
	}
	return all
}

// NodesOfLastPush returns the names that the last push has written into a directory, or nil.
func NodesOfLastPush(dir string) []string {
	text, _ := textfile.Read(filepath.Join(dir, nodeListName)) //nolint:errcheck // the caller asks for --from
	return strings.Fields(string(text))
}

// readMonitor returns the name by which ssh reaches Prometheus's host, or "" if the operator has named none.
func readMonitor(dir string) (string, error) {
	text, err := textfile.Read(filepath.Join(dir, monitorName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	words := strings.Fields(string(text))
	if len(words) != 1 || strings.HasPrefix(words[0], "-") {
		return "", errors.New("monitor-host must have one word, the name by which ssh reaches Prometheus's host; without Prometheus, remove it")
	}
	return words[0], nil
}
