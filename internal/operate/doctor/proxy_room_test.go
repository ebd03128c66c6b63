package doctor

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/services"
)

func TestShortagesOfRoom(t *testing.T) {
	standby := func(own, limit int, frontend string, frontendLimit int) Room {
		return Room{Connections: own, Limit: limit, Frontend: frontend, FrontendLimit: frontendLimit}
	}
	active := map[string]Room{"atm": {Clients: 30}, "pos": {Clients: 20}}
	for name, tt := range map[string]struct {
		rooms Rooms
		want  []string
	}{
		"room for both": {Rooms{"a": active, "b": {"atm": standby(9, 60, "atm", 31), "pos": standby(9, 60, "pos", 31)}}, nil},
		"room for each, but not for both": {
			Rooms{"a": active, "b": {"atm": standby(20, 60, "atm", 60), "pos": standby(20, 60, "pos", 60)}},
			[]string{"the HAProxy of b has no room for the 50 connections of atm and pos beside its own 20: " +
				"its global maxconn and open files allow 60"},
		},
		"a small frontend": {
			Rooms{"a": active, "b": {"atm": standby(0, 900, "atm", 25)}},
			[]string{"the HAProxy of b has no room for the 30 connections of atm beside its own 0: the maxconn of frontend atm is 25"},
		},
		"ECMP divides the clients":       {Rooms{"a": {"atm": {Clients: 30, SpreadsFlows: true}}, "b": {"atm": standby(0, 20, "", 0)}}, nil},
		"the standby has an old rhid":    {Rooms{"a": active}, nil},
		"the active node has an old one": {Rooms{"b": {"atm": standby(9, 9, "", 0)}}, nil},
	} {
		outlook := services.Outlook{Services: []services.Effect{
			{Service: "atm", Before: []string{"a"}, After: []string{"b", "c"}}, {Service: "pos", Before: []string{"a"}, After: []string{"b"}},
		}}
		tt.rooms.AddShortages(&outlook)
		if diff := cmp.Diff(tt.want, outlook.Services[0].NoRoom); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
