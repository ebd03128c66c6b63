package notify

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
)

func TestSyslogLineEndsWithTheLinkOfItsRecord(t *testing.T) {
	receiver, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	dir := t.TempDir()
	log := slog.New(slog.DiscardHandler)
	kept := journal.Open(dir, "a", journal.Keep{Age: time.Hour, Bytes: 1 << 30}, log)
	defer kept.Close(t.Context())
	conf := &config.Notify{
		Events: []string{"intent"}, Timeout: time.Minute, Syslog: &config.Syslog{Server: "udp://" + receiver.LocalAddr().String()},
	}
	n := New(conf, Settings{Self: "a", Since: time.Unix(1, 0), Journal: kept, Log: log, IsSender: func() bool { return true }})
	for _, event := range []control.Event{
		{Kind: "intent", What: "drain set", Detail: strings.Repeat("long ", maxDatagramBytes)},
		{Kind: "alarm", Code: control.AlarmJournal, What: stateFiring},
		{Kind: "alarm", Code: control.AlarmJournal, What: stateResolved},
	} {
		event.Time = time.Now()
		kept.Add(event)
		kept.AwaitWritten(t.Context())
		n.readJournal()
		later := time.Now().Add(time.Hour)
		alerts := append(n.pendingAlarms(later), n.pendingEvents(later)...)
		if sent, err := n.send(t.Context(), Message{Sender: "a", Alerts: alerts}); sent != 1 || err != nil {
			t.Fatalf("%s: %d alerts were sent, %v", event.What, sent, err)
		}
		line := make([]byte, 2*maxDatagramBytes)
		size, _, err := receiver.ReadFrom(line)
		if err != nil {
			t.Fatal(err)
		}
		checked, err := journal.Verify(dir)
		if err != nil {
			t.Fatal(err)
		}
		want := " | record " + journal.Link{N: checked.Last, Hash: checked.Hash}.String()
		if size > maxDatagramBytes || !strings.HasSuffix(string(line[:size]), want) {
			t.Errorf("the line of %d bytes does not end with %q: %s", size, want, line[:size])
		}
		n.complete(&alerts[0])
	}
}
