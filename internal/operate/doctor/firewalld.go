package doctor

import (
	"os"
	"regexp"
	"strings"
)

const (
	firewalldConf = "/etc/firewalld/firewalld.conf"
	bfdPort       = 3784

	acceptDuringReload = "echo ReloadPolicy=INPUT:ACCEPT,FORWARD:DROP,OUTPUT:ACCEPT >> " + firewalldConf +
		" # if man firewalld.conf has that key; otherwise drain the node before each reload"
)

// checkFirewalldReload finds BFD sessions that a slow reload of firewalld would end. rhid protects its own, but not those
// of a routing daemon on this host.
func (h *Host) checkFirewalldReload(r *report, f firewall) {
	if !f.firewalld || len(h.Model.Peers) > 0 {
		return
	}
	udp := &h.listeners().UDP
	if udp.Err != nil {
		r.unchecked("the BFD port", udp.Err)
		return
	}
	conf, _ := os.ReadFile(firewalldConf) //nolint:errcheck // without the file, the default applies
	if len(udp.OnPort(bfdPort)) > 0 && !acceptsDuringReload(string(conf)) {
		r.warn("firewall-reload", acceptDuringReload,
			"another program runs BFD on this host, and firewalld drops its packets during a reload, so a slow one can remove the routes")
	}
}

// acceptsDuringReload reports whether the last ReloadPolicy of a firewalld.conf lets the host's own traffic pass.
func acceptsDuringReload(conf string) bool {
	policy := ""
	for _, setting := range regexp.MustCompile(`(?m)^\s*ReloadPolicy\s*=(.*)$`).FindAllStringSubmatch(conf, -1) {
		policy = strings.ToUpper(strings.Join(strings.Fields(setting[1]), ""))
	}
	return policy == "ACCEPT" || (strings.Contains(policy, "INPUT:ACCEPT") && strings.Contains(policy, "OUTPUT:ACCEPT"))
}
