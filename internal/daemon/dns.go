package daemon

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/clients"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/policy"
	"rhid/internal/failover"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/state"
)

const (
	// dnsClientsFile stores the last valid client map, for a start with an invalid client file.
	dnsClientsFile = "dns-clients.json"
	// dnsServerFile stores a dnsServer, for a start without the dns section.
	dnsServerFile = "dns-server.json"
)

// dnsServer records the socket of a DNS process that may still hold a table from this node.
type dnsServer struct {
	Socket string `json:"socket,omitempty"`
}

// dnsFeed is the loop's end of the connection to `rhid dns`. Without a dns section, only retiring may be set.
type dnsFeed struct {
	report.DNS

	conf       *config.DNS
	engine     *failover.Engine // nil without a dns section
	publisher  *feed.Publisher
	retiring   *feed.Publisher // the publisher of a dns section that has been removed
	hasClients bool            // the first attempt to read the client file has ended
	digest     string          // identifies the content of Clients
	awaited    uint64          // the generation that BehindSince refers to
}

// openDNSSocket returns the publisher for m: the current one, a new one, or nil.
func (l *loop) openDNSSocket(m *model.Model) (*feed.Publisher, error) {
	conf := m.Config.DNS
	if conf == nil {
		return nil, nil //nolint:nilnil // without a dns section, nothing is published
	}
	if l.dns.conf != nil && l.dns.conf.Socket == conf.Socket {
		return l.dns.publisher, nil
	}
	l.closeUnusedDNSSocket(l.dns.retiring)
	return l.d.network.listenDNS(conf.Socket)
}

// closeUnusedDNSSocket closes a publisher unless it is nil or the current one.
func (l *loop) closeUnusedDNSSocket(publisher *feed.Publisher) {
	if publisher != nil && publisher != l.dns.publisher {
		publisher.Close()
	}
}

// configureDNS switches to a dns section, or to none, and starts to read its client file.
func (l *loop) configureDNS(conf *config.DNS, publisher *feed.Publisher) {
	if conf == nil {
		l.retireDNSServer(l.dns.publisher)
		return
	}
	defer l.closeUnusedDNSSocket(l.dns.publisher)
	if publisher != l.dns.publisher {
		l.dns.publisher = publisher
		l.dns.awaited = 0
		l.d.state.PutJSON(dnsServerFile, dnsServer{conf.Socket})
	}
	if conf != l.dns.conf {
		l.dns.conf = conf
		l.dns.engine = l.engine
		go l.d.loadDNSClients(conf)
	}
}

// startDNS opens the socket of the dns section. Without that section, it tells the DNS process of an earlier run to
// stop answering.
func (l *loop) startDNS() error {
	publisher, err := l.openDNSSocket(l.m)
	if err != nil {
		return err
	}
	l.configureDNS(l.m.Config.DNS, publisher)
	if l.m.Config.DNS != nil {
		return nil
	}
	if earlier, _ := state.LoadJSON[dnsServer](l.d.state, dnsServerFile); earlier.Socket != "" {
		if publisher, err = l.d.network.listenDNS(earlier.Socket); err != nil {
			l.d.log.Warn("cannot tell rhid dns that the dns section is gone; stop it", "error", err)
		}
		l.retireDNSServer(publisher)
	}
	return nil
}

// retireDNSServer tells the DNS process that is connected to publisher to stop answering. The publisher may be nil.
func (l *loop) retireDNSServer(publisher *feed.Publisher) {
	l.dns = dnsFeed{retiring: l.dns.retiring}
	if publisher != nil {
		publisher.Retire()
		l.dns.retiring = publisher
		l.d.state.PutJSON(dnsServerFile, dnsServer{})
	}
}

// stopDNS closes the sockets. The DNS process keeps answering from its table until the next start.
func (l *loop) stopDNS() {
	old := l.dns
	l.dns = dnsFeed{}
	l.closeUnusedDNSSocket(old.publisher)
	l.closeUnusedDNSSocket(old.retiring)
}

func (d *Daemon) loadDNSClients(conf *config.DNS) {
	locations, err := conf.LoadClients()
	if err != nil {
		locations, _ = state.LoadJSON[*clients.Map](d.state, dnsClientsFile)
	} else if locations != nil {
		locations.LogWarnings(d.log)
		d.state.PutJSON(dnsClientsFile, locations)
	}
	digest := digestOf(locations)
	_ = d.inLoop(context.Background(), func(l *loop) error { // fails only when the daemon stops
		if l.dns.conf == conf {
			l.applyDNSClients(locations, digest, err)
		}
		return nil
	})
}

// digestOf returns a hash of the client map, or of its absence, which the nodes compare. Call it outside the event
// loop, because encoding a large map is slow.
func digestOf(locations *clients.Map) string {
	text, _ := json.Marshal(locations) // strings and bytes always encode
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// applyDNSClients switches to a newly loaded client map. If loading failed with err, locations is the stored copy,
// which is used only if there is no map yet.
func (l *loop) applyDNSClients(locations *clients.Map, digest string, err error) {
	f := &l.dns
	if err == nil || f.Clients == nil {
		f.Clients = locations
		f.digest = digest
	}
	f.hasClients = true
	f.ClientsError = ""
	if err != nil {
		f.ClientsError = err.Error()
		f.ClientsFailedAt = time.Now()
	}
	l.publishDNS(f.Table)
	l.step(failover.DNSClientsLoaded{Digest: f.digest})
}

// publishDNS sends the table to the DNS process, but only once both the table and the client map are known. Until
// then, the DNS process answers from the previous run's table.
func (l *loop) publishDNS(table *policy.Table) {
	f := &l.dns
	f.Table = table
	if table == nil || f.publisher == nil || !f.hasClients {
		return
	}
	f.publisher.Publish(feed.Snapshot{Table: *table, Records: f.conf.Records(), Clients: f.Clients, Settings: feed.Settings{
		Listen: f.conf.ListenAddresses(&l.m.Self), StaleAfter: f.conf.StaleAfter,
		TCPConnections: f.conf.TCPConnections, RateLimit: feed.RateLimit(f.conf.RateLimit),
	}})
}

// observe returns the current state of the feed. BehindSince restarts whenever the DNS process reaches the awaited
// generation, so a process that keeps up with a stream of tables never counts as behind for long.
func (f *dnsFeed) observe(now time.Time) report.DNS {
	if f.engine != nil {
		f.OtherClientData = f.engine.DNSOtherClientData()
	}
	if f.publisher == nil {
		return f.DNS
	}
	status := f.publisher.Status()
	f.Server = &status
	switch {
	case !status.Connected || status.Generation == status.Published:
		f.BehindSince = time.Time{}
	case f.BehindSince.IsZero() || status.Generation >= f.awaited:
		f.BehindSince = now
		f.awaited = status.Published
	}
	return f.DNS
}
