package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
)

func newConfigHistoryCmd() *cobra.Command {
	var remote remoteFlags
	cmd := withOutputFlag(&cobra.Command{
		Use:   "history",
		Short: "List the last 20 configurations that were rolled out to a node",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ssh, err := remote.ssh(cmd)
			if err != nil {
				return err
			}
			revisions, err := ssh.History(remote.from)
			if err == nil && len(revisions) == 0 {
				err = errors.New("no rollout has been recorded")
			}
			if err != nil {
				return remote.explain(err)
			}
			return show(cmd, revisions, false, func(p page) {
				var rows [][]string
				for _, r := range revisions {
					number := strconv.Itoa(r.Number)
					if r.Running {
						number += " (running)"
					}
					rows = append(rows, []string{number, timestamp(r.Time), cmp.Or(r.Who, "-"), singleLine(r.Why)})
				}
				table(p, "REVISION WHEN WHO WHY", rows)
			})
		},
	})
	remote.add(cmd)
	return cmd
}

func newConfigFetchCmd() *cobra.Command {
	var remote remoteFlags
	var dir string
	cmd := &cobra.Command{
		Use:   "fetch",
		Short: "Copy the running configuration, or an earlier one, from a node",
		Long: `Writes rhid.yaml, its includes, DNS client files and templates, but no secret
or certificate, and never overwrites one of them. rhid.yaml.base records what
the cluster ran: rhid rollout refuses the copy if somebody else has changed the
cluster since.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := remote.checkRevision(cmd); err != nil {
				return err
			}
			ssh, err := remote.ssh(cmd)
			if err != nil {
				return err
			}
			main, err := remote.fetch(cmd, ssh, dir)
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), "wrote", main)
			}
			return err
		},
	}
	remote.add(cmd)
	cmd.Flags().IntVar(&remote.revision, "revision", 0, "an earlier configuration; see rhid config history")
	cmd.Flags().StringVar(&dir, "dir", ".", "`directory` for the files")
	return cmd
}
