package programs

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"rhid/checks"
	"rhid/checks/probe"
	"rhid/internal/sys/async"
)

// firstChecksLimit is how long HAProxy may take to check each server once. A server that is checked more rarely is not judged.
const firstChecksLimit = 15 * time.Second

var statsSocket = regexp.MustCompile(`(?m)^\s*stats\s+socket\s+["']?(?:unix@)?(/[^\s"']+)`)

// Servers returns the servers of this host's HAProxy. It returns nil if the socket that ProxyFile names does not answer.
func Servers(ctx context.Context) []checks.ProxyServer {
	content, _ := os.ReadFile(ProxyFile) //nolint:errcheck // a missing file names no socket
	socket := statsSocket.FindSubmatch(content)
	if socket == nil {
		return nil
	}
	servers, _ := probe.HAProxyServers(ctx, string(socket[1])) //nolint:errcheck // rhid's health checks report a socket that is needed
	return servers
}

// JudgeServers waits until HAProxy has checked its servers, and compares them with those from before a change. It returns as soon as the
// change has done harm.
func JudgeServers(ctx context.Context, before []checks.ProxyServer) (harm, warnings []string) {
	isUnchecked := func(s checks.ProxyServer) bool { return s.State == checks.ServerUnchecked }
	for began := time.Now(); ; {
		now := Servers(ctx)
		harm, warnings = compareServers(before, now)
		if harm != nil || !slices.ContainsFunc(now, isUnchecked) || time.Since(began) > firstChecksLimit || !async.Sleep(ctx, pollInterval) {
			return harm, warnings
		}
	}
}

// compareServers describes the servers that are down now, and were not before. That is harm in a backend that has had a server up.
func compareServers(before, now []checks.ProxyServer) (harm, warnings []string) {
	for _, s := range now {
		wasDown := func(old checks.ProxyServer) bool {
			return old.Backend == s.Backend && old.Name == s.Name && old.State == checks.ServerDown
		}
		if s.State != checks.ServerDown || slices.ContainsFunc(before, wasDown) {
			continue
		}
		text := fmt.Sprintf("server %s of %s, at %s, is down: %s", s.Name, s.Backend, s.Address, s.Why)
		if slices.ContainsFunc(before, func(old checks.ProxyServer) bool { return old.Backend == s.Backend && old.State == checks.ServerUp }) {
			harm = append(harm, text)
		} else {
			warnings = append(warnings, text)
		}
	}
	return harm, warnings
}
