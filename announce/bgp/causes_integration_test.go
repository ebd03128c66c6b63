//go:build integration

package bgp

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
)

// AlarmsOf returns the sessions' alarms by name. It is injected, because internal/monitoring/report imports this package.
var AlarmsOf func([]NeighbourStatus) map[string]string //nolint:gochecknoglobals // set once

// cause is a misconfiguration of one session, with the expected diagnosis. frr and bird are the router's faulty
// lines; here introduces a fault on this host.
type cause struct {
	name      string
	frr, bird string
	here      func(*Neighbour)
	want      string // substring of the diagnosis
}

func causes() []cause {
	return []cause{
		{"another AS at the router", "remote-as 64999", "neighbor %s as 64999;", nil, "it is configured for another AS than 65010"},
		{"another AS here", "", "", func(n *Neighbour) { n.ASN = 64998 }, "it says AS 65000, and AS 64998 is configured here"},
		{"password at the router only", "password there", `password "there";`, nil,
			"has an MD5 password for this host, and none is configured here"},
		{"password here only", "", "", func(n *Neighbour) { n.Password = "here" },
			"has no MD5 password for this host, and one is configured here"},
		{"another password", "password there", `password "there";`, func(n *Neighbour) { n.Password = "here" }, "has another MD5 password"},
		{"TTL security at the router only", "ttl-security hops 1", "ttl security on;", nil,
			"has TTL security for this host, and none is configured here"},
		{"TTL security here only", "", "", func(n *Neighbour) { n.TTLSecurity = true },
			"has no TTL security for this host, and it is configured here"},
		{"limit of prefixes reached", "maximum-prefix 1", "ipv4 { import all; export none; import limit 1; };", nil,
			"maximum number of prefixes reached (6/1); raise its limit"},
		{"not configured at the router", "none", "none", nil, "is this host configured there?"},
	}
}

// ends returns the two addresses of the session for cause i.
func (causeLab) ends(i int) (here, router netip.Addr) {
	return netip.AddrFrom4([4]byte{192, 0, 2, byte(101 + i)}), netip.AddrFrom4([4]byte{192, 0, 2, byte(201 + i)})
}

// causeVIPs returns enough VIPs to exceed FRR's prefix limit of one: FRR checks the limit before it counts a new prefix.
func causeVIPs() (out []netip.Prefix) {
	for i := range byte(3) {
		out = append(out, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 200, 0, i}), 32))
	}
	return out
}

type causeLab struct {
	*host
	b *harness
}

func startCauses(h *host) *causeLab {
	l := &causeLab{host: h}
	for i := range causes() {
		here, router := l.ends(i)
		run(h.t, "ip", "addr", "add", here.String()+"/24", "dev", "lb0")
		h.run("ip", "addr", "add", router.String()+"/24", "dev", "r0")
		// With a delayed ACK, Nagle's algorithm can hold BIRD's NOTIFICATION back until its reset discards it.
		run(h.t, "ip", "route", "add", router.String(), "dev", "lb0", "quickack", "1")
	}
	return l
}

// settings returns this host's settings, with or without the faults.
func (l *causeLab) settings(mistakes bool) Settings {
	st := Settings{ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.1"), Port: 179,
		Allowed: causeVIPs()}
	for i, c := range causes() {
		here, router := l.ends(i)
		n := Neighbour{Name: c.name, Address: router, Source: here, ASN: routeASN, Hold: 3 * time.Second, IPv4: true, IPv6: true}
		if mistakes && c.here != nil {
			c.here(&n)
		}
		st.Neighbours = append(st.Neighbours, n)
	}
	return st
}

// seen records the diagnoses reported for one cause.
type seen struct {
	after time.Duration
	texts []string // since the first correct one
	over  int      // how often the session was reported healthy since then
}

// judge applies all faults at once, waits until each is diagnosed, and checks that the diagnosis stays stable. It
// then calls repair and checks the recovery.
func (l *causeLab) judge(router string, repair func()) {
	t := l.t
	l.b = startWith(t, l.settings(true))
	began := time.Now()
	for _, vip := range causeVIPs() {
		l.b.put(vip.String(), announce.Attrs{})
	}
	all := make([]seen, len(causes()))
	look := func() (missing []string) {
		for _, st := range l.b.Neighbours() {
			i := slices.IndexFunc(causes(), func(c cause) bool { return c.name == st.Name })
			text := ""
			if st.LastDown != nil {
				text, _, _ = strings.Cut(st.LastDown.Text, "; since then: ") // a busy machine may append later failures
			}
			s := &all[i]
			if s.texts != nil && st.Failing.IsZero() {
				s.over++
			}
			if s.texts == nil && strings.Contains(text, causes()[i].want) {
				s.after = time.Since(began)
			}
			if s.after != 0 && !slices.Contains(s.texts, text) {
				s.texts = append(s.texts, text)
			}
			if s.texts == nil {
				missing = append(missing, fmt.Sprintf("%s: %q", st.Name, text))
			}
		}
		return missing
	}
	l.b.until("every cause to be named", func() (bool, string) {
		missing := look()
		return missing == nil, strings.Join(missing, "\n")
	})
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); <-time.After(20 * time.Millisecond) {
		look()
	}
	alarms := AlarmsOf(l.b.Neighbours())
	for _, c := range causes() {
		if a := alarms[c.name]; !strings.HasPrefix(a, "neighbour-down: ") || !strings.Contains(a, c.want) {
			t.Errorf("%s: alarm %q", c.name, a)
		}
	}
	began = time.Now()
	repair()
	if err := l.b.Configure(t.Context(), l.settings(false)); err != nil {
		t.Fatal(err)
	}
	ended := make([]time.Duration, len(all))
	l.b.until("every session to be there", func() (bool, string) {
		var down []string
		for _, st := range l.b.Neighbours() {
			i := slices.IndexFunc(causes(), func(c cause) bool { return c.name == st.Name })
			switch {
			case !st.Failing.IsZero():
				down = append(down, fmt.Sprintf("%s: %s, %+v", st.Name, st.State, st.LastDown))
				ended[i] = 0
			case ended[i] == 0:
				ended[i] = time.Since(began)
			}
			if st.State == stateEstablished && len(st.Lacks) > 0 && !slices.Equal(st.Lacks, []string{"route refresh (RFC 2918)"}) {
				t.Errorf("%s lacks %q", st.Name, st.Lacks)
			}
		}
		return down == nil, strings.Join(down, "\n")
	})
	if alarms := AlarmsOf(l.b.Neighbours()); len(alarms) > 0 {
		t.Errorf("alarms when all is mended: %v", alarms)
	}
	for i, s := range all {
		t.Logf("| %s | %s | %s | %.1f s | %.1f s |", causes()[i].name, router, strings.Join(s.texts, " / "), s.after.Seconds(),
			ended[i].Seconds())
		if len(s.texts) != 1 || s.over != 0 {
			t.Errorf("%s: %d sentences: %q; %d times no trouble", causes()[i].name, len(s.texts), s.texts, s.over)
		}
	}
}

// Each misconfiguration against FRR gets one correct diagnosis, which lasts until it is fixed.
func TestFRRCauses(t *testing.T) {
	if !inside(t) {
		return
	}
	l := startCauses(newHost(t))
	f := &frr{host: l.host}
	config := func(mistakes bool) (lines []string) {
		for i, c := range causes() {
			here, router := l.ends(i)
			say := func(what string) { lines = append(lines, fmt.Sprintf(" neighbor %v %s", here, what)) }
			if mistakes && c.frr == "none" {
				continue
			}
			say("remote-as 65010")
			say("timers connect 1")
			say("update-source " + router.String())
			if mistakes && c.frr != "" {
				say(c.frr)
			}
		}
		return lines
	}
	f.file("bgpd.conf", "router bgp 65000\n bgp router-id 192.0.2.254\n no bgp ebgp-requires-policy\n timers bgp 1 3\n"+
		strings.Join(config(true), "\n")+"\n")
	f.file("zebra.conf", "")
	f.daemon("/usr/lib/frr/zebra", f.args("zebra")...)
	f.startBGP()
	l.judge("FRR", func() {
		lines := []string{"configure terminal", "router bgp 65000"}
		for i, c := range causes() {
			here, _ := l.ends(i)
			if word, _, _ := strings.Cut(c.frr, " "); c.frr != "" && c.frr != "none" && word != "remote-as" {
				lines = append(lines, fmt.Sprintf("no neighbor %v %s", here, c.frr))
			}
		}
		f.vty(append(append(lines, config(false)...), "do clear bgp *")...)
	})
}

// The same with BIRD.
func TestBIRDCauses(t *testing.T) {
	if !inside(t) {
		return
	}
	l := startCauses(newHost(t))
	config := func(mistakes bool) string {
		var b strings.Builder
		b.WriteString("router id 192.0.2.254;\nprotocol device { }\n")
		for i, c := range causes() {
			here, router := l.ends(i)
			neighbour := fmt.Sprintf("neighbor %v as 65010;", here)
			more := ""
			channel := "ipv4 { import all; export none; };"
			if mistakes {
				switch word, _, _ := strings.Cut(c.bird, " "); word {
				case "none":
					continue
				case "neighbor":
					neighbour = fmt.Sprintf(c.bird, here)
				case "ipv4":
					channel = c.bird
				default:
					more = c.bird
				}
			}
			fmt.Fprintf(&b, "protocol bgp c%d { local %v as 65000; %s %s %s\n  hold time 3; "+
				"connect retry time 1; connect delay time 1; error wait time 1, 2; }\n",
				i, router, neighbour, more, channel)
		}
		return b.String()
	}
	conf := l.file("bird.conf", config(true))
	sock := filepath.Join(l.dir, "bird.ctl")
	l.daemon("bird", "-f", "-c", conf, "-s", sock, "-P", filepath.Join(l.dir, "bird.pid"))
	l.judge("BIRD", func() {
		l.file("bird.conf", config(false))
		run(t, "birdc", "-s", sock, "configure")
		run(t, "birdc", "-s", sock, "enable", "all")
	})
}
