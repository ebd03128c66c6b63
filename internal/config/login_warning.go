package config

import (
	"rhid/checks"
	"rhid/internal/config/strict"
)

const sshPort, mysqlPort = 22, 3306

// warnOfFailedLogins warns of the checks that connect to the port of MySQL or SSH and do not log in. These servers count
// each such connection against its source. They then block a standby, which has no real logins to clear the count.
func warnOfFailedLogins(cfg *Config, doc *strict.Document) {
	reported := map[*Check]bool{} // a check is reported once, however often it is used
	eachCheck(cfg, func(at strict.Path, c *Check, targets []string) {
		if reported[c] || !c.connectsOverTCP() {
			return
		}
		for _, text := range targets {
			target, _ := ParseTarget(checks.TargetPort, text) // validated
			if harm, fix := failedLoginHarm(c, target.Port); harm != "" {
				reported[c] = true
				doc.Errorf(at, "each check connects to port %d without a login, also through a proxy, and %s; "+
					"for HAProxy use a haproxy check on its socket, and otherwise %s", target.Port, harm, fix)
				return
			}
		}
	})
}

// failedLoginHarm returns what the usual server at a port does about a check's connections, or "" if they do no harm.
func failedLoginHarm(c *Check, port uint16) (harm, fix string) {
	switch {
	case port == mysqlPort && c.Type != "mysql":
		return "MySQL and MariaDB block a host after max_connect_errors such connections", "a mysql check"
	case port == sshPort:
		return "sshd's PerSourcePenalties and fail2ban block a host for that", "a process or unit check"
	}
	return "", ""
}
