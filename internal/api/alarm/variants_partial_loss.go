package alarm

// The causes of a loss of some new connections. The last two have the values of cluster.StandbyFinding.
const (
	CausePartialLoss   Cause = "partial-loss"   // some flows are lost every time, and no node's own link is seen to lose them
	CauseLossyLink     Cause = "lossy-link"     // a node's link to its routers loses some flows
	CauseConntrackFull Cause = "conntrack-full" // a node's table of tracked connections is full
)

func partialLossVariant() Variant {
	return Variant{
		Cause: CausePartialLoss, Grade: GradeProblem, Command: explainService,
		EnglishTitle: "A share of the clients fail", ChineseTitle: "部分客户端连接失败",
		English: "Service probes from some source ports are lost every time, while others pass. The likely cause is one dead member of " +
			"a port channel, or one dead path of several with equal cost. Ask the network team to check the way that the alarm names. " +
			"If the host's default route has several next hops, check each of them.",
		Chinese: "来自某些源端口的服务探测每次都丢失，其余的则正常。可能的原因是链路聚合中有一条成员链路故障，或等价路径中有一条故障。" +
			"请网络团队检查告警指出的路径。若主机的默认路由有多个下一跳，请逐个检查。",
	}
}

func lossyLinkVariant() Variant {
	return Variant{
		Cause: CauseLossyLink, Grade: GradeProblem,
		Command:      "ip -s -d link # on that node; look for a member of the bond that is up and receives nothing",
		EnglishTitle: "A node's link loses some flows", ChineseTitle: "节点的链路丢失部分流",
		English: "Some of that node's flows are lost every time, while others pass. The likely cause is a member of its bond, or of the " +
			"switch's port channel, that is up and passes nothing. Take that member down. rhid notices the repair by itself.",
		Chinese: "该节点的某些流每次都丢失，其余的则正常。可能的原因是其 bond 或交换机链路聚合中有一条成员链路虽为 up 却不转发。" +
			"请关闭该成员链路。rhid 会自行发现修复。",
	}
}

func conntrackFullVariant() Variant {
	return Variant{
		Cause: CauseConntrackFull, Grade: GradeProblem,
		Command:      "sysctl net.netfilter.nf_conntrack_count net.netfilter.nf_conntrack_max # on that node",
		EnglishTitle: "The conntrack table is full", ChineseTitle: "连接跟踪表已满",
		English: "That host's table of tracked connections is full, so its kernel drops new connections. Raise " +
			"`net.netfilter.nf_conntrack_max` there, and find what fills the table with `conntrack -L`.",
		Chinese: "该主机的连接跟踪表已满，内核因此丢弃新连接。请在该主机上提高 `net.netfilter.nf_conntrack_max`，" +
			"并用 `conntrack -L` 查明是什么占满了该表。",
	}
}
