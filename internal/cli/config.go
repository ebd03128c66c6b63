package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/daemon"
	"rhid/internal/operate/setup/routerconf"
	"rhid/internal/sys/prose"
	"rhid/internal/sys/textfile"
)

func newConfigCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check, show and describe the configuration",
		Args:  cobra.NoArgs,
	}
	cmd.AddCommand(newConfigCheckCmd(), newConfigShowCmd(), newConfigSchemaCmd(), newConfigRouterCmd(), newConfigDiffCmd(),
		newConfigDelegationCmd(), newConfigHistoryCmd(), newConfigFetchCmd(), newConfigNodesCmd())
	return cmd
}

// configArgument returns the optional FILE argument, or the daemon's default file.
func configArgument(args []string) string {
	if len(args) == 0 {
		return defaultConfig
	}
	return args[0]
}

func newConfigCheckCmd() *cobra.Command {
	var node string
	var noFiles bool
	cmd := withOutputFlag(&cobra.Command{
		Use:   "check [FILE]",
		Short: "Validate a configuration file",
		Long: `Reads FILE (/etc/rhid/rhid.yaml, or else ./rhid.yaml) as each node would and reports
every error, one line each, with file, line and column; then what would stop
the daemon on this host: its name, keys, passwords, certificates. The exit
status is 0 when it is valid, and 2 otherwise. On a machine that is not a node,
such as a deployment pipeline, use --no-files. Warnings do not change the exit
status.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := configArgument(args)
			if len(args) == 0 {
				file = findConfig(file)
				if hasOtherLocalConfig(file) {
					defer cmd.PrintErrf("note: %s was checked; for the file in this directory, run rhid config check %s\n", file, localConfig)
				}
			}
			load := config.Load
			if !noFiles && node == "" && awaitsRollout(file) {
				noFiles = true
				defer cmd.PrintErrln("note: its secrets are beside it, so only the file was checked; rhid rollout checks each node")
			}
			if noFiles {
				load = config.LoadAlone
			}
			cfg, err := loadForAll(load, file, node)
			var host []control.Finding
			if err == nil && !noFiles {
				host, err = checkHost(file, cfg, node)
			}
			if err != nil && !noFiles {
				err = suggestNoFiles(err, file, node)
			}
			p := newPage(cmd)
			if err == nil && !p.json {
				for _, warning := range cfg.Written.Warnings {
					warning.Msg = "warning: " + warning.Msg
					cmd.PrintErrln(warning)
				}
				for _, f := range host {
					cmd.PrintErrf("%s: warning: on this host, %s; see rhid doctor\n", file, f.Evidence)
				}
				if names := cfg.ServicesWithoutPorts(); names != nil {
					cmd.PrintErrf("%s: note: %s\n", file, describeMissingPorts(names))
				}
			}
			return reportCheck(p, file, cfg, host, err)
		},
	})
	cmd.Flags().BoolVar(&noFiles, "no-files", false, "validate only the file, not this host's name, keys or certificates")
	cmd.Flags().StringVar(&node, "node", "", "node to validate for; the host name by default")
	return cmd
}

// describeMissingPorts says what the named services lose by listing no port. It is no warning, because a service may use neither TCP nor
// UDP, and because a migration runs without ports for a while.
func describeMissingPorts(names []string) string {
	return "no ports or udp_ports are listed for " + prose.List(names, maxListedRows) +
		", so the state is at best unverified, and a blocked port causes no failover; list those that the clients use"
}

// checkHost returns what would stop the daemon on this host as the error, and otherwise its findings. It adds the
// warnings about the DNS client files to cfg.
func checkHost(file string, cfg *config.Config, givenNode string) ([]control.Finding, error) {
	node, err := ownNode(cfg, givenNode)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(daemon.Preflight(cfg, node, true), checkReadable(file, cmp.Or(givenNode, hostName()))); err != nil {
		return nil, err
	}
	warnings, err := cfg.DNS.ClientWarnings(file)
	if err != nil {
		return nil, err
	}
	cfg.Written.Warnings = append(cfg.Written.Warnings, warnings...)
	return hostFindings(cfg, node), nil
}

// suggestNoFiles adds a hint to err if the check would pass with --no-files. The hint is appended to the last error,
// so that each line still starts with its position.
func suggestNoFiles(err error, path, node string) error {
	if _, invalid := loadForAll(config.LoadAlone, path, node); invalid != nil {
		return err
	}
	const hint = "; on a machine that is not a node, use --no-files"
	if errs, ok := errors.AsType[config.Errors](err); ok {
		errs[len(errs)-1].Msg += hint
		return errs
	}
	return fmt.Errorf("%w"+hint, err)
}

// loadForAll loads a configuration and builds every node's model from it, so that one host finds the errors of all nodes.
func loadForAll(load func(path, node string) (*config.Config, error), path, node string) (cfg *config.Config, err error) {
	err = daemon.Contain(func() (err error) {
		if cfg, err = load(path, cmp.Or(node, hostName())); err != nil {
			return err
		}
		return model.Validate(path, cfg)
	})
	return cfg, err
}

type checkReport struct {
	File     string        `json:"file"`
	OK       bool          `json:"ok"`
	Services int           `json:"services"`
	Nodes    int           `json:"nodes"`
	Digest   string        `json:"digest,omitempty"` // of the resolved configuration
	Errors   config.Errors `json:"errors"`
	Warnings config.Errors `json:"warnings,omitempty"`

	WithoutPorts []string `json:"without_ports,omitempty"` // the services that list neither ports nor udp_ports

	Host []control.Finding `json:"host,omitempty"` // findings about this host, if it is a node
}

func reportCheck(p page, file string, cfg *config.Config, host []control.Finding, err error) error {
	var errs config.Errors
	switch {
	case err != nil && !errors.As(err, &errs):
		return &exitError{exitUsage, err}
	case err != nil && !p.json:
		return err
	case !p.json:
		fmt.Fprintf(p, "%s: ok: %s, %s\n", file, count(len(cfg.Services), "service"), count(len(cfg.Nodes), "node"))
		return nil
	}
	report := checkReport{File: file, OK: err == nil, Errors: append(config.Errors{}, errs...)}
	if report.OK {
		report.Services = len(cfg.Services)
		report.Nodes = len(cfg.Nodes)
		report.Digest = cfg.Written.Digest
		report.Warnings = cfg.Written.Warnings
		report.WithoutPorts = cfg.ServicesWithoutPorts()
		report.Host = host
	}
	if werr := printJSON(p, report); werr != nil || report.OK {
		return werr
	}
	return &exitError{exitUsage, nil}
}

// count returns "1 node" or "3 nodes".
func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

func newConfigShowCmd() *cobra.Command {
	var node string
	cmd := &cobra.Command{
		Use:   "show [FILE]",
		Short: "Print a configuration as a node reads it, with every default filled in",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := config.LoadAlone(configArgument(args), cmp.Or(node, hostName()))
			if err != nil {
				return err
			}
			text, err := config.Show(cfg)
			if err == nil {
				_, err = cmd.OutOrStdout().Write(text)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "node whose variables apply; the host name by default")
	return cmd
}

func newConfigDiffCmd() *cobra.Command {
	return withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "diff [FILE]",
		Short: "Show what a reload would do: settings, routes, sessions, checks",
		Long: `Show what the running daemon would do if it read FILE now, or its own file as it
is now: the old and new value of each changed key, with secrets masked,
which services move, and which BGP sessions, checks and VIPs of this host
begin, end or change. Nothing is changed. The exit status is 1 when a service would
be lost or the configuration would be refused.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return preview(cmd, "")
			}
			s, err := client(cmd).Status(cmd.Context())
			if err != nil {
				return err
			}
			cfg, err := config.LoadAlone(args[0], s.Node)
			if err != nil {
				return err
			}
			return preview(cmd, config.Text(cfg))
		},
	}))
}

func newConfigSchemaCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON schema of the configuration, for editors",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := config.Schema()
			if err == nil {
				_, err = cmd.OutOrStdout().Write(text)
			}
			return err
		},
	}
}

func newConfigRouterCmd() *cobra.Command {
	var o routerconf.Options
	var secrets bool
	var currentFile, lan string
	cmd := &cobra.Command{
		Use:   "router [FILE]",
		Short: "Generate configuration for routers or the local routing daemon",
		Long: `Reads FILE (/etc/rhid/rhid.yaml by default) and prints the other side's
configuration. Over BGP that is the router's: the sessions with the hosts, the
VIPs in and out and nothing else. With --via kernel it is that of FRR or BIRD
on the host, which redistributes its kernel routes into OSPF, and that of the router on
the link. Review the output, and merge it into the existing configuration.

For OSPF, FILE can state the link and the software at both ends (kernel.ospf,
kernel.readback). A flag that you give wins over the file, and the defaults below
apply only to what neither states. Without BGP routers, --via is kernel.

The new configuration replaces the filters of any earlier one, and VIPs that stay
are never refused. For a router that is in service, give --current too. Load a
configuration that adds something before the rollout, and one that takes something
away after it; rhid rollout --dry-run lists which is which. Last, --removals prints
the commands that delete what is left over, such as the sessions of removed nodes.

With --current, the output is for the one device that the file is from. Clusters
may share a router: over BGP each replaces and removes only what has its own ID.

The configurations for FRR and BIRD are tested on the real programs. The others
(IOS XE, NX-OS, EOS, Junos, Huawei and H3C) have never been loaded on a device.`,
		Example: "  rhid config router --for frr\n  rhid config router --via kernel --side host --node lb-1\n" +
			"  rhid config router --for frr --current running.conf --removals",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := config.LoadAlone(configArgument(args), cmp.Or(o.Node, hostName()))
			if err != nil {
				return err
			}
			preferFileToDefaults(cmd, cfg, &o)
			o.ReadAs = func(node string) (*config.Config, error) { return config.LoadAlone(configArgument(args), node) }
			if o.LAN, err = parseLAN(lan); err != nil {
				return usageError{err}
			}
			if o.Current, err = readRouterConfig(currentFile, o.Via); err != nil {
				return usageError{err}
			}
			if secrets {
				includeSecrets(&o, cfg, configArgument(args))
			}
			text, err := routerconf.Write(cfg, o)
			if err = cmp.Or(err, routerconf.CheckRanksHaveCosts(cfg, o)); err != nil {
				return usageError{err}
			}
			if assumed := routerconf.AssumedLink(cfg, o); assumed != nil {
				cmd.PrintErrf("warning: the file does not state the OSPF link, so this output assumes %s; "+
					"correct that with those flags, or state the link in kernel.ospf\n", strings.Join(assumed, " "))
			}
			if secrets {
				if err := makePrivate(cmd.OutOrStdout()); err != nil {
					return err
				}
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), text)
			return err
		},
	}
	addRouterFlags(cmd, &o)
	cmd.Flags().StringVar(&currentFile, "current", "",
		fmt.Sprintf("a file of up to %d MiB with the router's running configuration, or with the one that it loaded last", maxRouterConfigMiB))
	cmd.Flags().StringVar(&lan, "lan", "",
		"with --via kernel: the IPv4 `subnet` of the router's interface, for an FRR router that has network statements")
	cmd.Flags().BoolVar(&secrets, "secrets", false, "print the passwords of BGP and OSPF, and BFD keys for BIRD, from their files")
	return cmd
}

// includeSecrets lets the routers' configuration have the passwords and keys of a configuration file.
func includeSecrets(o *routerconf.Options, cfg *config.Config, file string) {
	read := readBeside(file)
	o.Password = func(r config.Router) (string, error) { return routerPassword(r, read) }
	o.BFDKey = func(b *config.BFD) (string, error) { return b.Key(read) }
	o.OSPFPassword = func() (string, error) { return cfg.Kernel.OSPF.Password(read) }
}

// addRouterFlags adds the flags of rhid config router that are options of the text.
func addRouterFlags(cmd *cobra.Command, o *routerconf.Options) {
	f := cmd.Flags()
	f.StringVar(&o.For, "for", routerconf.FRR, strings.Join(routerconf.Vendors(), ", "))
	f.StringVar(&o.Via, "via", config.ViaBGP, "bgp or kernel")
	f.StringVar(&o.Side, "side", routerconf.SideBoth, "host, router or both")
	f.StringVar(&o.Node, "node", "", "only what concerns this node")
	f.StringSliceVar(&o.Routers, "router", nil,
		"treat these BGP neighbours (names or addresses) as one router, and print only its configuration; "+
			"by default each neighbour name gets its own")
	f.StringVar(&o.HostInterface, "interface", "eth0", "with --via kernel: the host's link to the router")
	f.StringVar(&o.RouterInterface, "router-interface", "eth0", "the router's link to the hosts: for ICMP redirects, OSPF and link-local BGP")
	f.StringVar(&o.Area, "area", "0", "with --via kernel: the OSPF area of that link")
	f.StringVar(&o.AreaType, "area-type", "", "with --via kernel: the type of that area, normal or nssa")
	f.StringVar(&o.Network, "network", "",
		"with --via kernel: broadcast or point-to-point; broadcast by default if nodes share a subnet or OSPF has a key")
	f.BoolVar(&o.NoOSPF6Key, "no-ospf6-key", false, "with --via kernel: do not authenticate OSPFv3, because one end cannot")
	f.StringVar(&o.FRRVersion, "frr-version", "", "with --via kernel: FRR's version, as 7.5; before 8.3 the OSPFv3 commands differ")
	f.StringVar(&o.BIRDVersion, "bird-version", "", "with BFD: BIRD's version, as 2.0.7; before 2.0.8 there are no per-neighbour timers")
	f.BoolVar(&o.Removals, "removals", false, "print only the commands that delete what --current has and is no longer needed")
	f.BoolVar(&o.RouterWide, "router-wide", false, "print settings that affect other neighbours as commands, not as comments")
	f.BoolVar(&o.Weighted, "weighted", false, "add weighted multipath, which switch --percent needs")
	for name, words := range map[string][]string{"for": routerconf.Vendors(), "via": {"bgp", "kernel"}, "side": {"host", "router", "both"}} {
		must(cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)))
	}
}

// preferFileToDefaults clears the options whose flags were not given, so that what the file states applies.
func preferFileToDefaults(cmd *cobra.Command, cfg *config.Config, o *routerconf.Options) {
	given := cmd.Flags().Changed
	for flag, option := range map[string]*string{
		"for": &o.For, "interface": &o.HostInterface, "router-interface": &o.RouterInterface, "area": &o.Area,
	} {
		if !given(flag) {
			*option = ""
		}
	}
	if given("no-ospf6-key") {
		cfg.Kernel.OSPF.OSPF6Key = !o.NoOSPF6Key
	}
	usesBGP := slices.ContainsFunc(cfg.Nodes, func(n config.Node) bool { return len(cfg.RoutersOf(n.Name)) > 0 })
	usesKernel := slices.ContainsFunc(cfg.Services, func(s config.Service) bool { return s.HasVia(config.ViaKernel) })
	if !given("via") && usesKernel && !usesBGP {
		o.Via = config.ViaKernel
	}
}

// parseLAN reads the value of --lan, which may be empty.
func parseLAN(text string) (netip.Prefix, error) {
	if text == "" {
		return netip.Prefix{}, nil
	}
	lan, err := netip.ParsePrefix(text)
	if err != nil || !lan.Addr().Is4() || lan.Bits() == 0 {
		return lan, fmt.Errorf("--lan %q is not the IPv4 subnet of one link; write it as 10.1.0.0/24", text)
	}
	return lan, nil
}

// readRouterConfig reads the file of --current, if there is one.
func readRouterConfig(path, via string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := readLimited(path)
	if err != nil {
		return "", fmt.Errorf("--current: %w", err)
	}
	if text, err = textfile.Decode(text); err != nil {
		return "", fmt.Errorf("--current: %s: %w", path, err)
	}
	runsOSPF := via == config.ViaKernel && strings.Contains(string(text), "ospf") // a router's OSPF commands do not name rhid
	if !runsOSPF && !strings.Contains(strings.ToLower(string(text)), "rhid") {
		return "", fmt.Errorf("--current: %s has nothing that rhid printed; give the router's running configuration "+
			"(of BIRD, the file with rhid's protocols), or omit --current for a new router", path)
	}
	return string(text), nil
}

// maxRouterConfigMiB is the size of the largest file that --current takes.
const maxRouterConfigMiB = 16

// readLimited reads a router's configuration. A pipe or a device has no size to check, so it is read up to the limit.
func readLimited(path string) ([]byte, error) {
	const limit = maxRouterConfigMiB << 20
	tooLarge := fmt.Errorf("%s is larger than %d MiB; give only the router's configuration", path, maxRouterConfigMiB)
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > limit {
		return nil, tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	if len(data) > limit {
		return nil, tooLarge
	}
	return data, err
}

func routerPassword(r config.Router, read func(string) ([]byte, error)) (string, error) {
	if r.PasswordFile == "" {
		return "", nil // a systemd credential is available only inside the unit
	}
	return r.Password(read)
}
