package routerconf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/internal/config"
)

// hasSessionBFDOptions reports whether a BIRD version takes BFD timers in a BGP protocol.
func hasSessionBFDOptions(version string) (bool, error) {
	if version == "" {
		return true, nil
	}
	var major, minor, patch uint
	if n, _ := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); n < 2 || major < 2 {
		return false, fmt.Errorf("--bird-version %q is not a version of BIRD 2 or later: write it as 2.0.7 or 3.1", version)
	}
	return slices.Compare([]uint{major, minor, patch}, []uint{2, 0, 8}) >= 0, nil
}

func birdSessionBFD(t *text, b *config.BFD) {
	if !t.sessionBFDOptions {
		t.line("  bfd on; # with the timers of the bfd protocol")
		return
	}
	t.line("  bfd { %s }; # before BIRD 2.0.8, use --bird-version", birdBFDTimers(b))
}

func birdBFDTimers(b *config.BFD) string {
	return fmt.Sprintf("min rx interval %d ms; min tx interval %[1]d ms; multiplier %d;", milliseconds(b.Interval), b.Multiplier)
}

// birdBFD writes the bfd protocol. It cannot be limited to rhid's sessions: any instance may take
// any neighbour's session, and its options apply to whole interfaces.
func birdBFD(t *text, r router) {
	t.comment("BFD stays down without a bfd protocol. If the router has one, do not add a second: copy any")
	t.comment("authentication (before BIRD 2.0.8, the timers too) there, for the nodes' interfaces only.")
	var singleHop, multihop []session
	for _, s := range r.sessions {
		switch {
		case s.hasMultihopBFD():
			multihop = append(multihop, s)
		case s.router.BFD != nil:
			singleHop = append(singleHop, s)
		}
	}
	protocol := &text{dialect: t.dialect}
	protocol.line("protocol bfd rhid_bfd {")
	birdBFDOptions(protocol, `interface "*"`, singleHop)
	birdBFDOptions(protocol, "multihop", multihop)
	protocol.WriteString("}")
	t.routerWide("run BFD on a router that has no bfd protocol", strings.Split(protocol.String(), "\n")...)
}

// birdBFDOptions writes the settings of the fastest session. The others negotiate their slower interval.
func birdBFDOptions(t *text, scope string, sessions []session) {
	if len(sessions) == 0 {
		return
	}
	fastest := slices.MinFunc(sessions, func(a, b session) int { return cmp.Compare(a.router.BFD.Interval, b.router.BFD.Interval) })
	b := fastest.router.BFD
	t.line("  %s {", scope)
	t.line("    %s", birdBFDTimers(b))
	const authentication = `    authentication %s; password "%s" { id %d; };`
	switch method := strings.ReplaceAll(b.Auth, "-", " "); {
	case fastest.bfdKey != "":
		t.line(authentication, method, fastest.bfdKey, b.KeyID)
	case b.Auth != "":
		t.comment(authentication, method, "the first line of "+b.KeyFile+" on the host", b.KeyID)
	}
	for _, s := range sessions {
		if other := s.router.BFD; other.Auth != b.Auth || other.KeyFile != b.KeyFile || other.KeyID != b.KeyID {
			t.comment("    Add by hand: %s has different BFD authentication.", s.peer)
		}
	}
	t.line("  };")
}
