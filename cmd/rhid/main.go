// Linux cannot set TCP MD5 or a minimum TTL on a multipath TCP listener, which Go opens by default.
//
//go:debug multipathtcp=0

// Command rhid is a route health injection daemon: it checks a load balancer's
// services and announces or withdraws their anycast VIPs.
package main

import (
	"os"

	"rhid/internal/cli"
)

func main() {
	os.Exit(cli.Run(cli.Build{Version: version, Commit: commit, Date: date}, os.Args[1:], os.Stdout, os.Stderr))
}
