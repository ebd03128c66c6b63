package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/daemon"
	"rhid/internal/operate/doctor"
)

// examination is one run of `rhid doctor`.
type examination struct {
	file, node string

	client    *controlhttp.Client
	status    *control.Status // nil without a daemon
	cfg       *config.Config  // nil if the file is invalid
	diagnosis control.Diagnosis
}

func newDoctorCmd(build Build) *cobra.Command {
	var e examination
	var bundle string
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "doctor",
		Short: "Find out whether a failover will work here",
		Long: `Examines this host and its configuration, and changes nothing. Beside a running
daemon it also examines the other nodes, and includes the alarms. Run it as root.

Each finding is one cause, with a severity, the evidence, its effects and a
command. The exit status is 1 if there is a problem; warnings do not change it.
-o wide and -o json spell out each effect, and add the notes, such as the
expected outage after a fault.`,
		Example: "  rhid doctor\n  rhid doctor --bundle support.tar.gz",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := e.run(cmd); err != nil {
				return err
			}
			if bundle != "" {
				if err := e.writeBundle(cmd, build, bundle); err != nil {
					return err
				}
			}
			return show(cmd, e.diagnosis, !e.diagnosis.OK, func(p page) {
				printDiagnosis(p, &e.diagnosis)
				if !e.diagnosis.OK && e.status != nil && len(e.status.Services) > 0 {
					p.say("For the clients, %s; rhid status shows who serves them", summariseServices(e.status.Services))
				}
			})
		},
	}))
	cmd.Flags().StringVarP(&e.file, "config", "c", "", "configuration file (default the daemon's, or "+defaultConfig+")")
	cmd.Flags().StringVar(&e.node, "node", "", "name of this node in the configuration; the host name by default")
	cmd.Flags().StringVar(&bundle, "bundle", "", "also write a support archive without secrets to this new `file` (.tar.gz)")
	return cmd
}

func (e *examination) run(cmd *cobra.Command) error {
	daemonErr := e.findDaemon(cmd)
	if errors.Is(daemonErr, fs.ErrPermission) {
		return fmt.Errorf("%w; run rhid doctor as root", daemonErr)
	}
	if e.status != nil {
		e.file = cmp.Or(e.file, e.status.Config.File)
		e.node = e.status.Node
	}
	e.file = cmp.Or(e.file, defaultConfig)
	m, fileErr := e.load()
	if e.status == nil && errors.Is(fileErr, config.ErrUnreadable) && errors.Is(fileErr, fs.ErrNotExist) && e.file == defaultConfig {
		return fmt.Errorf("%w; before the first rollout, copy the cluster's file to this host and run: rhid doctor --config rhid.yaml", fileErr)
	}
	if e.status == nil && (errors.Is(fileErr, config.ErrUnreadable) || errors.As(fileErr, new(usageError))) {
		return fileErr
	}
	d := &e.diagnosis
	d.Node = cmp.Or(e.node, hostName())
	if e.status != nil {
		e.askDaemon(cmd, m)
	} else if m != nil {
		d.Nodes = []string{e.node}
		host := &doctor.Host{Model: m}
		if e.file != defaultConfig {
			host.File = e.file
		}
		d.Findings = doctor.WithoutDaemon(e.node, slices.Concat(host.Examine(), doctor.Configuration(e.cfg, e.node, e.file)))
	}
	notRunning := errors.Is(daemonErr, fs.ErrNotExist) || errors.Is(daemonErr, syscall.ECONNREFUSED)
	if daemonErr != nil && !notRunning {
		e.add(control.SeverityProblem, "daemon", "systemctl status rhid # restart the daemon if it hangs", daemonErr.Error())
	}
	if fileErr != nil {
		e.add(control.SeverityProblem, "config", "rhid config check "+doctor.Quote(e.file), "rhid cannot start from it: "+fileErr.Error())
	}
	doctor.Conclude(d)
	return nil
}

// findDaemon connects to the daemon, by default on the socket that the file names. It returns the error if none answers.
func (e *examination) findDaemon(cmd *cobra.Command) error {
	e.client = client(cmd)
	if !cmd.Flags().Changed("socket") {
		if cfg, err := config.LoadAlone(cmp.Or(e.file, defaultConfig), cmp.Or(e.node, hostName())); err == nil {
			e.client = controlhttp.NewClient(cfg.Control.Socket)
		}
	}
	status, err := e.client.Status(cmd.Context())
	if err == nil {
		e.status = &status
	}
	return err
}

// load reads the configuration. If the file is valid and only the host lacks something, it returns both a model and an error.
func (e *examination) load() (m *model.Model, err error) {
	if e.cfg, err = config.LoadAlone(e.file, cmp.Or(e.node, hostName())); err != nil {
		return nil, err
	}
	e.node, err = ownNode(e.cfg, e.node)
	if err != nil {
		return nil, err
	}
	if m, err = model.New(e.cfg, e.node, model.Extra{Lacking: true, LAN: model.FindLAN(e.cfg, e.node)}); err != nil {
		return nil, err
	}
	complete, err := config.Load(e.file, e.node)
	if err != nil {
		return m, err
	}
	return m, daemon.Preflight(complete, e.node, true)
}

// askDaemon requests the diagnosis, and examines the host itself if the daemon is too old to do so. m may be nil.
func (e *examination) askDaemon(cmd *cobra.Command, m *model.Model) {
	d := &e.diagnosis
	if answer, err := e.client.Diagnose(cmd.Context()); err == nil {
		*d = answer
	} else {
		d.Running = true
		if m != nil {
			d.Nodes = []string{e.node}
			found := slices.Concat((&doctor.Host{Model: m, Running: true}).Examine(), doctor.Configuration(e.cfg, e.node, e.file))
			d.Findings = doctor.Cluster(e.status, e.cfg, found)
		}
		e.add(control.SeverityWarning, "unchecked", "rhid status # the daemon may be busy",
			"the other nodes were not examined: "+err.Error())
	}
	if m != nil && m.Digest != e.status.Config.Digest {
		e.add(control.SeverityWarning, "not-reloaded", "rhid config diff "+doctor.Quote(e.file),
			e.file+" differs from the running configuration, which is the one that was examined")
	}
}

func (e *examination) add(severity control.FindingSeverity, code, correction, evidence string) {
	d := &e.diagnosis
	d.Findings = append(d.Findings, control.Finding{Severity: severity, Code: code, Node: d.Node, Evidence: evidence, Correction: correction})
}

// hostFindings examines this host for `rhid config check`. It returns nil unless the host has the node's address.
func hostFindings(cfg *config.Config, node string) (findings []control.Finding) {
	m, err := model.New(cfg, node, model.Extra{Lacking: true, LAN: model.FindLAN(cfg, node)})
	if err != nil || m.Self.Address.IsLoopback() {
		return nil
	}
	addresses, _ := net.InterfaceAddrs() //nolint:errcheck // without addresses, the host does not count as a node
	if !slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), m.Self.Address.String()+"/") }) {
		return nil
	}
	host := &doctor.Host{Model: m}
	for _, f := range slices.Concat(host.Sysctls(), host.Routine()) {
		findings = append(findings, f.Finding)
	}
	return findings
}
