package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/operate/setup/importer"
	"rhid/internal/operate/setup/routerconf"
	"rhid/internal/operate/setup/starter"
)

func newImportCmd() *cobra.Command {
	options := importer.Options{AnyAddress: true, LookupEnv: os.LookupEnv}
	var dir string
	ports := slices.DeleteFunc(options.Questions(), func(q *starter.Question) bool { return q.Flag != "port" })
	questions := append(options.NetworkQuestions(), ports...)
	cmd := &cobra.Command{
		Use:   "import keepalived|exabgp|anycast-healthchecker FILE...",
		Short: "Translate another program's configuration into rhid's",
		Long: `Reads one FILE for each node and prints an rhid configuration. The order of
the nodes comes from their priorities or metrics. Comments at the end list
each directive that is not translated, with its file, line and the reason.
No command from the files is run.

With keepalived, also give HAProxy's configuration. Each VIP then gets its ports
from there, and a check that notices a dead or hung HAProxy and dead servers.
The lines that HAProxy lacks for that check are printed on standard error, or
with --dir are printed and written to add-to-haproxy.cfg.

The flags for the network are those of rhid init, also for sites and OSPF, and
--dir writes the same keys and the same files for routers and hosts. They accept
the /24 or /64 around each VIP. If keepalived has the VIP on a LAN with known
hosts, they accept at most 16 addresses around it, and none of those hosts.
--allow chooses other ranges.

The flags supply what the files do not say, with the nodes in the order of the
files. A value that is still missing, or a difference that can change which node
serves, is written as TODO, and rhid config check names it. So is a service
without ports, or whose checks cannot change the active node. The exit status is
2, and nothing is printed, when a file cannot be read or is of another format.`,
		Example: "  rhid import keepalived lb-1.conf lb-2.conf \\\n    --node lb-1=10.1.0.11 --node lb-2=10.1.0.12 \\\n" +
			"    --router 10.1.0.1 --router-asn 65000 --asn 65010 \\\n    --haproxy-config haproxy.cfg --dir new\n" +
			"  rhid import keepalived lb-1.conf lb-2.conf --ospf frr \\\n    --node lb-1=10.1.0.11,lb-2=10.1.0.12 --interface ens3 \\\n" +
			"    --router-interface vlan10 --haproxy-config haproxy.cfg --dir new",
		Args: cobra.MinimumNArgs(2),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return importer.Formats(), cobra.ShellCompDirectiveNoFileComp
			}
			return nil, cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			format := strings.ReplaceAll(strings.ToLower(args[0]), "_", "-")
			if !slices.Contains(importer.Formats(), format) {
				return usagef("%q is not one of %s", args[0], strings.Join(importer.Formats(), ", "))
			}
			if err := parseImportFlags(&options.Setup, questions); err != nil {
				return err
			}
			if n := len(options.ConfigIDs); n > 0 && (format != importer.Keepalived || n != len(args)-1) {
				return usagef("--config-id is for keepalived, and needs one name for each file")
			}
			if len(options.HAProxyFiles) > 0 && format != importer.Keepalived {
				return usagef("--haproxy-config is only for keepalived; leave it out")
			}
			result, err := importer.Import(format, args[1:], options)
			if err != nil {
				return &exitError{exitUsage, err}
			}
			return writeImport(cmd, result, dir)
		},
	}
	addSetupFlags(cmd, &options.Setup, questions)
	f := cmd.Flags()
	f.Lookup("node").Usage += ", in the order of the files"
	f.Lookup("router").Usage = "`ADDRESS` of a BGP router, or SITE=ADDRESS; may be repeated"
	f.Lookup("port").Usage = "TCP `port` that clients use, where the files name none"
	f.StringSliceVar(&options.ConfigIDs, "config-id", nil, "the `name` that keepalived gets with -i, in the order of the files")
	f.StringArrayVar(&options.HAProxyFiles, "haproxy-config", nil,
		"HAProxy's configuration `file` or directory: once for all nodes, or once for each FILE")
	f.StringVar(&dir, "dir", "", "write rhid.yaml, new keys and the files for routers and hosts into this `directory`, as rhid init does")
	return cmd
}

func parseImportFlags(setup *starter.Setup, questions []*starter.Question) error {
	vendor := setup.Vendor
	setup.Vendor = strings.ToLower(vendor)
	if !slices.Contains(routerconf.Vendors(), setup.Vendor) {
		return usagef("--for %q is not one of %s", vendor, strings.Join(routerconf.Vendors(), ", "))
	}
	if err := setup.ParseNetwork(questions); err != nil {
		return usageError{err}
	}
	return nil
}

func writeImport(cmd *cobra.Command, result importer.Result, dir string) error {
	name := "output"
	if dir != "" {
		name = starter.ConfigName
	}
	_, err := config.Parse(name, result.Config, nil)
	if errs, invalid := errors.AsType[config.Errors](err); invalid {
		defer cmd.PrintErrf("rhid: the configuration needs editing before use:\n%v\n", errs)
	}
	p := newPage(cmd)
	cfg, invalid := config.Parse(starter.ConfigName, result.WithoutTodos, nil)
	if invalid != nil {
		cfg = nil
	}
	if dir == "" {
		if config.MayHoldSecret(cfg) {
			if err := makePrivate(cmd.OutOrStdout()); err != nil {
				return err
			}
		}
		_, err = p.Write(result.Config)
		p.Writer = cmd.ErrOrStderr()
	} else {
		err = writeImportedFiles(p, dir, result, cfg)
	}
	if err == nil {
		printImportAdvice(p, result)
	}
	return err
}

// writeImportedFiles writes the files of --dir. cfg is nil if the configuration is not valid yet.
func writeImportedFiles(p page, dir string, result importer.Result, cfg *config.Config) error {
	err := writeFiles(p, dir, func() ([]starter.File, error) {
		files, err := result.Setup.FilesWith(string(result.Config), cfg)
		return append(files, result.HAProxyAdditions...), err
	})
	if err == nil && cfg == nil && !result.Setup.KeepsSessions() {
		p.say("When %s is valid, rhid config router prints the files for the routers and the hosts.", starter.ConfigName)
	}
	return err
}

func printImportAdvice(p page, result importer.Result) {
	printOSPF6Warning(p, result.Setup)
	for _, file := range result.HAProxyAdditions {
		fmt.Fprintln(p)
		p.say("HAProxy lacks the following; %s, and reload HAProxy:", file.Purpose)
		fmt.Fprint(p, file.Content)
	}
	if len(result.Warnings) > 0 {
		p.say("warning: %s", strings.Join(result.Warnings, " "))
	}
}
