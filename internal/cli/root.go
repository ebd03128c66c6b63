package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rhid/internal/api/controlhttp"
	"rhid/internal/config/strict"
)

const (
	defaultConfig = "/etc/rhid/rhid.yaml"
	defaultSocket = "/run/rhid/rhid.sock"
)

func newRootCmd(build Build) *cobra.Command {
	root := &cobra.Command{
		Use:           "rhid",
		Short:         "Route health injection: announce a VIP while its service is healthy",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       readBuildInfo(build).String(),
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "show the version")
	root.SetFlagErrorFunc(suggestFlag)
	root.SetUsageFunc(printUsage)
	addGroup(root, "Find out what is happening:",
		newStatusCmd(), newExplainCmd(), newDoctorCmd(build), newChecksCmd(), newEventsCmd(), newAuditCmd())
	addGroup(root, "Move services:",
		newDrainCmd(), newUndrainCmd(), newSwitchCmd(), newFailbackCmd(), newFreezeCmd(), newUnfreezeCmd(), newForgetPathsCmd())
	addGroup(root, "Set up and change the configuration:",
		newInitCmd(), newImportCmd(), newConfigCmd(), newRolloutCmd(), newPushFilesCmd(), newReloadCmd(), newConfirmCmd(), newKeysCmd())
	addGroup(root, "Test a failover:", newPlanCmd(), newDrillCmd(), newProbeCmd(), newDemoCmd())
	addGroup(root, "Run on a host:", newRunCmd(build.Version), newDNSCmd(), newPrepareHostCmd(), newReportCmd(), newCleanupCmd())
	root.AddCommand(newVersionCmd(build), newRolloutAgentCmd(), newGuardCmd(), newExecChecksCmd(), newManCmd(build.Version))
	root.AddCommand(newDemoStageCmd(), newDemoServerCmd())
	return root
}

// addGroup adds commands that the help lists together, under the title of their task.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

func suggestFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
	return fmt.Errorf("%w%s", err, strict.DidYouMean("--"+unknown.GetSpecifiedName(), known))
}

// withSocketFlag adds --socket to a command that calls the daemon.
func withSocketFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().String("socket", defaultSocket, "control socket of the daemon")
	return cmd
}

func client(cmd *cobra.Command) *controlhttp.Client {
	return controlhttp.NewClient(cmd.Flag("socket").Value.String())
}

// withOutputFlag adds --output; see newPage. ownFormats are those that the command implements itself.
func withOutputFlag(cmd *cobra.Command, ownFormats ...string) *cobra.Command {
	formats := append(outputs(), ownFormats...)
	last := len(formats) - 1
	choice := strings.Join(formats[:last], ", ") + " or " + formats[last]
	output := cmd.Flags().StringP("output", "o", "table", choice)
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if !slices.Contains(formats, *output) {
			return usagef("-o %s: must be %s", *output, choice)
		}
		return nil
	}
	must(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// outputs returns the output formats: text wrapped at 80 columns, unwrapped text with all details, and JSON.
func outputs() []string { return []string{"table", "wide", "json"} }

// must panics on an error that only a programming mistake can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
