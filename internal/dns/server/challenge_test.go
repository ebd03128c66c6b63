package server

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/feed"
)

func TestAliasProvesOnlyTheAddressThatGotIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resolver, forged := addr("10.2.1.1"), addr("10.2.2.1")
		first := newMeasuringResponder(t, feed.Settings{}, latencyPlan(), nil)
		var reply dns.Msg
		for range 3 {
			if err := reply.Unpack(first.respond(must(queryWithOptions().Pack()), resolver, time.Now(), nil)); err != nil {
				t.Fatal(err)
			}
		}
		follow := queryWithOptions()
		follow.Question[0].Name = strings.ToUpper(dns.Field(reply.Answer[0], 1))
		second := newMeasuringResponder(t, feed.Settings{}, latencyPlan(), nil)
		for _, server := range []*responder{second, newResponder(t, feed.Settings{})} {
			for _, source := range slices.Repeat([]netip.Addr{forged, resolver}, 5) {
				if got, _ := server.exchangeCookie(follow, source); got != "192.0.2.2" {
					t.Errorf("%s follows the alias, and gets %s", source, got)
				}
			}
		}
		<-time.After(2 * time.Second)
		if got := second.server.LatencyReport().Resolvers; len(got) != 1 || got[0].Address != resolver {
			t.Errorf("proven: %v, want only %s", got, resolver)
		}
	})
}
