package notify

import (
	"context"
	"net"
	"strings"
	"time"

	"rhid/internal/sys/async"
)

const (
	// datagramGap lets a receiver such as snmptrapd keep up: its socket buffer holds few datagrams.
	datagramGap = 10 * time.Millisecond
	// maxDatagrams is the part of a batch that is sent before its delivery is journalled.
	maxDatagrams = 100
)

// sendsDatagrams reports whether the receiver gets a UDP datagram for each alert.
func (n *Notifier) sendsDatagrams() bool {
	return n.conf.SNMP != nil || (n.conf.Syslog != nil && strings.HasPrefix(strings.ToLower(n.conf.Syslog.Server), "udp:"))
}

// paceDatagrams calls write for each alert, and returns how many, from the first, count as delivered.
func paceDatagrams(ctx context.Context, conn net.Conn, alerts []Alert, write func(*Alert) error) (int, error) {
	const inDoubt = int(icmpWait / datagramGap) // an ICMP error may be about any of the last few
	for i := range alerts {
		if err := write(&alerts[i]); err != nil {
			return max(i-inDoubt, 0), err
		}
		if !async.Sleep(ctx, datagramGap) {
			return i + 1, ctx.Err()
		}
	}
	if err := awaitRefusal(conn, icmpWait); err != nil {
		return max(len(alerts)-inDoubt, 0), err
	}
	return len(alerts), nil
}
