//go:build integration

package gslb

import (
	"fmt"
	"strings"
)

const cookieJar = "/tmp/cookies"

// browse requests a path from the address of a name, with the cookies of the user's node. It returns the web server's address.
func (n *network) browse(u user, name, address, path string) (string, error) {
	host := name + "." + zone
	body, err := n.Node(u.node).Run("curl", "--silent", "--show-error", "--fail", "--max-time", "30", "--noproxy", "*",
		"--interface", u.address, "--resolve", host+":80:"+address, "--cookie", cookieJar, "--cookie-jar", cookieJar, "http://"+host+path)
	return strings.TrimSpace(body), err
}

// logIn starts a session in a browser without cookies, and returns the server that holds it.
func (n *network) logIn(u user, address string) (server string) {
	n.t.Helper()
	n.eventually("login at "+address, func() (err error) {
		n.Node(u.node).WriteFile(cookieJar, "")
		server, err = n.browse(u, "ebank", address, "/login")
		return err
	})
	return server
}

func (n *network) expectSession(u user, name, address, server string) {
	n.t.Helper()
	for range 4 { // round robin would reach the site's other server
		if got, err := n.browse(u, name, address, "/account"); err != nil || got != server {
			n.t.Fatalf("%s at %s: served by %q (%v), want the session on %s", name, address, got, err, server)
		}
	}
}

func testSessionSurvivesChangedAnswer(n *network) {
	const beijingServers, shanghaiServers = "10.1.9.", "10.2.9."
	u := northTelecom
	n.waitAnswers("first answer", expected{"ebank": nearest, "ebank2": farthest})
	server := n.logIn(u, bjTelecom)
	if !strings.HasPrefix(server, beijingServers) {
		n.t.Fatalf("the session is on %s, want Beijing", server)
	}
	n.expectSession(u, "ebank2", shTelecom, server)

	n.rhid("switch web --to site:shanghai")
	n.waitAnswers("changed answer", expected{"ebank": allShanghai})
	n.expectSession(u, "ebank", shTelecom, server)
	n.Node(u.node).Must("sed", "-i", "/SITE/d", cookieJar)
	if got, err := n.browse(u, "ebank", shTelecom, "/account"); err == nil || !strings.Contains(err.Error(), "401") {
		n.t.Fatalf("without the site cookie: %q (%v), want status 401", got, err)
	}
	n.rhid("switch web --auto")

	// A client with a cached answer reaches the backups, and keeps that session when its own site recovers.
	n.Node("srv-bj").RefuseTCP(webPort)
	n.eventually("backup servers", func() error {
		if server = n.logIn(u, bjTelecom); !strings.HasPrefix(server, shanghaiServers) {
			return fmt.Errorf("served by %s", server)
		}
		return nil
	})
	n.waitAnswers("web servers down", expected{"ebank": allShanghai})
	n.expectSession(u, "ebank", shTelecom, server)
	n.Node("srv-bj").AcceptTCP(webPort)
	n.waitAnswers("automatic fail-back", expected{"ebank": nearest})
	n.expectSession(u, "ebank", bjTelecom, server)
}
