package cli

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rhid/internal/operate/doctor"
	"rhid/internal/operate/setup/routerconf"
	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/prose"
)

const initHelp = `Writes rhid.yaml, a gossip key, a BGP password and the configuration of each
router. Run by hand, it asks for what the flags leave out. It never overwrites
a file.

With --ospf frr or --ospf bird, the VIPs go into OSPF through that daemon on each
host. rhid then needs the interfaces instead of routers and AS numbers. It writes
an OSPF key, a configuration for each host and for each site's routers, and a
script that prepares a host. rhid.yaml has the OSPF settings, so later commands
need no flags for them. For an area in each site, write --area bj=10,sh=20.

With --haproxy and the backend servers, rhid also writes haproxy.cfg, and the
health check asks HAProxy on its socket. A server without a port gets each
connection at the port that the client has used. Without --haproxy, the check
connects to the service's first port, and so may reach a server each second.

If each site has its own servers, write the site's name and a colon before them:
--haproxy atm=bj:10.9.1.1,10.9.1.2,sh:10.9.2.1. Each site then gets a file
haproxy-SITE.cfg, in which the other sites' servers are backups.

A port is TCP, unless it is written as 514/udp. Port 53 is both, unless it is
written as 53/tcp or 53/udp.

For several sites, write a site's name before its nodes, routers and AS numbers.
For several services, write a service's name before its VIPs, ports, servers
and main node. Within one flag, a site's or service's name also applies to the
values after it, until you write another name: --port atm=8001,8011,pos=8002
gives atm two ports. A router, AS number, port or server with no name before it
is the default: --port 8080,pos=8002 gives port 8080 to every service except pos.
Several sites or services can share only one default value. For more, write
the names: --port 8001,8002 for two services is refused as ambiguous.

A service's takeover order is its main node, the spares of that site, the site's
other nodes, and then the other sites. A spare is a node that is not the main node
of any service.

The routers accept the /24 or /64 around each VIP, so that a later service there
needs no change at a router; --allow chooses other ranges. If a node or a router
is in that block, they accept only the VIP.`

func newInitCmd() *cobra.Command {
	var dir string
	var setup starter.Setup
	questions := setup.LayoutQuestions()
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a first configuration, its keys and the routers' configurations",
		Long:  initHelp,
		Example: "  rhid init --node lb-1=10.1.0.11 --node lb-2=10.1.0.12 --router 10.1.0.1 \\\n" +
			"    --router-asn 65000 --asn 65010 --vip 10.255.0.10 --port 8080\n" +
			"  rhid init --node bj:lb-1=10.1.0.11,lb-2=10.1.0.12 --node sh:lb-3=10.2.0.11 \\\n" +
			"    --router bj=10.1.0.1,sh=10.2.0.1 --router-asn bj=65000,sh=65100 --asn 65010 \\\n" +
			"    --vip atm=10.255.0.10,pos=10.255.0.20 --port atm=8001,pos=8002 \\\n" +
			"    --main atm=lb-1,pos=lb-2 --keep-connections \\\n" +
			"    --haproxy atm=bj:10.9.1.1,10.9.1.2,sh:10.9.2.1,pos=10.9.3.1:9000\n" +
			"  rhid init --ospf frr --node lb-1=10.1.0.11,lb-2=10.1.0.12 --interface ens3 \\\n" +
			"    --for huawei --router-interface Vlanif10 --vip 10.255.0.10 --port 8080",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("%q belongs to no flag; repeat the flag, or join its values with commas", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			setup.Vendor = strings.ToLower(setup.Vendor)
			if err := ask(cmd, questions); err != nil {
				return err
			}
			services := setup.Services()
			if cmd.Flags().Changed("service") && (len(services) > 1 || services[0].Name != setup.Service) {
				return usageError{errors.New("--service: leave it out, because --vip names the services")}
			}
			if err := writeFiles(newPage(cmd), dir, setup.Files); err != nil {
				return err
			}
			printTakeoverOrders(newPage(cmd), services)
			printHealthChecks(newPage(cmd), services)
			printNextSteps(newPage(cmd), dir, &setup)
			return nil
		},
	}
	addSetupFlags(cmd, &setup, questions)
	cmd.Flags().StringVar(&setup.Service, "service", "web", "name of the only service; --vip can name several")
	allowOneValue(cmd, "service", "name several services in --vip instead, as in --vip atm=10.255.0.10,pos=10.255.0.20")
	cmd.Flags().StringVar(&dir, "dir", ".", "`directory` for the files")
	return cmd
}

// addSetupFlags adds the flags that init and import share.
func addSetupFlags(cmd *cobra.Command, setup *starter.Setup, questions []*starter.Question) {
	for _, q := range questions {
		if q.IsSwitch {
			cmd.Flags().VarPF(switchAnswer{q}, q.Flag, "", q.Help).NoOptDefVal = "true"
		} else {
			cmd.Flags().Var(listAnswer{q}, q.Flag, q.Help)
		}
	}
	addVendorFlag(cmd, &setup.Vendor)
	allowOneValue(cmd, "for", "for routers of another kind, run rhid config router --for KIND afterwards")
}

// listAnswer is a flag that answers a question with a list, and may be repeated.
type listAnswer struct{ question *starter.Question }

func (listAnswer) Type() string { return "stringSlice" }

func (a listAnswer) String() string { return strings.Join(a.question.Words, ",") }

func (a listAnswer) Set(text string) error {
	a.question.Given = append(a.question.Given, text)
	a.question.Words = append(a.question.Words, starter.Words(text)...)
	return nil
}

// singleValue is a flag that refuses a second value, which would silently replace the first.
type singleValue struct {
	pflag.Value

	advice string
	given  bool
}

func (v *singleValue) Set(text string) error {
	if (v.given && text != v.String()) || len(starter.Words(text)) > 1 {
		return errors.New("it takes one value; " + v.advice)
	}
	v.given = true
	return v.Value.Set(text)
}

func allowOneValue(cmd *cobra.Command, name, advice string) {
	flag := cmd.Flags().Lookup(name)
	flag.Value = &singleValue{Value: flag.Value, advice: advice}
}

// switchAnswer is a boolean flag that answers a question.
type switchAnswer struct{ question *starter.Question }

func (switchAnswer) Type() string { return "bool" }

func (switchAnswer) IsBoolFlag() bool { return true }

func (a switchAnswer) String() string { return cmp.Or(strings.Join(a.question.Words, ","), "false") }

func (a switchAnswer) Set(text string) error {
	a.question.Words = []string{text}
	return nil
}

func addVendorFlag(cmd *cobra.Command, vendor *string) {
	cmd.Flags().StringVar(vendor, "for", routerconf.FRR, "the routers: "+strings.Join(routerconf.Vendors(), ", "))
	must(cmd.RegisterFlagCompletionFunc("for", cobra.FixedCompletions(routerconf.Vendors(), cobra.ShellCompDirectiveNoFileComp)))
}

// ask fills in the answers that the flags leave out. At a terminal it repeats each question until the answer is valid;
// otherwise it returns an error for every wrong or missing answer. A question with a default answer is asked only
// after another question, so that a complete command line never waits for input.
func ask(cmd *cobra.Command, questions []*starter.Question) error {
	out, isScreen := cmd.OutOrStdout().(*screen)
	interactive := isScreen && isTerminal(cmd.InOrStdin())
	lines := bufio.NewScanner(cmd.InOrStdin())
	var errs []error
	asked := false
	for _, q := range questions {
		obvious := q.Obvious != nil && q.Obvious()
		worthAsking := q.Propose == nil || (asked && errs == nil && !obvious)
		if interactive && len(q.Words) == 0 && q.Applies() && worthAsking {
			asked = true
			if err := askUntilValid(out, lines, q); err != nil {
				return err
			}
		} else if err := q.Parse(); err != nil {
			errs = append(errs, fmt.Errorf("--%s: %w", q.Flag, err))
		}
	}
	if errs != nil {
		return usageError{errors.Join(errs...)}
	}
	return nil
}

func askUntilValid(out *screen, lines *bufio.Scanner, q *starter.Question) error {
	for {
		if q.Propose != nil {
			fmt.Fprintf(out, "%s [%s]: ", q.Prompt, q.Propose())
		} else {
			fmt.Fprintf(out, "%s, as in %s: ", q.Prompt, q.Example)
		}
		if out.flush() != nil || !lines.Scan() {
			return errors.New("cancelled: nothing was written")
		}
		q.Words = starter.Words(lines.Text())
		err := q.Parse()
		if err == nil {
			return nil
		}
		fmt.Fprintln(out, err)
	}
}

func printTakeoverOrders(p page, services []starter.Service) {
	fmt.Fprintln(p, "\nTakeover order, the main node first:")
	for _, service := range services {
		fmt.Fprintf(p, "  %s: %s\n", service.Name, strings.Join(service.Order, ", "))
	}
}

// printHealthChecks prints the note on each kind of check, under the names of the services that have it.
func printHealthChecks(p page, services []starter.Service) {
	names := map[starter.CheckKind][]string{}
	for _, service := range services {
		names[service.CheckKind()] = append(names[service.CheckKind()], service.Name)
	}
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(p, "\nHealth check of %s:\n  %s\n", strings.Join(names[kind], ", "), strings.Join(kind.Note(), "\n  "))
	}
}

func printOSPF6Warning(p page, setup *starter.Setup) {
	if setup.LeavesOSPF6Unsigned() {
		fmt.Fprintln(p, "\nWarning: only OSPFv2 has the key, because hosts and routers may not agree on one for OSPFv3.")
		fmt.Fprintln(p, "See /usr/share/doc/rhid/docs/how-to/ospf.md#authentication, and --frr-version.")
	}
}

func printNextSteps(p page, dir string, setup *starter.Setup) {
	ranges := strings.Join(prose.Strings(setup.Allowed()), ", ")
	printOSPF6Warning(p, setup)
	fmt.Fprintln(p, "\nNext:\n1. Review each router's file, and load it there.")
	if setup.UsesOSPF() {
		if setup.Vendor == routerconf.FRR {
			fmt.Fprintf(p, "   FRR needs %s=yes in /etc/frr/daemons.\n", strings.Join(setup.FRRDaemons(), "=yes, "))
			fmt.Fprintln(p, "   If a router has OSPF network statements, follow the note in its file.")
		}
		fmt.Fprintf(p, "2. On each node, install the package and %s, and run there:\n   rhid prepare-host host-NODE.conf\n",
			strings.ToUpper(setup.OSPF.Daemon))
		fmt.Fprintf(p, "   The host exports VIPs in %s; --allow chooses other ranges.\n", ranges)
	} else {
		fmt.Fprintf(p, "   It accepts VIPs in %s; --allow chooses other ranges.\n", ranges)
		if setup.Vendor == routerconf.FRR {
			fmt.Fprintln(p, "   FRR needs bgpd=yes and bfdd=yes in /etc/frr/daemons.")
		}
		fmt.Fprintln(p, "2. Install the package on each node.")
	}
	if setup.UsesHAProxy() {
		fmt.Fprintln(p, "   Merge any HAProxy configuration that you have into the new files. To install")
		fmt.Fprintf(p, "   them, add your nftables.conf, and run beside them: rhid-push-files %s\n", starter.ConfigName)
	}
	if setup.KeepConnections {
		fmt.Fprintln(p, "   To keep connections also between sites, the network must carry them there;")
		fmt.Fprintln(p, "   see /usr/share/doc/rhid/docs/how-to/connections.md.")
	} else if setup.HasServersBySite() {
		fmt.Fprintln(p, "   Without --keep-connections, a service that follows its servers to another site")
		fmt.Fprintln(p, "   resets the connections that the backup servers have taken meanwhile.")
	}
	fmt.Fprintf(p, "   Then, here: rhid rollout %s\n", doctor.Quote(filepath.Join(dir, starter.ConfigName)))
	fmt.Fprintln(p, "3. On any node: rhid doctor\n4. Consider monitoring; the file says how.")
}

// writeFiles writes all generated files or none, and lists them.
func writeFiles(p page, dir string, generate func() ([]starter.File, error)) error {
	files, err := generate()
	if err == nil {
		err = starter.Write(dir, files)
	}
	if err != nil {
		return &exitError{exitUsage, fmt.Errorf("%w\nnothing was written", err)}
	}
	for _, f := range files {
		p.say("wrote %s: %s", filepath.Join(dir, f.Name), f.Purpose)
	}
	return nil
}
