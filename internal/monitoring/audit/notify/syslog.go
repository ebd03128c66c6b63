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
	"slices"
	"strconv"
	"time"

	"rhid/internal/config"
)

const (
	maxDatagramBytes = 2048 // RFC 5426, 3.2
	maxFrameBytes    = 8000 // below rsyslog's default limit

	linkWait = 500 * time.Millisecond // the longest that a slow disk may delay a message
)

// sendSyslogDatagrams sends an RFC 5424 line for each line of a message over UDP, and returns how many
// alerts were delivered.
func (n *Notifier) sendSyslogDatagrams(ctx context.Context, m Message) (int, error) {
	server, err := url.Parse(n.conf.Syslog.Server)
	if err != nil {
		return 0, err
	}
	conn, err := (&net.Dialer{Timeout: n.conf.Timeout}).DialContext(ctx, "udp", server.Host)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	lines := linesOf(m.Alerts)
	merged := make([]Alert, len(lines))
	for i := range lines {
		merged[i] = lines[i].Alert
	}
	sent, err := paceDatagrams(ctx, conn, merged, func(a *Alert) error {
		if err := conn.SetWriteDeadline(time.Now().Add(n.conf.Timeout)); err != nil {
			return err
		}
		_, err := io.WriteString(conn, formatSyslog(*a, n.linkText(a), n.conf.Syslog.Facility, m.Sender, maxDatagramBytes))
		return err
	})
	if sent < len(lines) {
		return lines[sent].members[0], err // every alert before that one belongs to a line that was delivered
	}
	return len(m.Alerts), err
}

// sendSyslogStream sends an RFC 5424 line for each line of a message over TCP or TLS, with octet counting (RFC 6587).
func (n *Notifier) sendSyslogStream(ctx context.Context, m Message) error {
	s := n.conf.Syslog
	server, err := url.Parse(s.Server)
	if err != nil {
		return err
	}
	conn, err := dialSyslog(ctx, s, server)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetWriteDeadline(deadline); err != nil {
		return err
	}
	for _, l := range linesOf(m.Alerts) {
		frame := formatSyslog(l.Alert, n.linkText(&l.Alert), s.Facility, m.Sender, maxFrameBytes)
		if _, err := io.WriteString(conn, strconv.Itoa(len(frame))+" "+frame); err != nil {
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

// awaitLinks gives the journal a moment to write the records of alerts, because only then do they have a number and a hash.
func (n *Notifier) awaitLinks(ctx context.Context, alerts []Alert) {
	if slices.ContainsFunc(alerts, func(a Alert) bool { return a.source.id != 0 && n.linkText(&a) == "" }) {
		ctx, cancel := context.WithTimeout(ctx, linkWait)
		defer cancel()
		n.Journal.AwaitWritten(ctx)
	}
}

// linkText returns the end of an alert's line, with the number and hash of its record in this node's journal. It is
// empty if the record is not on disk.
func (n *Notifier) linkText(a *Alert) string {
	if a.source.id == 0 {
		return ""
	}
	link, isWritten := n.Journal.LinkOf(a.source.node, a.source.id)
	if !isWritten {
		return ""
	}
	return " | record " + link.String()
}

func formatSyslog(a Alert, link string, facility int, sender string, maxBytes int) string {
	const critical, warning, informational = 2, 4, 6
	level, known := map[string]int{"critical": critical, "warning": warning}[a.Severity]
	if !known || a.State == stateResolved {
		level = informational
	}
	now := time.Now().Format("2006-01-02T15:04:05.000000Z07:00")
	header := fmt.Sprintf("<%d>1 %s %s rhid %d %.32s - ", facility*8+level, now, sender, os.Getpid(), a.Name)
	a.maxText = maxBytes - len(header) - len(link)
	return header + a.Text() + link
}
