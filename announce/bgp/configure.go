package bgp

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
)

// Configure applies st. It resets only the sessions whose settings changed, and withdraws prefixes that are no
// longer allowed. If it fails part-way, the new settings stay in force and the call can be retried.
func (s *Speaker) Configure(_ context.Context, st Settings) error {
	if err := st.checkSources(); err != nil {
		return err
	}
	s.configuring.Lock()
	defer s.configuring.Unlock()
	// Withdraw explicitly: the new export filter would only prevent re-announcement.
	s.removeAll(func(p netip.Prefix) bool { return !slices.Contains(st.Allowed, p) })
	return s.reconfigure(st)
}

// reconfigure switches the settings and the export filter atomically, then updates the neighbours.
func (s *Speaker) reconfigure(st Settings) error {
	s.mu.Lock()
	if s.stopping {
		s.mu.Unlock()
		return errStopped
	}
	s.set = st
	vipsAdded := s.seen.setAllowed(st.Allowed)
	vipsAdded = vipsAdded || slices.ContainsFunc(st.ClusterVIPs, func(p netip.Prefix) bool { return !s.clusterVIPs[p] })
	s.clusterVIPs = st.vipSet()
	for p := range s.table { // it may have become a VIP
		s.queueUpdate(p)
	}
	add := slices.Clone(st.Neighbours)
	var drop []*neighbour
	for _, n := range s.neighbours {
		i := slices.IndexFunc(add, n.conf.SameSession)
		if i < 0 {
			drop = append(drop, n)
			continue
		}
		n.name = add[i].Name
		add = slices.Delete(add, i, i+1)
	}
	s.mu.Unlock()

	var errs []error
	for _, n := range drop {
		errs = append(errs, s.dropPeer(n))
	}
	for _, conf := range add {
		n := newNeighbour(conf, st.ASN)
		s.mu.Lock()
		for _, o := range drop {
			if o.place == n.place {
				n.inherit(o)
			}
		}
		s.mu.Unlock()
		errs = append(errs, s.addPeer(n))
	}
	if vipsAdded {
		s.requestRouteRefresh()
	}
	s.changed()
	return errors.Join(errs...)
}

func (s *Speaker) addPeer(n *neighbour) error {
	if err := guardListeners(s.listeners, n.conf); err != nil {
		return fmt.Errorf("adding neighbour %s: %w", n.place, err)
	}
	n.ctx, n.cancel = context.WithCancel(s.life)
	s.mu.Lock()
	s.neighbours = append(slices.Clone(s.neighbours), n)
	slices.SortFunc(s.neighbours, func(a, b *neighbour) int { return strings.Compare(a.place, b.place) })
	s.mu.Unlock()
	if !n.conf.Passive {
		go s.keepDialling(n)
	}
	return nil
}

// dropPeer ends the session of n (cease 6/3) and forgets n.
func (s *Speaker) dropPeer(n *neighbour) error {
	s.mu.Lock()
	s.neighbours = slices.DeleteFunc(slices.Clone(s.neighbours), func(o *neighbour) bool { return o == n })
	conns := slices.Clone(n.conns)
	s.mu.Unlock()
	n.cancel()
	for _, x := range conns {
		x.end(&fault{down: Down{Kind: DownConfiguration, Text: "the configuration of the neighbour changed"},
			note: &codec.Notification{Code: 6, Subcode: 3}})
	}
	withoutPassword := n.conf
	withoutPassword.Password = ""
	if err := guardListeners(s.listeners, withoutPassword); err != nil {
		return fmt.Errorf("taking the password of neighbour %s off the listener: %w", n.place, err)
	}
	s.log.Info("neighbour removed", n.logged()...)
	return nil
}

// requestRouteRefresh sends ROUTE-REFRESH (RFC 2918), because routes received for a prefix before it became a VIP were discarded.
func (s *Speaker) requestRouteRefresh() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.neighbours {
		if !n.established() || !n.open.Refresh {
			continue
		}
		n.received.restart = true
		var ask []byte
		for family, v4 := range map[byte]bool{codec.AFIIPv4: true, codec.AFIIPv6: false} {
			if n.negotiated(v4) {
				ask = append(ask, codec.Pack(codec.MsgRefresh, []byte{0, family, 0, codec.SAFIUnicast})...)
			}
		}
		go func(x *session) {
			if f := x.send(adjout.Update{}, ask); f != nil {
				x.end(f)
			}
		}(n.session)
	}
}
