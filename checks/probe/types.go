package probe

import "rhid/checks"

// Types returns the check types that probe over the network, in the order of the manual.
func Types() []checks.Type {
	return []checks.Type{
		{Name: "tcp", Target: checks.TargetPort, New: func() checks.Options { return new(tcpOptions) },
			Doc: "connects to a TCP port, and optionally sends data and checks the response"},
		{Name: "http", Target: checks.TargetPort, New: func() checks.Options { return new(httpOptions) },
			Doc: "makes one HTTP/1.1 request on a fresh connection and checks status and body"},
		{Name: "https", Target: checks.TargetPort, New: func() checks.Options { return new(httpsOptions) },
			Doc: "is http over TLS, and checks the certificate as well"},
		{Name: "icmp", MissesHang: true, Target: checks.TargetHost, New: func() checks.Options { return new(icmpOptions) },
			Doc: "sends ICMP echo requests and checks loss and round trip time"},
		{Name: "grpc", Target: checks.TargetPort, New: func() checks.Options { return new(grpcOptions) },
			Doc: "asks a gRPC server for its health (grpc.health.v1), with or without TLS"},
		{Name: "iso8583", Target: checks.TargetPort, New: func() checks.Options { return new(iso8583Options) },
			Doc: "sends a network management request (0800) of ISO 8583 and checks the response (0810)"},
		{Name: "ldap", Target: checks.TargetPort, New: func() checks.Options { return new(ldapOptions) },
			Doc: "binds to an LDAP server, or reads an entry of it or its root DSE; plain, StartTLS or ldaps"},
		{Name: "postgres", Target: checks.TargetPort, New: func() checks.Options { return new(postgresOptions) },
			Doc: "logs in to PostgreSQL, and optionally runs a query"},
		{Name: "mysql", Target: checks.TargetPort, New: func() checks.Options { return new(mysqlOptions) },
			Doc: "logs in to MySQL or MariaDB, and optionally runs a query"},
		{Name: "udp", Target: checks.TargetPort, New: func() checks.Options { return new(udpOptions) },
			Doc: "sends a datagram and checks the reply"},
		{Name: "report", Passive: true, PerService: true, New: func() checks.Options { return new(reportOptions) },
			Doc: "counts the results that applications report for the service (rhid report, or over HTTP)"},
		{Name: "held", Target: checks.TargetPort, Holds: true, New: func() checks.Options { return new(heldOptions) },
			Doc: "keeps one TCP or TLS connection open and fails as soon as it breaks, even between probes"},
		{Name: "tls", Target: checks.TargetPort, New: func() checks.Options { return new(tlsOptions) },
			Doc: "makes a TLS handshake and checks the certificate: chain, name, and days until expiry"},
		{Name: "dns", Target: checks.TargetPort, New: func() checks.Options { return new(dnsOptions) },
			Doc: "queries a name server over UDP or TCP, and checks the returned records"},
		{Name: "bfd", MissesHang: true, New: func() checks.Options { return new(BFDOptions) },
			Doc: "checks that the BFD session with a router is up"},
		{Name: "radius", Target: checks.TargetPort, New: func() checks.Options { return new(radiusOptions) },
			Doc: "asks a RADIUS server to authenticate a user, or for its status, and verifies the reply authenticator"},
		{Name: "smtp", Target: checks.TargetPort, New: func() checks.Options { return new(smtpOptions) },
			Doc: "checks an SMTP server's greeting and EHLO reply, with or without TLS"},
		{Name: "ftp", Target: checks.TargetPort, New: func() checks.Options { return new(ftpOptions) },
			Doc: "logs in to an FTP server, with or without TLS, and changes to a directory or fetches a file"},
		{Name: "utilisation", MissesHang: true, Target: checks.TargetPort, New: func() checks.Options { return new(utilisationOptions) },
			Doc: "compares an interface's traffic with its capacity: a router's by SNMP, or without a target this host's"},
	}
}

// reportOptions are the settings of a report check. It has no probes: applications report results, which
// arrive through Runner.Feed.
type reportOptions struct{}

func (*reportOptions) Problems() checks.Problems { return nil }

func (*reportOptions) Prober(checks.Target) (checks.Prober, error) { return nil, nil }
