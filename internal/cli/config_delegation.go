package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/dns/steering"
)

func newConfigDelegationCmd() *cobra.Command {
	var node string
	cmd := &cobra.Command{
		Use:   "delegation [FILE]",
		Short: "Print the records that delegate the DNS zones to rhid",
		Long: `Reads FILE (/etc/rhid/rhid.yaml by default) and prints the NS and glue records
of each zone, in zone file format. Add them to the parent zone.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := configArgument(args)
			cfg, err := config.LoadAlone(file, cmp.Or(node, hostName()))
			if err != nil {
				return err
			}
			if cfg.DNS == nil {
				return usagef("%s has no dns section, so there is no zone to delegate", file)
			}
			var zones []string
			for _, zone := range steering.Table(cfg, nil, nil).Zones {
				zones = append(zones, zone.Delegation())
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), strings.Join(zones, "\n"))
			return err
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "node whose variables apply; the host name by default")
	return cmd
}
