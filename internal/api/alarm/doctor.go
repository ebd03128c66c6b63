package alarm

import (
	"strconv"
	"strings"
)

// Grade says how `rhid doctor` counts an alarm. The first two are the severities of its findings.
type Grade string

// The grades.
const (
	GradeProblem  Grade = "problem"   // clients are not served, or would not be after a move
	GradeWarning  Grade = "warning"   // the alarm does not affect a failover
	GradeOwnCheck Grade = "own-check" // doctor leaves the alarm out, because a check of its own reports the fault in more detail
)

// Command is a shell command that corrects or examines a fault. A part after # is advice. It may contain the
// placeholders that Expand fills in.
type Command string

// The commands that several rows have.
const (
	explainService Command = "rhid explain {service}"
	compareRouter  Command = "rhid config router # compare with the router's configuration"
	readRunbook    Command = "grep -A3 -F '`{code}`' /usr/share/doc/rhid/docs/reference/alarms.md"

	reachNode Command = "ping -c 3 {address} && ssh {address} systemctl status rhid # if ping fails, check the host and its link"

	acceptForwarded  Command = `nft 'insert rule inet filter output oifname { "{tunnel-device}", "lo" } accept' # in your own output chain`
	relaxReversePath Command = "sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /etc/firewalld/firewalld.conf && firewall-cmd --reload"
)

// UnbindListener is the correction for a listener that takes no packet from the tunnel.
const UnbindListener Command = "ss -ltnp | grep % # remove the interface from these listeners, such as from HAProxy's bind lines"

func acceptFromNodes(protocol, port Command) Command {
	return "nft insert rule inet filter input " + protocol + " dport " + port + " accept # or on the firewall between the nodes"
}

// Arguments are the values of a command's placeholders.
type Arguments struct {
	Service      string // quoted for the shell
	Address      string // of the node that the alarm is about
	TunnelDevice string
	// AdmitPorts is the command that admits the service probes at the alarm's ports, if it has any.
	AdmitPorts string

	GossipPort, ProbePort, TunnelPort int
}

// Expand returns the row's command with its placeholders filled in.
func (r Row) Expand(args Arguments) string {
	admitPortsFirst := ""
	if args.AdmitPorts != "" {
		admitPortsFirst = args.AdmitPorts + " && "
	}
	return strings.NewReplacer(
		"{code}", r.Code,
		"{service}", args.Service,
		"{address}", args.Address,
		"{admit-ports} && ", admitPortsFirst,
		"{admit-ports}", args.AdmitPorts,
		"{tunnel-device}", args.TunnelDevice,
		"{gossip-port}", strconv.Itoa(args.GossipPort),
		"{probe-port}", strconv.Itoa(args.ProbePort),
		"{tunnel-port}", strconv.Itoa(args.TunnelPort),
	).Replace(string(r.Command))
}
