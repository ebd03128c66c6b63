package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"

	"rhid/announce/forward"
	"rhid/announce/gateways"
	"rhid/announce/kernel"
	"rhid/internal/config"
	"rhid/internal/observe/standbyprobe"
	"rhid/internal/sys/owned"
)

type cleanupFlags struct {
	config   string
	protocol int
	label    string

	keepConnections bool
	keptVIPs        []netip.Prefix // set by settings
}

func newCleanupCmd() *cobra.Command {
	var f cleanupFlags
	cmd := withOutputFlag(&cobra.Command{
		Use:   "cleanup",
		Short: "Remove the kernel routes and VIP addresses left by a crashed daemon",
		Long: `Removes the routes with rhid's protocol number from all tables, and the VIP
addresses with rhid's label or protocol number from lo, IPv4 and IPv6, and
prints what it removed. Protocol number and label come from the configuration;
if it is unusable, from the defaults. Flags override both.

Also removes the tunnel and the rules of keep_connections, which ends the
connections that this host retains, the rules of standby probes, and the routes
of bgp.track_gateways.

A running daemon would restore them within a second: stop it first. The exit
status is 0 when nothing is left, and 1 when something could not be removed.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := f.settings(cmd)
			if err != nil {
				return err
			}
			removed, err := kernel.CleanupExcept(cmd.Context(), s, f.keptVIPs)
			if len(f.keptVIPs) == 0 {
				tunnel, tunnelErr := forward.Cleanup()
				removed = append(removed, tunnel...)
				err = errors.Join(err, tunnelErr)
			}
			standby, standbyErr := standbyprobe.Cleanup()
			detours, detourErr := gateways.Cleanup()
			return reportCleanup(newPage(cmd), slices.Concat(removed, standby, detours), errors.Join(err, standbyErr, detourErr))
		},
	})
	cmd.Flags().StringVarP(&f.config, "config", "c", defaultConfig, "configuration file")
	cmd.Flags().IntVar(&f.protocol, "protocol", owned.DefaultProtocol, "rhid's protocol number in the kernel's tables")
	cmd.Flags().StringVar(&f.label, "label", owned.DefaultLabel, "label of rhid's IPv4 addresses")
	cmd.Flags().BoolVar(&f.keepConnections, "keep-connections", false, "leave the tunnel and the VIPs of services with keep_connections")
	return cmd
}

// settings identifies the objects to remove. It falls back to the defaults if the configuration is invalid or
// missing, because the host must not go on announcing VIPs that no daemon checks.
func (f *cleanupFlags) settings(cmd *cobra.Command) (kernel.Settings, error) {
	s := kernel.Settings{Protocol: f.protocol, Label: f.label}
	// LoadAlone, because the password files are not needed.
	if cfg, err := config.LoadAlone(f.config, hostName()); err != nil {
		cmd.PrintErrln("rhid: using the defaults:", err)
	} else {
		if !cmd.Flags().Changed("protocol") {
			s.Protocol = cfg.Kernel.Protocol
		}
		if !cmd.Flags().Changed("label") {
			s.Label = cfg.VIP.Label
		}
		for _, svc := range cfg.Services {
			s.VIPs = append(s.VIPs, svc.VIPs...)
			if f.keepConnections && (svc.AsksToKeepConnections() || svc.KeepsConnectionsByDefault()) {
				f.keptVIPs = append(f.keptVIPs, svc.VIPs...)
			}
		}
	}
	if err := s.Validate(); err != nil {
		return s, usageError{err}
	}
	return s, nil
}

type cleanupReport struct {
	Removed []string `json:"removed"`
	Error   string   `json:"error,omitempty"` // what could not be removed, one line each
}

func reportCleanup(p page, removed []string, err error) error {
	if p.json {
		r := cleanupReport{Removed: append([]string{}, removed...)}
		if err != nil {
			r.Error = err.Error()
		}
		return errors.Join(printJSON(p, r), err)
	}
	for _, line := range removed {
		fmt.Fprintln(p, "removed", line)
	}
	if err == nil && len(removed) == 0 {
		fmt.Fprintln(p, "nothing to remove")
	}
	return err
}
