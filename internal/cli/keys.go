package cli

import (
	"cmp"
	"encoding/base64"
	"fmt"

	"github.com/spf13/cobra"

	"rhid/cluster"
)

func newKeysCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Manage gossip encryption keys and node identity keys",
		Args:  cobra.NoArgs,
	}
	cmd.AddCommand(newKeysGenerateCmd(), newKeysRotateCmd(), newKeysAddCmd(), newKeysShowCmd(), newKeysTrustCmd())
	return cmd
}

func newKeysGenerateCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "generate",
		Short: "Print a new random key, as a line for cluster.key_file",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), base64.StdEncoding.EncodeToString(cluster.GenerateKey()))
			return err
		},
	}
}

func newKeysRotateCmd() *cobra.Command {
	var file string
	cmd := withSocketFlag(&cobra.Command{
		Use:   "rotate",
		Short: "Rotate the gossip key and remove the old keys; all nodes must be up",
		Long: `Rotate the gossip key and remove the old keys; all nodes must be up.

The new key is sent encrypted with the current key. If that has leaked, copy a new key to
each host yourself, add it there (rhid keys add FILE), and then rotate to it from one
of them with --key FILE: it is not sent.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			key := cluster.GenerateKey()
			if file != "" {
				var err error
				if key, err = firstKey(file); err != nil {
					return err
				}
			}
			if err := client(cmd).RotateKey(cmd.Context(), key); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "every node uses the key %s, and has written it to its key file\n", cluster.KeyID(key))
			return err
		},
	})
	cmd.Flags().StringVar(&file, "key", "", "file with a key that each host has been given by rhid keys add")
	return cmd
}

func newKeysAddCmd() *cobra.Command {
	return withSocketFlag(&cobra.Command{
		Use:   "add FILE",
		Short: "Install a key on this node only, ahead of rhid keys rotate --key",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := firstKey(args[0])
			if err != nil {
				return err
			}
			if err := client(cmd).AddKey(cmd.Context(), key); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "this host can decrypt messages that use the key %s\n", cluster.KeyID(key))
			return err
		},
	})
}

func firstKey(file string) ([]byte, error) {
	keys, err := cluster.LoadKeys(file)
	if err != nil {
		return nil, err
	}
	return keys[0], nil
}

func newKeysShowCmd() *cobra.Command {
	return withSocketFlag(&cobra.Command{
		Use:   "show",
		Short: "Print each node's public key as this one knows it, for public_key in the configuration",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := client(cmd).Status(cmd.Context())
			if err != nil {
				return err
			}
			var rows [][]string
			for _, n := range clusterOf(&s).Nodes {
				rows = append(rows, []string{n.Name, cmp.Or(n.PublicKey, "-")})
			}
			table(newPage(cmd), "NODE PUBLIC-KEY", rows)
			return nil
		},
	})
}

func newKeysTrustCmd() *cobra.Command {
	return withSocketFlag(&cobra.Command{
		Use:   "trust NODE",
		Short: "Trust a reinstalled node's new identity key on this host",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := client(cmd).TrustNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			text := fmt.Sprintf("this host trusts %s as the key of %s; rhid keys show prints it there", t.PublicKey, t.Node)
			if t.PublicKey == "" {
				text = fmt.Sprintf("%s presents no key now; this host will trust the next one it presents", t.Node)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), text)
			return err
		},
	})
}
