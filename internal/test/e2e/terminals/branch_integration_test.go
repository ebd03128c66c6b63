//go:build integration

package terminals

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"net/netip"
	"time"

	"rhid/internal/test/lab"
)

const (
	terminalsPerFamily = 10
	idlePerFamily      = 3 // They send nothing until the end.
	terminalsPerBranch = 2 * terminalsPerFamily
	// hangLimit is how long a terminal may wait for an answer or a reset. It allows for TCP's backoff while a proxy is stopped.
	hangLimit = 20 * time.Second
)

// branch is the terminals of one service, half of them on each address family.
type branch struct {
	bank     *bank
	families map[string]*lab.Terminals // by the service's address
}

// connectBranch connects terminals to a service, which must be active on the given node.
func (b *bank) connectBranch(service, node string) *branch {
	b.t.Helper()
	br := &branch{bank: b, families: map[string]*lab.Terminals{}}
	for _, address := range b.addresses(service) {
		terminals := b.Node("client").StartTerminals(address, lab.TerminalOptions{
			Held: terminalsPerFamily, Idle: idlePerFamily, RequestEvery: 250 * time.Millisecond, Timeout: hangLimit,
		})
		if held := terminals.Result().Held; held[node] != terminalsPerFamily {
			b.t.Fatalf("the terminals of %s are on %v, want %s", address, held, node)
		}
		br.families[address] = terminals
	}
	return br
}

// wantWorking waits until the sending terminals have had further answers, and checks that none has been lost.
func (br *branch) wantWorking(after string) {
	br.bank.t.Helper()
	for address, terminals := range br.families {
		before := terminals.Result().Requests
		br.bank.WaitFor("answers from "+address+" after "+after, patience, func() bool {
			result := terminals.Result()
			return result.Losses() > 0 || result.Requests >= before+2*terminalsPerFamily
		})
		if result := terminals.Result(); result.Losses() > 0 {
			br.bank.t.Fatalf("after %s, %s has lost terminals: %v\n%+v\n%s", after, address, result, result.Lost,
				br.bank.operator.Ask("rhid events | tail -40"))
		}
	}
}

// wantSendersLost checks, without waiting, that every terminal that sends has learned of its loss.
func (br *branch) wantSendersLost() {
	br.bank.t.Helper()
	for address, terminals := range br.families {
		if result := terminals.Result(); len(result.Lost) != terminalsPerFamily-idlePerFamily {
			br.bank.t.Errorf("%s: some terminals still wait after the move: %v", address, result)
		}
	}
}

// closeAndWantResets sends a last request from every terminal, and checks how many of each family have been reset. No other loss may occur.
func (br *branch) closeAndWantResets(want int) {
	br.bank.t.Helper()
	for address, terminals := range br.families {
		result := terminals.Stop()
		br.bank.t.Logf("%s: %v", address, result)
		resets := lab.CountKinds(result.Lost)[lab.ConnReset] + lab.CountKinds(result.LostIdle)[lab.ConnReset]
		if resets != want || result.Losses() != want {
			br.bank.t.Errorf("%s: want %d resets and no other loss, got %v", address, want, result)
		}
	}
}

// uploader is a connection that stays idle until it sends a large file.
type uploader struct {
	bank   *bank
	conn   net.Conn
	reader *bufio.Reader
}

// connectUploaders opens a connection of each address family to a service, which must be active on the given node.
func (b *bank) connectUploaders(service, node string) (uploaders []uploader) {
	b.t.Helper()
	for _, address := range b.addresses(service) {
		conn, err := b.Node("client").Dial(netip.MustParseAddrPort(address), hangLimit)
		if err != nil {
			b.t.Fatal(err)
		}
		b.t.Cleanup(func() { _ = conn.Close() })
		u := uploader{bank: b, conn: conn, reader: bufio.NewReader(conn)}
		u.renewDeadline()
		if greeting, err := u.reader.ReadString('\n'); greeting != node+"\n" {
			b.t.Fatalf("%s greets with %q (error: %v), want %s", address, greeting, err, node)
		}
		uploaders = append(uploaders, u)
	}
	return uploaders
}

func (u uploader) renewDeadline() {
	if err := u.conn.SetDeadline(time.Now().Add(hangLimit)); err != nil {
		u.bank.t.Fatal(err)
	}
}

// upload sends 1 MB, and wants the server to echo it. The client's segments fill the MTU, and leave no room for the tunnel's header.
func (u uploader) upload() {
	u.bank.t.Helper()
	sent := make([]byte, 1<<20)
	_, _ = rand.Read(sent) // It never fails.
	u.renewDeadline()
	began := time.Now()
	go func() { _, _ = u.conn.Write(sent) }() // A failure shortens the echo.
	echo := make([]byte, len(sent))
	if n, err := io.ReadFull(u.reader, echo); err != nil || !bytes.Equal(echo, sent) {
		u.bank.t.Fatalf("%s has not echoed the upload: %d bytes, error %v", u.conn.RemoteAddr(), n, err)
	}
	u.bank.t.Logf("the upload to %s took %v", u.conn.RemoteAddr(), time.Since(began).Round(time.Millisecond))
}
