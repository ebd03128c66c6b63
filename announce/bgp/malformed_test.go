package bgp

import (
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/codec"
)

// attribute encodes one path attribute.
func attribute(flags, kind byte, value ...byte) []byte {
	return append([]byte{flags | codec.FlagExtLength, kind, byte(len(value) >> 8), byte(len(value))}, value...)
}

// updateOf returns an UPDATE for 192.0.2.10/32 with valid attributes, followed by more.
func updateOf(more ...byte) []byte { return updateFrom(routeASN, 127, more) }

func updateFrom(asn uint16, net byte, more []byte) []byte {
	attrs := slices.Concat(
		attribute(codec.FlagTransitive, codec.AttrOrigin, 0),
		attribute(codec.FlagTransitive, codec.AttrASPath, codec.ASSequence, 1, 0, 0, byte(asn>>8), byte(asn)),
		attribute(codec.FlagTransitive, codec.AttrNextHop, net, 0, 2, 2), more)
	body := slices.Concat([]byte{0, 0, byte(len(attrs) >> 8), byte(len(attrs))}, attrs, []byte{32, 192, 0, 2, 10})
	return codec.Pack(codec.MsgUpdate, body)
}

// hostile returns messages that crash, or nearly crash, GoBGP v3.
func hostile() map[string][]byte {
	return map[string][]byte{
		"Tunnel Encapsulation, SR policy with an empty segment": updateOf(attribute(0xc0, 23, 0, 15, 0, 9, 128, 0, 6, 0, 1, 0, 0, 0, 0)...),
		"Prefix-SID, SRv6 sub-TLV of 4 bytes":                   updateOf(attribute(0xc0, 40, 5, 0, 8, 0, 1, 0, 4, 0, 0, 0, 0)...),
		"AS_PATH of a confederation, empty": codec.Pack(codec.MsgUpdate,
			slices.Concat([]byte{0, 0, 0, 18}, attribute(codec.FlagTransitive, codec.AttrOrigin, 0),
				attribute(codec.FlagTransitive, codec.AttrASPath, 3, 0),
				attribute(0xc0, 99, 1, 2, 3), []byte{32, 192, 0, 2, 10})),
		"MP_REACH of VPNv4":                  updateOf(attribute(0x80, codec.AttrMPReach, 0, 1, 128, 4, 1, 1, 1, 1, 0, 88, 1)...),
		"MP_REACH of VPLS":                   updateOf(attribute(0x80, codec.AttrMPReach, 0, 25, 65, 4, 1, 1, 1, 1, 0, 0, 1)...),
		"type 0":                             codec.Pack(0, nil),
		"type 6":                             codec.Pack(6, []byte{0, 0}),
		"type 255":                           codec.Pack(255, nil),
		"OPEN in a session":                  codec.OpenMessage{ASN: routeASN, Hold: 90, ID: [4]byte{1}}.Pack(),
		"NOTIFICATION of 2 bytes":            codec.Pack(codec.MsgNotification, []byte{6, 2}),
		"attributes longer than the message": codec.Pack(codec.MsgUpdate, []byte{0, 0, 255, 255}),
		"prefix of 33 bits":                  codec.Pack(codec.MsgUpdate, []byte{0, 5, 33, 1, 2, 3, 4, 0, 0}),
	}
}

// withBystander runs f alongside a second session, which must be unaffected.
func withBystander(t *testing.T, f func(b *harness, evil *router)) {
	t.Helper()
	evil, good := newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", routeASN)
	evil.in = nil
	b := start(t, "192.0.2.10/32 192.0.2.11/32", evil.neighbour(), good.neighbour())
	b.join(good)
	since := b.state("127.0.1.2", stateEstablished).Since
	done := make(chan struct{})
	go func() { // long runs outlast the hold time
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Second):
				good.keepalive()
			}
		}
	}()
	f(b, evil)
	close(done)
	good.keepalive()
	b.put("192.0.2.11/32", announce.Attrs{Metric: 7})
	good.update()
	if st := b.state("127.0.1.2", stateEstablished); !st.Since.Equal(since) || st.Flaps != 0 {
		t.Errorf("the other session was touched: %+v", st)
	}
}

// A hostile message ends at most its sender's session.
func TestHostileMessages(t *testing.T) {
	withBystander(t, func(b *harness, evil *router) {
		for name, raw := range hostile() {
			b.join(evil)
			evil.writeRaw(raw)
			evil.cut()
			evil.forget()
			b.raw(evil, raw) // instead of the OPEN
			b.raw(evil, append(codec.OpenMessage{ASN: routeASN, Hold: 90, ID: [4]byte{1}, FourOctet: true}.Pack(), raw...))
			t.Log(name)
		}
	})
}

// writeRaw writes bytes to the speaker and ignores errors.
func (r *router) writeRaw(raw []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = r.conn.Write(raw)
}

// raw dials the speaker, writes bytes, and waits until the connection closes.
func (b *harness) raw(r *router, raw []byte) {
	b.t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: r.addr.AsSlice()}}
	c, err := d.Dial("tcp", b.addr.String())
	if err != nil {
		b.t.Fatal(err)
	}
	_ = c.SetDeadline(time.Now().Add(100 * time.Millisecond))
	_, _ = c.Write(raw)
	_ = c.(*net.TCPConn).CloseWrite()
	_, _ = io.Copy(io.Discard, c)
	_ = c.Close()
}

// malformed returns attributes of every type with invalid contents.
func malformed(random *rand.Rand) (out [][]byte) {
	for kind := range 256 {
		for _, n := range []int{0, 1, 3, 5, 7, 40} {
			v := make([]byte, n)
			for i := range v {
				v[i] = byte(random.UintN(256))
			}
			out = append(out, attribute(byte(random.UintN(256)), byte(kind), v...))
		}
	}
	return out
}

// Malformed attributes and randomly mutated messages must not crash the process, affect another session or leak memory.
func TestMutatedMessages(t *testing.T) {
	const seed = 11
	messages := uint64(10_000)
	if os.Getenv("RHID_FULL") != "" {
		messages = 1_000_000
	}
	random := rand.New(rand.NewPCG(seed, seed))
	var seeds [][]byte
	known := hostile()
	for _, name := range slices.Sorted(maps.Keys(known)) {
		seeds = append(seeds, known[name])
	}
	for _, a := range malformed(random) {
		seeds = append(seeds, updateOf(a...))
	}
	mutate := func(raw []byte) []byte {
		from, to := 23, len(raw)-5 // the attributes, where errors do not reset the session
		if to <= from || random.IntN(256) == 0 {
			from = 0
			to = len(raw)
		}
		for range 1 + random.IntN(4) {
			raw[from+random.IntN(to-from)] = byte(random.UintN(256))
		}
		return raw
	}
	withBystander(t, func(b *harness, evil *router) {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		sessions := 0
		done := uint64(0)
		for done < max(messages, uint64(len(seeds))) {
			raw := slices.Clone(seeds[done%uint64(len(seeds))])
			n := uint64(1)
			if done >= uint64(len(seeds)) {
				raw = mutate(raw)
				for ; n < 32; n++ { // those after a session reset do not count
					raw = append(raw, mutate(slices.Clone(seeds[random.IntN(len(seeds))]))...)
				}
			}
			if sessions == 0 || evil.over() {
				b.raw(evil, raw) // in OpenSent, and then in OpenConfirm
				b.raw(evil, append(codec.OpenMessage{ASN: routeASN, Hold: 90, ID: [4]byte{1}, FourOctet: true}.Pack(), raw...))
				done += 2
				b.join(evil)
				sessions++
			}
			heard := b.Neighbours()[0].MessagesIn
			now := uint64(0)
			evil.writeRaw(raw)
			// A mutated length may leave the speaker waiting for more data.
			for end := time.Now().Add(5 * time.Millisecond); !evil.over() && now < n; runtime.Gosched() {
				if more := b.Neighbours()[0].MessagesIn - heard; more > now {
					now = more
					end = time.Now().Add(5 * time.Millisecond)
				}
				if time.Now().After(end) {
					evil.cut()
					<-evil.closed()
				}
			}
			done += max(now, 1)
		}
		evil.cut()
		runtime.GC()
		runtime.ReadMemStats(&after)
		more := float64(after.HeapAlloc) - float64(before.HeapAlloc)
		left := runtime.NumGoroutine()
		t.Logf("%d messages in %d sessions, %.1f MB more, %d goroutines", done, sessions, more/1e6, left)
		if more > 16e6 || left > 60 {
			t.Errorf("%.1f MB more are in use, and %d goroutines", more/1e6, left)
		}
	})
}

// over reports whether the speaker has closed the connection.
func (r *router) over() bool {
	select {
	case <-r.closed():
		return true
	default:
		return false
	}
}

func FuzzUpdate(f *testing.F) {
	for _, raw := range hostile() {
		f.Add(raw[codec.HeaderLen:], true)
	}
	f.Add(updateOf(attribute(0x80, codec.AttrMPReach, 0, 2, 1, 0, 0, 128)...)[codec.HeaderLen:], false)
	f.Fuzz(func(t *testing.T, body []byte, fourOctet bool) {
		r := &codec.UpdateParser{FourOctet: fourOctet, Want: func(p netip.Prefix, _ bool) bool {
			if !p.IsValid() || p != p.Masked() {
				t.Errorf("%v is no prefix", p)
			}
			return true
		}}
		if u, note := r.Parse(body); note == nil && u.Total != len(u.Announced)+len(u.Withdrawn) {
			t.Errorf("%d prefixes, %d announced, %d withdrawn", u.Total, len(u.Announced), len(u.Withdrawn))
		}
	})
}
