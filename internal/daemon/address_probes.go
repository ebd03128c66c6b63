package daemon

import (
	"context"

	"rhid/internal/config/model"
	"rhid/internal/observe/addressprobe"
	"rhid/internal/observe/pathprobe"
)

// addressesFile stores failover.Effects.DNSAddresses.
const addressesFile = "dns-addresses.json"

// openAddressProber opens no socket until the configuration has a DNS answer in another site.
func (d *Daemon) openAddressProber(host *pathprobe.Host, closers *teardown) {
	sender := pathprobe.NewRoutedSender(host)
	d.addresses = addressprobe.New(sender.Send)
	sender.Listen(d.addresses.Deliver)
	closers.add("address probes", func(context.Context) error { sender.Close(); return nil })
}

func addressProbeTargets(m *model.Model) (targets []addressprobe.Target) {
	for _, target := range m.Config.AddressTargets(m.Self.Site) {
		if target.Service == "" {
			targets = append(targets, addressprobe.Target{To: target.To, IsControl: target.IsControl})
		}
	}
	return targets
}
