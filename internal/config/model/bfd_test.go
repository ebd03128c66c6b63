package model

import (
	"net/netip"
	"testing"
	"time"

	"rhid/announce/bfd"
	"rhid/internal/config"
)

func TestBFDPeer(t *testing.T) {
	at := func(edit func(*config.Router)) config.Router {
		r := config.Router{
			Name: "tor", Address: netip.MustParseAddr("10.1.0.1"), ASN: 65000,
			BFD: &config.BFD{Interval: 100 * time.Millisecond, Multiplier: 3, Multihop: "auto"},
		}
		edit(&r)
		return r
	}
	for _, c := range []struct {
		name   string
		router config.Router
		hops   bfd.Hops
		auto   bool
		minTTL uint8
	}{
		{"on the link", at(func(*config.Router) {}), bfd.HopsSingle, true, 255},
		{"GTSM", at(func(r *config.Router) { r.TTLSecurity = true }), bfd.HopsMulti, true, 255},
		{"two routers in between", at(func(r *config.Router) { r.Multihop = 3 }), bfd.HopsMulti, true, 1},
		{"with a least TTL", at(func(r *config.Router) {
			r.Multihop = 3
			r.BFD.MinTTL = 253
		}), bfd.HopsMulti, true, 253},
		{"single-hop in spite of GTSM", at(func(r *config.Router) {
			r.TTLSecurity = true
			r.BFD.Multihop = "never"
		}), bfd.HopsSingle, false, 255},
		{"multihop on the link", at(func(r *config.Router) { r.BFD.Multihop = "always" }), bfd.HopsMulti, false, 1},
		{"link-local", at(func(r *config.Router) { r.Address = netip.MustParseAddr("fe80::1%eth0") }), bfd.HopsSingle, false, 255},
	} {
		t.Run(c.name, func(t *testing.T) {
			var m Model
			if err := m.addPeer(c.router); err != nil || len(m.Peers) != 1 {
				t.Fatal(m.Peers, err)
			}
			p := m.Peers[0]
			if p.Hops != c.hops || p.Auto != c.auto || p.MinTTL != c.minTTL {
				t.Errorf("%v, auto %v, TTL at least %d; want %v, %v, %d", p.Hops, p.Auto, p.MinTTL, c.hops, c.auto, c.minTTL)
			}
		})
	}
	var none Model
	if err := none.addPeer(config.Router{}); none.Peers != nil || err != nil {
		t.Error("a session with a router that has none configured")
	}
	if err := none.addPeer(at(func(r *config.Router) {
		r.BFD.Auth = config.BFDKeyedSHA1
		r.BFD.KeyFile = "/nowhere"
	})); err == nil {
		t.Error("no error for a key that cannot be read")
	}
}
