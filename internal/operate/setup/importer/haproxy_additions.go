package importer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"rhid/internal/operate/setup/starter"
)

// This file writes the lines that HAProxy's configuration lacks for rhid.

// additionsName does not begin with "haproxy", because rhid-push-files would take such a file for a site's whole configuration.
const additionsName = "add-to-haproxy"

// readProxyFiles gives each host its HAProxy configuration. A single file is that of all hosts.
func (c *cluster) readProxyFiles() error {
	paths := c.options.HAProxyFiles
	if len(paths) > 1 && len(paths) != len(c.hosts) {
		return fmt.Errorf("there are %d files of keepalived but %d --haproxy-config; give one for all nodes, or one for each file",
			len(c.hosts), len(paths))
	}
	for i, path := range paths {
		proxy, err := readHAProxy(path, c.options.LookupEnv)
		if err != nil {
			return err
		}
		c.proxies = append(c.proxies, proxy)
		for _, h := range c.hosts[i:] {
			h.proxy = proxy
		}
	}
	return nil
}

// socket returns the runtime socket for the health checks, and whether the configuration has it already.
// The sockets that Debian and RHEL ship are closed to the user rhid.
func (f *haproxyFile) socket() (path string, exists bool) {
	for _, d := range f.global.all("stats") {
		address, _ := parseHAProxyAddress(d.arg(2))
		isUsable := strings.HasPrefix(address.socket, "/") && !hasUnsetVariable(address.socket) && !hiddenPath.MatchString(address.socket) &&
			utf8.ValidString(address.socket)
		if d.arg(1) == "socket" && isUsable && isOpenToRhid(d) {
			return address.socket, true
		}
	}
	return starter.HAProxySocket, false
}

func isOpenToRhid(socket *directive) bool {
	const ownerWrites, groupWrites = 0o200, 0o020
	option := func(name string) string {
		if at := slices.Index(socket.words, name); at > 0 {
			return socket.arg(at + 1)
		}
		return ""
	}
	mode, err := strconv.ParseUint(option("mode"), 8, 32)
	if err != nil {
		mode = ownerWrites
	}
	// The words "level user" name no owner.
	owned := strings.Contains(strings.Join(socket.words, " ")+" ", " user rhid ")
	return (owned && mode&ownerWrites != 0) || (option("group") == "rhid" && mode&groupWrites != 0)
}

// missingLines returns what the global section lacks.
func (f *haproxyFile) missingLines() (lines []string) {
	sessions := 0
	_, hasSocket := f.socket()
	for _, d := range f.global.all("stats", "nbproc") {
		switch {
		case d.keyword() == "nbproc" && d.arg(1) != "1":
			d.todof("each process has statistics of its own, and rhid reads only one; use nbthread instead")
		case d.arg(1) == "maxconn":
			sessions, _ = strconv.Atoi(d.arg(2))
		case d.arg(1) == "socket" && d.arg(2) == starter.HAProxySocket && !hasSocket:
			d.todof("the user rhid cannot open this socket; replace the line with: %s", starter.HAProxySocketLine)
			hasSocket = true
		}
	}
	if !hasSocket {
		lines = append(lines, starter.HAProxySocketLine)
	}
	if sessions < starter.HAProxyStatsSessions {
		lines = append(lines, fmt.Sprintf("stats maxconn %d", starter.HAProxyStatsSessions))
	}
	return lines
}

// additions returns all that the configuration lacks, or "".
func (f *haproxyFile) additions() string {
	lines := f.missingLines()
	if lines == nil {
		return f.missingListeners()
	}
	return "\n# For rhid's health checks. Install the package rhid first, which creates the user.\nglobal\n    " +
		strings.Join(lines, "\n    ") + "\n" + f.missingListeners()
}

// proxyAdditions returns one file for all nodes if they lack the same lines, and else one for each node that lacks any.
// HAProxy allows a second global section, so such a file can be appended as it is.
func (c *cluster) proxyAdditions() (files []starter.File) {
	var missing []string
	for _, proxy := range c.proxies {
		missing = append(missing, proxy.additions())
	}
	areAlike := len(slices.Compact(slices.Clone(missing))) == 1
	for i, lines := range missing {
		name := additionsName + ".cfg"
		where := "every node"
		if !areAlike {
			name = fmt.Sprintf("%s-%s.cfg", additionsName, entityName(c.hosts[i].name))
			where = comment(c.hosts[i].name)
		}
		if lines == "" || (areAlike && i > 0) {
			continue
		}
		files = append(files, starter.File{Name: name, Purpose: "append it to haproxy.cfg on " + where, Content: lines})
	}
	return files
}

// noteMissingKeepalives names the frontends that lack the TCP keepalives that kept connections need.
func (in *instance) noteMissingKeepalives() {
	sendsKeepalives := func(option *directive) bool { return isOneOf(option.arg(1), "clitcpka tcpka") }
	for _, frontend := range in.proxy.frontends {
		hasKeepalives := slices.ContainsFunc(frontend.lines("option"), sendsKeepalives) && frontend.setting("clitcpka-idle") != nil
		if !hasKeepalives && frontend.setting("mode").arg(1) != "http" {
			in.host.proxy.actionf(frontend.directive, "add the lines \"option clitcpka\" and \"clitcpka-idle 60s\", "+
				"so that a drain does not wait for clients that have gone")
		}
	}
}
