package probe

import (
	"io"
	"net"
	"testing"
)

func TestPostgresTerminateKeepsTheLastAnswer(t *testing.T) {
	t.Parallel()
	const answer = "HTTP/1.1 400"
	client, server := net.Pipe()
	defer client.Close()
	go func() {
		defer server.Close()
		_, _ = io.WriteString(server, answer)
		_, _ = io.CopyN(io.Discard, server, int64(len(pgTerminate)))
		_, _ = io.WriteString(server, " Bad Request")
	}()
	conn := pgDriverConn{&boundedConn{Conn: client, byteLimit: answerLimit}}
	if _, err := io.CopyN(io.Discard, conn, int64(len(answer))); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, pgTerminate); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, conn); err != nil {
		t.Fatal(err)
	}
	if received, ended := conn.state(); string(received) != answer || ended != nil {
		t.Errorf("state() = %q, %v; want %q, nil", received, ended, answer)
	}
}
