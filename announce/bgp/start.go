package bgp

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"

	"rhid/announce"
	"rhid/internal/sys/vrf"
)

var _ announce.Target = (*Speaker)(nil)

// Start starts the speaker and its sessions.
func Start(ctx context.Context, st Settings, log *slog.Logger) (*Speaker, error) {
	if err := st.checkSources(); err != nil {
		return nil, err
	}
	s := &Speaker{
		log: log, asn: st.ASN, routerID: st.RouterID.As4(), vrf: vrf.Name(st.VRF),
		changes: make(chan struct{}, 1), news: make(chan struct{}),
		set: st, seen: newSightings(st.Allowed), clusterVIPs: st.vipSet(),
		table: map[netip.Prefix]*announce.Route{},
	}
	s.life, s.finish = context.WithCancel(context.WithoutCancel(ctx))
	if err := s.begin(ctx); err != nil {
		s.shut()
		return nil, fmt.Errorf("starting the BGP speaker: %w", err)
	}
	return s, nil
}

// begin opens the listeners, and only then adds neighbours.
func (s *Speaker) begin(ctx context.Context) (err error) {
	s.listeners, err = listen(ctx, s.set)
	if err != nil {
		return err
	}
	if s.station, err = listenBMP(ctx, s.set.BMP, s.vrf); err != nil {
		return err
	}
	for _, conf := range s.set.Neighbours {
		if err := s.addPeer(newNeighbour(conf, s.set.ASN)); err != nil {
			return err
		}
	}
	for i, l := range s.listeners {
		go followInterface(s.life, l, s.set.ListenAddresses[i].Zone())
		go s.accept(context.WithoutCancel(ctx), l)
	}
	if s.station != nil {
		go followInterface(s.life, s.station, s.set.BMP.Listen.Addr().Zone())
		go s.acceptMonitors(s.life, s.station)
	}
	return nil
}

// Run blocks until ctx ends and returns nil. The sessions run from Start to Stop.
func (s *Speaker) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}
