package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rhid/internal/sys/duration"
)

// durationFlag makes a standard duration flag accept the same units as the configuration file.
type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// acceptDays makes every duration flag of cmd and its subcommands accept 1d.
func acceptDays(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = durationFlag{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // the only zero that pflag hides in the help of a custom type
		}
	})
	for _, sub := range cmd.Commands() {
		acceptDays(sub)
	}
}
