package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"time"

	"rhid/internal/config"
)

const (
	maxDatagramBytes = 2048 // RFC 5426, 3.2
	maxFrameBytes    = 8000 // below rsyslog's default limit
)

// sendSyslog sends an RFC 5424 line for each alert, with octet counting (RFC 6587) over TCP and TLS.
func sendSyslog(ctx context.Context, s *config.Syslog, m Message) error {
	server, err := url.Parse(s.Server)
	if err != nil {
		return err
	}
	conn, err := dialSyslog(ctx, s, server)
	if err != nil {
		return err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := conn.SetWriteDeadline(deadline); err != nil {
			return err
		}
	}
	for i := range m.Alerts {
		line := formatSyslog(&m.Alerts[i], s.Facility, m.Sender)
		if server.Scheme == "udp" {
			line = truncate(line, maxDatagramBytes)
		} else {
			line = truncate(line, maxFrameBytes)
			line = strconv.Itoa(len(line)) + " " + line
		}
		if _, err := io.WriteString(conn, line); err != nil {
			return err
		}
	}
	wait := icmpWait
	if server.Scheme == "tls" {
		wait = tlsWait
	}
	if err := awaitRefusal(conn, wait); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func dialSyslog(ctx context.Context, s *config.Syslog, server *url.URL) (net.Conn, error) {
	if server.Scheme != "tls" {
		return (&net.Dialer{}).DialContext(ctx, server.Scheme, server.Host)
	}
	tlsConfig, err := s.TLSConfig(config.ReadFile)
	if err != nil {
		return nil, err
	}
	conn, err := (&tls.Dialer{Config: tlsConfig}).DialContext(ctx, "tcp", server.Host)
	if err != nil {
		return nil, err
	}
	// A TLS 1.3 server checks the client's certificate after the client has finished its handshake.
	if err := awaitRefusal(conn, tlsWait); err != nil {
		defer conn.Close()
		return nil, fmt.Errorf("%s ended the TLS session (%w); check cert_file and key_file", server.Host, err)
	}
	return conn, nil
}

func formatSyslog(a *Alert, facility int, sender string) string {
	const critical, warning, informational = 2, 4, 6
	level, known := map[string]int{"critical": critical, "warning": warning}[a.Severity]
	if !known || a.State == stateResolved {
		level = informational
	}
	now := time.Now().Format("2006-01-02T15:04:05.000000Z07:00")
	return fmt.Sprintf("<%d>1 %s %s rhid %d %s - %s", facility*8+level, now, sender, os.Getpid(), a.Name, a.Text())
}
