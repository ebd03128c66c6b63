package cli

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"rhid/internal/config"
	"rhid/internal/operate/rollout"
	"rhid/internal/operate/setup/starter"
	"rhid/internal/sys/shellwords"
	"rhid/internal/sys/textfile"
)

// remoteFlags say how to reach the nodes, and which one to ask for a configuration.
type remoteFlags struct {
	command, passwordFile, from string
	sudo                        bool
	revision                    int
}

func (r *remoteFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&r.command, "ssh", "ssh", "the ssh `command` and its options, quoted as for a shell")
	f.BoolVar(&r.sudo, "sudo", false, "run rhid on the nodes with sudo; run by hand, it asks for a password if sudo does")
	f.StringVar(&r.passwordFile, "sudo-password-file", "", "`file` with sudo's password, or - for standard input; it implies --sudo")
	f.StringVar(&r.from, "from", "", "ask this `host` for the configuration; by default this one")
}

func (r *remoteFlags) ssh(cmd *cobra.Command) (s rollout.SSH, err error) {
	s.Command, _ = shellwords.Split(r.command)
	if len(s.Command) == 0 {
		return s, usagef("--ssh is empty, or has a quote that is not closed; give a command such as 'ssh -l admin'")
	}
	s.Sudo = r.sudo || r.passwordFile != ""
	var password []byte
	switch {
	case r.passwordFile != "" && (r.passwordFile != "-" || !isTerminal(cmd.InOrStdin())): // at a terminal, "-" would echo the password
		if password, err = r.readPassword(cmd.InOrStdin()); err != nil {
			return s, usagef("--sudo-password-file: %v", err)
		}
		s.Password = func(_ string, wrong bool) ([]byte, error) {
			if wrong {
				return nil, errors.New("sudo does not accept the password of --sudo-password-file " + r.passwordFile)
			}
			return password, nil
		}
	case isTerminal(cmd.InOrStdin()):
		s.Password = func(host string, wrong bool) (_ []byte, err error) {
			if password == nil || wrong { // ask only once, because the password is usually the same on all nodes
				fmt.Fprintf(os.Stderr, "sudo password on %s: ", host)
				password, err = term.ReadPassword(int(os.Stdin.Fd()))
				fmt.Fprintln(os.Stderr)
			}
			return password, err
		}
	}
	return s, nil
}

// checkRevision is for the commands whose --revision names a configuration.
func (r *remoteFlags) checkRevision(cmd *cobra.Command) error {
	if cmd.Flags().Changed("revision") && r.revision < 1 {
		return usagef("--revision %d: give a number from rhid config history", r.revision)
	}
	return nil
}

// readPassword returns the first line of --sudo-password-file. It does not wait for the end of standard input.
func (r *remoteFlags) readPassword(stdin io.Reader) ([]byte, error) {
	if r.passwordFile != "-" {
		content, err := textfile.ReadSecret(r.passwordFile, config.ReadFile)
		if err != nil {
			return nil, err
		}
		stdin = bytes.NewReader(content)
	}
	lines := bufio.NewScanner(stdin)
	lines.Scan()
	return lines.Bytes(), lines.Err()
}

// fetch writes a node's configuration into dir, and returns the main file.
func (r *remoteFlags) fetch(cmd *cobra.Command, ssh rollout.SSH, dir string) (string, error) {
	fetched, err := ssh.Fetch(r.from, r.revision)
	if err != nil {
		return "", r.explain(err)
	}
	var files []starter.File
	for _, source := range slices.Concat(fetched.Sources, fetched.Data) {
		files = append(files, starter.File{Name: source.Path, Content: string(source.Content), Secret: true})
	}
	if err := starter.Write(dir, files); err != nil {
		return "", &exitError{exitUsage, err}
	}
	main := filepath.Join(dir, files[0].Name)
	if err := fetched.RecordBase(main); err != nil {
		return "", err
	}
	cfg, read, err := config.LoadSources(main, "")
	if err != nil {
		return main, err
	}
	for _, path := range fetched.Lacks(cfg) {
		cmd.PrintErrf("warning: the node has no copy of %s for this configuration; a rollout keeps the present file\n", path)
	}
	same := func(a, b config.Source) bool { return bytes.Equal(a.Content, b.Content) }
	if !slices.EqualFunc(read, fetched.Sources, same) {
		err = fmt.Errorf("%s includes other files here than on the node; make its include patterns relative, and use an empty directory", main)
	}
	return main, err
}

// explain adds to an error which host was asked, or how to ask another.
func (r *remoteFlags) explain(err error) error {
	if r.from == "" {
		return fmt.Errorf("%w; on a machine that is not a node, add --from HOST", err)
	}
	return fmt.Errorf("%s: %w", r.from, err)
}
