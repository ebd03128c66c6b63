package alarm

// hostRows returns the alarms about the configuration and the host.
//
//nolint:funlen // a table
func hostRows() []Row {
	return []Row{
		{
			Code: "config", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title: "The configuration is not applied",
				Meaning: "The configuration file is not applied. A reload was refused or rolled back, or the node started from its last good " +
					"configuration.",
				Advice: "Run `rhid config check` on the file, correct the errors, and roll it out.",
			},
			Chinese: Text{
				Title:   "配置未生效",
				Meaning: "重新加载被拒绝或已回滚，或节点使用上一份有效配置启动；当前文件未生效。",
				Advice:  "执行 `rhid config check FILE`，修正错误后下发。",
			},
		},
		{
			Code: "digest-differs", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeOwnCheck, Command: "rhid rollout",
			English: Text{
				Title: "The configurations differ",
				Meaning: "Nodes have started with different configurations, a node has missed a change, or the configurations have differed " +
					"for 5 minutes. One alarm names the nodes and the keys.",
				Advice: "Run `rhid rollout`, which gives every node the same configuration.",
			},
			Chinese: Text{
				Title:   "配置不一致",
				Meaning: "节点以不同的配置启动、某节点错过了变更，或配置不一致已达 5 分钟；一条告警会列出相关的节点和配置项。",
				Advice:  "执行 `rhid rollout`。",
			},
			Links: []string{"how-to/rollout.md"},
		},
		{
			Code: "readback-off", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "Routes are not read back",
				Meaning: "FRR or BIRD was not running when rhid started, so rhid does not verify that it has the routes.",
				Advice:  "Name the routing daemon in `kernel.readback.from`, or drain the node and restart rhid.",
			},
			Chinese: Text{
				Title:   "未回读",
				Meaning: "rhid 启动时 FRR 或 BIRD 尚未运行，因此 rhid 没有核实它确实持有这些路由。",
				Advice:  "在 `kernel.readback.from` 中指定路由守护进程，或排空该节点后重启 rhid。",
			},
			Links: []string{"how-to/ospf.md#read-back"},
		},
		{
			Code: "host", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeOwnCheck, Command: "rhid doctor",
			Variants: []Variant{otherProgramVariant()},
			English: Text{
				Title: "The host is not set up for VIPs",
				Meaning: "A sysctl, the return route or a listener is unsuitable for VIPs, a router redirects clients on this link, " +
					"or another program has a VIP.",
				Advice: "Correct the host's setting. `rhid doctor` on the node prints the command.",
			},
			Chinese: Text{
				Title:   "主机设置",
				Meaning: "某个 sysctl、回程路由或监听不适合承载 VIP，路由器在本链路上向客户端发送重定向，或 VIP 在其他程序手中。",
				Advice:  "`rhid doctor` 会给出修正方法。",
			},
		},
		{
			Code: "reports", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "The listener for reports has a fault",
				Meaning: "The HTTP listener for passive reports is not open, has too many connections, or has a certificate that expires soon.",
				Advice:  "As the alarm says, free the listener's address, stop the source of the connections, or renew the certificate.",
			},
			Chinese: Text{
				Title:   "上报端口",
				Meaning: "用于被动上报的 HTTP 监听未打开、连接过多，或其证书即将过期。",
				Advice:  "根据告警给出的原因，释放监听地址、停止连接的来源，或更新证书。",
			},
		},
		{
			Code: "web", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "The web listener has a fault",
				Meaning: "The HTTP listener for monitoring is not open, has too many connections, or has a certificate that expires soon.",
				Advice:  "As the alarm says, free the listener's address, stop the source of the connections, or renew the certificate.",
			},
			Chinese: Text{
				Title:   "监控端口",
				Meaning: "用于监控的 HTTP 监听未打开、连接过多，或其证书即将过期。",
				Advice:  "根据告警给出的原因，释放监听地址、停止连接的来源，或更新证书。",
			},
		},
		{
			Code: "disk", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title: "State cannot be stored",
				Meaning: "A state file is damaged, or cannot be written because the disk is full or stalled. The state is then kept in memory " +
					"only.",
				Advice: "Free disk space, correct the permissions, or remove the `.unreadable` file.",
			},
			Chinese: Text{
				Title:   "磁盘",
				Meaning: "状态文件损坏，或无法写入（磁盘已满或卡住），状态只保存在内存中。",
				Advice:  "释放空间、修正权限，或删除 `.unreadable` 文件。",
			},
			Links: []string{"how-to/operations.md#stored-state"},
		},
		{
			Code: "journal", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "The journal cannot be written",
				Meaning: "This node cannot write its audit journal.",
				Advice:  "Free disk space, or repair the disk.",
			},
			Chinese: Text{
				Title:   "审计日志",
				Meaning: "本节点无法写入审计日志。",
				Advice:  "释放空间或修复磁盘。",
			},
			Links: []string{"how-to/audit.md"},
		},
		{
			Code: "notify", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "A notification was not delivered",
				Meaning: "A notification could not be delivered to a receiver.",
				Advice: "The alarm says why the delivery failed. For a command it also names the cure, which is in its sandbox, user or path. " +
					"For another receiver, check it, the network path to it, and its settings.",
			},
			Chinese: Text{
				Title:   "通知未送达",
				Meaning: "通知未能送达。",
				Advice: "告警给出了发送失败的原因。若接收方是命令，告警还会指出如何修正其沙箱、用户或路径；" +
					"若是其他接收方，请检查它、通往它的网络及其配置。",
			},
		},
		{
			Code: "clock-off", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: "timedatectl set-ntp true",
			English: Text{
				Title: "A clock is off",
				Meaning: "A node's clock differs from those of the other nodes. That affects timestamps, and the end of operator overrides " +
					"that were set with `--for`.",
				Advice: "Repair the time synchronisation (NTP) on that node.",
			},
			Chinese: Text{
				Title: "时钟偏差",
				Meaning: "某节点与其他节点的时钟有偏差，这会影响时间戳，" +
					"以及用 `--for` 设置的人工干预的到期时间。",
				Advice: "修复该节点的时间同步（NTP）。",
			},
		},
		{
			Code: "no-hold-timer", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameRouter, []string{"neighbour-down"}}},
			Grade:   GradeProblem, Command: compareRouter,
			English: Text{
				Title:   "A router has no hold timer",
				Meaning: "A router without BFD has asked for a hold time of 0, so it never drops a dead host's route.",
				Advice:  "Give the router the timers that `rhid config router` prints.",
			},
			Chinese: Text{
				Title:   "没有保持定时器",
				Meaning: "未启用 BFD 的路由器要求保持时间为 0，因此永远不会删除故障主机的路由。",
				Advice:  "为路由器配置 `rhid config router` 输出的定时器。",
			},
		},
		{
			Code: "neighbour-floods", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: compareRouter,
			English: Text{
				Title:   "A router sends too many routes",
				Meaning: "Besides the cluster's VIPs, a router advertises more prefixes to rhid than `warn_prefixes` allows.",
				Advice:  "Give the router the export filter that `rhid config router` prints.",
			},
			Chinese: Text{
				Title:   "邻居路由过多",
				Meaning: "除集群的 VIP 外，路由器向 rhid 通告的前缀超过了 `warn_prefixes`。",
				Advice:  "添加 `rhid config router` 输出的出向过滤。",
			},
		},
	}
}
