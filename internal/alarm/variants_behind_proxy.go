package alarm

// The causes of clients that fail behind a proxy. They have the values of cluster.ProxyFailureCause.
const (
	CauseServersFailClients Cause = "servers-fail-clients" // servers pass the proxy's checks, and refuse or ignore its clients
	CausePortWithoutServers Cause = "port-without-servers" // the proxy has no server for one port
	CauseSourcePorts        Cause = "source-ports"         // the proxy's host has no free source port
)

func behindProxyVariants() []Variant {
	return []Variant{{
		Cause: CauseServersFailClients, Grade: GradeProblem, Command: explainService,
		EnglishTitle: "The servers fail the clients", ChineseTitle: "服务器无法接受客户端连接",
		English: "HAProxy accepts the clients, and cannot connect them to servers that pass its checks. Call the servers' team with the " +
			"servers and the port that the alarm names. After the repair, run `rhid failback`, and make HAProxy check that port.",
		Chinese: "HAProxy 接受了客户端，却无法把它们连接到通过了检查的服务器。请把告警指出的服务器和端口告知服务器团队。" +
			"修复后执行 `rhid failback`，并让 HAProxy 检查该端口。",
	}, {
		Cause: CausePortWithoutServers, Grade: GradeProblem, Command: "rhid status servers -o wide",
		EnglishTitle: "A port has no server", ChineseTitle: "某个端口没有可用的服务器",
		English: "One port of the service is down at every server, and its other ports work. Call the servers' team with the servers and " +
			"the port that the alarm names.",
		Chinese: "服务的某个端口在所有服务器上都不可用，其他端口正常。请把告警指出的服务器和端口告知服务器团队。",
	}, {
		Cause: CauseSourcePorts, Grade: GradeProblem,
		Command:      "sysctl net.ipv4.tcp_tw_reuse net.ipv4.ip_local_port_range # on that node",
		EnglishTitle: "The proxy has run out of source ports", ChineseTitle: "代理的源端口已耗尽",
		English: "HAProxy has no free source port for a connection to a server. The service stays, because the load would follow it. " +
			"On every node, set `net.ipv4.tcp_tw_reuse` to 1, or widen `net.ipv4.ip_local_port_range`.",
		Chinese: "HAProxy 没有空闲的源端口来连接服务器。服务不切换，因为负载会随之转移。" +
			"请在每个节点上把 `net.ipv4.tcp_tw_reuse` 设为 1，或扩大 `net.ipv4.ip_local_port_range`。",
	}}
}
