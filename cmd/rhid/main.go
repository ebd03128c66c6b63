// GoBGP v3 cannot set MD5 or the TTL on a multipath TCP listener, which Go
// opens by default (osrg/gobgp PR 3021 came after v3).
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
