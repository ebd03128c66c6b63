package readback

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

// Output of FRR 7.5.1, shortened, with further entries in the same format.
const (
	ospfdText = `
       OSPF Router with ID (10.7.0.1)

                AS External Link States 

  LS age: 19
  LS Type: AS-external-LSA
  Link State ID: 10.8.0.255 (External Network Number)
  Advertising Router: 10.7.0.1

  Network Mask: /24
        Metric: 10

  LS age: 3600
  Link State ID: 10.255.0.11 (External Network Number)
  Network Mask: /32
`
	ospf6dText = `
        AS Scoped Link State Database

Type LSId           AdvRouter       Age   SeqNum                        Payload
ASE  0.0.0.0        10.7.0.1         20 80000001               fd00:255::10/128
ASE  0.0.0.1        192.168.100.2001200 80000001               fd00:255::11/128
ASE  0.0.0.2        192.168.100.2003600 80000001               fd00:255::12/128
`
	ospf6dNeighbourText = ` Neighbor 10.2.0.1%eth1
    Area 0 via interface eth1 (ifindex 2)
    State Full for a duration of 00:00:20
    Request-List: 0 LSAs
    Retrans-List: 2 LSAs
 Neighbor 10.2.0.2%eth2
    State ExStart for a duration of 00:00:01
    Retrans-List: 0 LSAs
`
)

// dialReplies connects to a vty socket that knows only the given commands, and counts the others.
func dialReplies(t *testing.T, replies map[string]string) (c *conn, unknown *int) {
	t.Helper()
	ours, theirs := net.Pipe()
	t.Cleanup(func() { ours.Close() })
	unknown = new(int)
	go func() {
		for commands := bufio.NewReader(theirs); ; {
			command, err := commands.ReadString(0)
			if err != nil {
				return
			}
			status := byte(0)
			reply, known := replies[strings.TrimSuffix(command, "\x00")]
			if !known {
				status = vtyNoMatch
				*unknown++
			}
			if _, err := theirs.Write(append([]byte(reply+vtyMark), status)); err != nil {
				return
			}
		}
	}()
	return &conn{Conn: ours, late: func() {}}, unknown
}

func TestFRRWithoutJSON(t *testing.T) {
	replies := map[string]string{
		"show ip ospf database external self-originate":        ospfdText,
		"show ip ospf neighbor detail json":                    neighbours(0),
		"show ipv6 ospf6 database as-external self-originated": ospf6dText,
		"show ipv6 ospf6 neighbor detail":                      ospf6dNeighbourText,
		"show ipv6 ospf6":                                      " Area 0.0.0.0\n",
	}
	for _, tt := range []struct {
		name        string
		ask         func(*conn) (answer, error)
		prefixes    []string
		adjacencies adjacencies
		unknown     int
	}{
		{"ospfd", askOspfd, []string{"10.8.0.0/24"}, adjacencies{full: 1, some: true}, 1},
		{"ospf6d", askOspf6d, []string{"fd00:255::10/128", "fd00:255::11/128"}, adjacencies{full: 1, unacked: 2}, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, unknown := dialReplies(t, replies)
				for range 2 {
					got, err := tt.ask(c)
					if err != nil || got.adjacencies != tt.adjacencies {
						t.Fatalf("got %+v, %v, want %+v", got.adjacencies, err, tt.adjacencies)
					}
					if diff := cmp.Diff(tt.prefixes, prefixes(got.has)); diff != "" {
						t.Errorf("(-want +got):\n%s", diff)
					}
				}
				if *unknown != tt.unknown {
					t.Errorf("sent %d unknown commands, want %d: each only once", *unknown, tt.unknown)
				}
				c, _ = dialReplies(t, nil)
				if _, err := tt.ask(c); err == nil {
					t.Error("no error from a daemon that knows neither form")
				}
			})
		})
	}
}

func TestMalformedFRRText(t *testing.T) {
	for _, field := range []string{"19", "10.8.0.255", "/24"} {
		if _, err := live(parseOspfdText)([]byte(strings.Replace(ospfdText, field, "?", 1))); err == nil {
			t.Errorf("ospfd: no error without %s", field)
		}
	}
	for _, field := range []string{"1200", "fd00:255::10/128"} {
		if _, err := parseOspf6dText([]byte(strings.Replace(ospf6dText, field, "?", 1))); err == nil {
			t.Errorf("ospf6d: no error without %s", field)
		}
	}
	if _, err := parseOspf6dNeighbourText([]byte(" Neighbor 10.2.0.1%eth1\n    State Full\n")); err == nil {
		t.Error("no error for a neighbour without a retransmission list")
	}
}
