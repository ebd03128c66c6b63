package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/operate/doctor/bundle"
	"rhid/internal/sys/secret"
)

// Limits of the journal records in a support bundle.
const (
	bundleJournalAge     = 24 * time.Hour
	bundleJournalRecords = 20000
)

func (e *examination) writeBundle(cmd *cobra.Command, build Build, path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return usagef("--bundle: %v; name a new file in a directory that exists", err)
	}
	var secrets *secret.Redactor
	if e.cfg != nil {
		secrets = config.Redactor(e.cfg, config.ReadFile)
	}
	archive := bundle.New(file, secrets)
	ctx := cmd.Context()
	archive.AddText("version.txt", readBuildInfo(build).String()+"\n")
	archive.AddOutput(ctx, "host.txt", "uname -a", "cat /etc/os-release", "systemctl --version", "date")
	archive.AddOutput(ctx, "routes.txt", "ip -details address", "ip -4 route show table all", "ip -6 route show table all", "ip neighbour")
	archive.AddOutput(ctx, "rules.txt", "ip -4 rule", "ip -6 rule", "nft --terse list ruleset")
	archive.AddOutput(ctx, "sockets.txt", "ss --listening --tcp --udp --numeric")
	archive.AddOutput(ctx, "sysctl.txt", "sysctl --all --pattern rp_filter|arp_ignore|arp_announce|redirects|nonlocal_bind|forwarding$")
	if e.cfg != nil {
		e.addOwnFiles(cmd, archive)
	} else { // errors quote the file, and check results may quote its secrets
		archive.AddText("MISSING.txt", "The configuration is invalid, so its secrets are unknown. Nothing that could hold one is included.\n")
		cmd.PrintErrln("rhid: the configuration is invalid, so the bundle lacks it, the status and the journal")
	}
	if err := errors.Join(archive.Close(), file.Close()); err != nil {
		return errors.Join(fmt.Errorf("writing the bundle: %w", err), os.Remove(path))
	}
	cmd.PrintErrf("wrote %s; it has addresses and names, so read it before you send it\n", path)
	return nil
}

func (e *examination) addOwnFiles(cmd *cobra.Command, archive *bundle.Archive) {
	archive.AddJSON("doctor.json", e.diagnosis)
	archive.AddOutput(cmd.Context(), "log.txt", "journalctl --unit rhid --unit rhid-dns --no-pager --output short-iso --lines 5000")
	if text, err := config.Show(e.cfg); err == nil {
		archive.AddText("rhid.yaml", string(text))
	}
	if e.status != nil {
		archive.AddJSON("status.json", e.status)
		if events, err := e.client.Events(cmd.Context(), 0, 0); err == nil {
			archive.AddJSON("events.json", events)
		}
	}
	stateDir := daemon.StateDir(e.cfg.Cluster.StateDir, e.status != nil && e.status.Shadow != nil)
	if records, err := recentRecords(filepath.Join(stateDir, "journal")); err == nil {
		archive.AddJSON("journal.json", records)
	} else {
		archive.AddText("journal.txt", err.Error()+"\n")
	}
}

func recentRecords(dir string) ([]journal.Record, error) {
	reader, err := journal.NewReader(dir, journal.Query{From: time.Now().Add(-bundleJournalAge)})
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	records := []journal.Record{}
	err = reader.Each(func(r *journal.Record) error {
		records = append(records[max(0, len(records)+1-bundleJournalRecords):], *r)
		return nil
	})
	return records, err
}
