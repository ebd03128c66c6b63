package cli

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
)

// completeArgument completes a command's only argument with names from the daemon's status.
func completeArgument(names func(*control.Status) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return completeFlag(names)(cmd, args, typed)
	}
}

// completeFlag completes a flag's value with names from the daemon's status.
func completeFlag(names func(*control.Status) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		s, err := client(cmd).Status(cmd.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return names(&s), cobra.ShellCompDirectiveNoFileComp
	}
}

func serviceNames(s *control.Status) []string {
	names := slices.Collect(maps.Keys(s.Parts))
	for i := range s.Services {
		names = append(names, s.Services[i].Name)
	}
	return names
}

func nodeNames(s *control.Status) []string {
	if s.Cluster == nil {
		return []string{s.Node}
	}
	var names []string
	for i := range s.Cluster.Nodes {
		names = append(names, s.Cluster.Nodes[i].Name)
	}
	return names
}

func subjects(s *control.Status) []string {
	var all []string
	for _, n := range clusterOf(s).Nodes {
		all = append(all, "node:"+n.Name)
		if n.Site != "" && !slices.Contains(all, "site:"+n.Site) {
			all = append(all, "site:"+n.Site)
		}
	}
	for _, name := range serviceNames(s) {
		all = append(all, "service:"+name)
	}
	for _, g := range s.Groups {
		all = append(all, "group:"+g.Name)
	}
	return all
}

func drained(s *control.Status) []string {
	var all []string
	for _, i := range clusterOf(s).Intents {
		if i.Kind == "drain" {
			all = append(all, i.Subject)
		}
	}
	return all
}
