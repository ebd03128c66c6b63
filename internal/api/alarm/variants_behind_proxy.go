package alarm

// The causes of clients that fail behind a proxy. They have the values of cluster.ProxyFailureCause.
const (
	CauseServersFailClients Cause = "servers-fail-clients" // servers pass the proxy's checks, and refuse or ignore its clients
	CausePortWithoutServers Cause = "port-without-servers" // the proxy has no server for one port
	CauseSourcePorts        Cause = "source-ports"         // the proxy's host has no free source port
	CauseTooManyErrors      Cause = "too-many-errors"      // errors above the operator's limit have followed the service
	CauseProxyStalls        Cause = "proxy-stalls"         // stalls of the proxy have followed the service
)

// CauseNoActiveServers is the cause of clients-failing if every node has only backup servers left.
const CauseNoActiveServers Cause = "no-active-servers"

// CauseClientsLost is the cause of degraded if the proxy gives clients up, and rhid has seen no fault that explains it.
const CauseClientsLost Cause = "clients-lost"

// CauseLostSocket is the cause of blind if HAProxy runs and listens, and has no runtime socket that rhid can use.
const CauseLostSocket Cause = "lost-socket"

func lostSocketVariant() Variant {
	return Variant{
		Cause: CauseLostSocket, Grade: GradeProblem, Command: "grep -rn 'stats socket' /etc/haproxy # on that node",
		EnglishTitle: "HAProxy has lost rhid's socket", ChineseTitle: "HAProxy 丢失了 rhid 的套接字",
		English: "Put the line that the alarm prints into HAProxy's `global` section, also in your configuration management, and reload " +
			"HAProxy. Until then, rhid still replaces a dead proxy, but cannot see a server fail.",
		Chinese: "请把告警给出的那一行加入 HAProxy 的 `global` 段（配置管理系统中也要加入），然后重新加载 HAProxy。" +
			"在此之前，rhid 仍会替换已停止的代理，但看不到服务器故障。",
	}
}

func behindProxyVariants() []Variant {
	return []Variant{{
		Cause: CauseServersFailClients, Grade: GradeProblem, Command: explainService,
		EnglishTitle: "The servers fail the clients", ChineseTitle: "服务器无法接受客户端连接",
		English: "HAProxy accepts the clients, and cannot connect them to servers that pass its checks. Call the servers' team with the " +
			"servers and the port that the alarm names. rhid notices the repair by itself. Make HAProxy check that port too.",
		Chinese: "HAProxy 接受了客户端，却无法把它们连接到通过了检查的服务器。请把告警指出的服务器和端口告知服务器团队。" +
			"修复后 rhid 会自行发现。请让 HAProxy 也检查该端口。",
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
	}, {
		Cause: CauseTooManyErrors, Grade: GradeProblem, Command: explainService,
		EnglishTitle: "The clients get too many errors", ChineseTitle: "客户端收到的错误过多",
		English: "The errors have exceeded your limit at each place that rhid has tried, so the service stays. Call the application's team.",
		Chinese: "在 rhid 尝试过的每个位置，错误都超过了设定的上限，因此服务不再切换。请联系应用团队。",
	}, {
		Cause: CauseProxyStalls, Grade: GradeProblem, Command: explainService,
		EnglishTitle: "The proxy keeps stalling", ChineseTitle: "代理反复停顿",
		English: "HAProxy has stalled at each place that rhid has tried, so the service stays. Look for what the hosts share, such as " +
			"a backup job, an overloaded hypervisor or a slow disk.",
		Chinese: "在 rhid 尝试过的每个位置，HAProxy 都出现了停顿，因此服务不再切换。请排查各主机的共同因素，例如备份任务、过载的虚拟化宿主机或缓慢的磁盘。",
	}, {
		Cause: CauseNoActiveServers, Grade: GradeProblem, Command: "rhid status servers",
		EnglishTitle: "No node has an active server", ChineseTitle: "所有节点都只剩备份服务器",
		English: "Every client goes to a backup server, which may be only an error page. Call the servers' team.",
		Chinese: "所有客户端都被转到备份服务器，而它可能只是一个致歉页面。请联系服务器团队。",
	}}
}

func clientsLostVariant() Variant {
	return Variant{
		Cause: CauseClientsLost, Grade: GradeWarning, Command: "rhid status servers # then read HAProxy's log",
		EnglishTitle: "HAProxy gives some clients up", ChineseTitle: "HAProxy 放弃了部分客户端",
		English: "rhid has seen no fault that explains it, so the service stays. The cause may be a single server, or the clients " +
			"themselves, as with a wrong host name. HAProxy's log has each failed connection.",
		Chinese: "rhid 没有发现能解释这一现象的故障，因此服务不切换。原因可能是某一台服务器，也可能是客户端自身，例如主机名有误。" +
			"HAProxy 的日志记录了每个失败的连接。",
	}
}
