package host

import "rhid/checks"

// Types returns the check types that inspect this host, in the order of the manual.
func Types() []checks.Type {
	return []checks.Type{
		{Name: "exec", Target: checks.TargetMaybe, New: func() checks.Options { return new(execOptions) },
			Doc: "runs a command and interprets its exit status by the Nagios plugin convention"},
		{Name: "file", MissesHang: true, New: func() checks.Options { return new(fileOptions) },
			Doc: "checks a file of this host: existence, age and content"},
		{Name: "process", MissesHang: true, New: func() checks.Options { return new(processOptions) },
			Doc: "checks that a process is running on this host, by name or PID file"},
		{Name: "unit", MissesHang: true, New: func() checks.Options { return new(unitOptions) },
			Doc: "checks the state of a systemd unit on this host"},
		{Name: "interface", MissesHang: true, New: func() checks.Options { return new(interfaceOptions) },
			Doc: "checks that an interface on this host is up, has carrier and has its addresses"},
		{Name: "route", MissesHang: true, New: func() checks.Options { return new(routeOptions) },
			Doc: "checks that the kernel has a route for a prefix, and its next hop"},
		{Name: "load", MissesHang: true, New: func() checks.Options { return new(loadOptions) },
			Doc: "checks this host's processors, memory, open files and connection tracking"},
		{Name: "tcp-diag", Target: checks.TargetPort, Passive: true, New: func() checks.Options { return new(tcpDiagOptions) },
			Doc: "passively monitors this host's TCP connections to a server, using kernel socket statistics"},
		{Name: "capture", Target: checks.TargetPort, Passive: true, New: func() checks.Options { return new(captureOptions) },
			Doc: "passively monitors TCP connections and plain HTTP to a server, using sampled packet capture"},
	}
}
