package alarm

// gossipRows returns the alarms about gossip and its authentication.
//
//nolint:funlen // a table
func gossipRows() []Row {
	return []Row{
		{
			Code: "insecure", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: "rhid keys generate --help # then set cluster.key_file on every node",
			English: Text{
				Title:   "Gossip has no key",
				Meaning: "Gossip runs without a key, so any host that reaches its port can withdraw every VIP.",
				Advice:  "Run `rhid keys generate`, and set `cluster.key_file` on every node.",
			},
			Chinese: Text{
				Title:   "未加密",
				Meaning: "gossip 未使用密钥，任何能访问其端口的主机都可以撤销所有 VIP。",
				Advice:  "执行 `rhid keys generate`，并在每个节点上设置 `cluster.key_file`。",
			},
			Links: []string{"how-to/cluster.md#keys"},
		},
		{
			Code: "shared-key", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "Two nodes have one key",
				Meaning: "Two nodes have the same `node.key`. The likely cause is a cloned virtual machine.",
				Advice:  "On the clone, remove `node.key` and restart rhid. Then run `rhid keys trust NODE` on the other nodes.",
			},
			Chinese: Text{
				Title:   "节点密钥重复",
				Meaning: "两个节点的 `node.key` 相同，常见于克隆虚拟机之后。",
				Advice:  "在克隆机上删除该文件并重启 rhid，再在其他节点上执行 `rhid keys trust NODE`。",
			},
		},
		{
			Code: "keys-half-way", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "A key rotation is incomplete",
				Meaning: "More than one gossip key is valid, because a key rotation has not finished.",
				Advice:  "Run `rhid keys rotate` on any node.",
			},
			Chinese: Text{
				Title:   "密钥更换未完成",
				Meaning: "密钥轮换未完成：有效的 gossip 密钥不止一个。",
				Advice:  "在任一节点执行 `rhid keys rotate`。",
			},
		},
		{
			Code: "wrong-key", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A sender has the wrong key",
				Meaning: "A sender uses a gossip key that this node does not know.",
				Advice:  "If the sender is a node with an old key file, copy the current file to it. Otherwise block it at the firewall.",
			},
			Chinese: Text{
				Title:   "密钥不符",
				Meaning: "发送方使用了未知的 gossip 密钥。",
				Advice:  "若是密钥文件过旧的节点，把当前文件复制给它；否则在防火墙上阻断。",
			},
		},
		{
			Code: "wrong-identity", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A sender has the wrong identity",
				Meaning: "A sender uses a node's name without that node's trusted key.",
				Advice: "The likely cause is a node that was reinstalled or restored. If so, run `rhid keys trust NODE` on the other " +
					"nodes. Otherwise find out which host has the sender's address.",
			},
			Chinese: Text{
				Title:   "身份不符",
				Meaning: "发送方使用某节点的名称，却没有该节点受信任的密钥。",
				Advice: "可能的原因是该节点被重装或从备份恢复。若是如此，" +
					"请在其他节点上执行 `rhid keys trust NODE`；" +
					"否则请查明发送方地址属于哪台主机。",
			},
		},
		{
			Code: "said-dead", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"node-dead"}}},
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A running node is reported dead",
				Meaning: "Other nodes report a node as dead, although it responds.",
				Advice: "The likely causes are a host that stalls, or a broken path between two nodes. `rhid status nodes` shows " +
					"which nodes reach each other.",
			},
			Chinese: Text{
				Title:   "误报失联",
				Meaning: "其他节点报告某节点已故障，但它仍有响应。",
				Advice: "可能的原因是某台主机停顿，或两个节点之间的路径中断。" +
					"`rhid status nodes` 显示哪些节点互通。",
			},
		},
		{
			Code: "wrong-cluster", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A sender is in another cluster",
				Meaning: "A sender uses a different cluster name, or only one of the two nodes runs in shadow mode.",
				Advice:  "Compare `cluster.name` and the mode on both hosts.",
			},
			Chinese: Text{
				Title:   "集群名不符",
				Meaning: "发送方的集群名称不同，或只有一方运行在影子模式。",
				Advice:  "核对 `cluster.name` 和运行模式。",
			},
			Links: []string{"how-to/migration.md"},
			Variants: []Variant{
				{
					Cause: CauseOtherMode, Grade: GradeProblem,
					Command: readRunbook,
					English: "One node runs in shadow mode and the other is live, which is normal during a migration. Finish the migration on the " +
						"remaining nodes.",
					Chinese: "一个节点运行在影子模式，另一个已正式运行，这在迁移期间是正常的。请完成其余节点的迁移。",
				},
			},
		},
		{
			Code: "unknown-node", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "An unknown node tries to join",
				Meaning: "A node that is not in the configuration is trying to join.",
				Advice:  "Add the node to the configuration, or stop rhid on it.",
			},
			Chinese: Text{
				Title:   "未知节点",
				Meaning: "配置中不存在的节点试图加入。",
				Advice:  "把它加入配置，或停止其上的 rhid。",
			},
		},
		{
			Code: "name-conflict", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "Two nodes have one name",
				Meaning: "Two nodes have the same name.",
				Advice:  "Correct the duplicate host name, or the value of `--node`.",
			},
			Chinese: Text{
				Title:   "节点重名",
				Meaning: "两个节点同名。",
				Advice:  "修正重复的主机名或 `--node`。",
			},
		},
		{
			Code: "protocol-version", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "Another node's version is incompatible",
				Meaning: "Another node has no version of the gossip protocol in common with this one.",
				Advice:  "Upgrade rhid on the node that has the older version.",
			},
			Chinese: Text{
				Title:   "协议版本",
				Meaning: "某节点与本节点没有共同的 gossip 协议版本。",
				Advice:  "升级该节点。",
			},
		},
		{
			Code: "bad-message", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A message cannot be decoded",
				Meaning: "A gossip message cannot be decoded.",
				Advice: "Find out which host has the sender's address. The likely causes are a scanner, or another program that uses " +
					"the same port.",
			},
			Chinese: Text{
				Title:   "无效消息",
				Meaning: "gossip 消息无法解码。",
				Advice:  "请查明发送方地址属于哪台主机。可能的原因是扫描器，或使用同一端口的其他程序。",
			},
		},
		{
			Code: "udp-lost", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"node-dead"}}},
			Grade:   GradeProblem, Command: acceptFromNodes("udp", "{gossip-port}"),
			English: Text{
				Title:   "Heartbeats over UDP are lost",
				Meaning: "Another node answers heartbeats over TCP only, or too late.",
				Advice:  "The likely cause is a firewall. Open the gossip port (7946 by default) for UDP between the nodes.",
			},
			Chinese: Text{
				Title:   "UDP 不通",
				Meaning: "某节点只通过 TCP 应答心跳，或应答太迟。",
				Advice: "可能的原因是防火墙。" +
					"请在节点之间放行 gossip 端口（默认 7946）的 UDP 报文。",
			},
			Variants: []Variant{
				{
					Cause: CauseRoundTrip, Grade: GradeProblem,
					Command: "grep -n detection /etc/rhid/rhid.yaml # set it as the evidence says, and restart each node",
					English: "The round trip to that node is too long for the heartbeat. Set `cluster.detection` to the value that the alarm " +
						"names, and restart each node.",
					Chinese: "到对等节点的往返时间超过了心跳的时限。请按告警的提示设置 `cluster.detection`，并逐个重启节点。",
				},
			},
		},
		{
			Code: "mtu", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"node-dead"}}},
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "Large packets are lost",
				Meaning: "Another node responds, but large packets are lost on the path to it.",
				Advice: "The likely cause is a link with a smaller MTU. Allow ICMP \"packet too big\" messages between the hosts, or " +
					"lower the interface's MTU.",
			},
			Chinese: Text{
				Title:   "大包丢失",
				Meaning: "某节点有响应，但路径上的大报文丢失。",
				Advice: "可能的原因是某段链路的 MTU 较小。请在主机之间放行 ICMP“报文过大”，" +
					"或调低接口的 MTU。",
			},
			Variants: []Variant{{
				Cause: CauseNarrowLink, Grade: GradeProblem, Command: readRunbook,
				English: "The clients of the named host may fail, although health checks and probes pass. Drain that node now. Then give its " +
					"interface, and the switch ports and routers in front of it, the same MTU.",
				Chinese: "虽然健康检查和探测都通过，告警所指主机的客户端仍可能失败。请立即排空该节点，" +
					"再把它的接口及其前方的交换机端口和路由器设为相同的 MTU。",
			}},
		},
		{
			Code: "flood", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A sender floods the gossip port",
				Meaning: "A node's address opens more gossip connections, or sends more data, than the limits allow.",
				Advice:  "Check what sends from the address in the alarm.",
			},
			Chinese: Text{
				Title:   "消息过多",
				Meaning: "某节点地址的 gossip 连接数或数据量超过了限制。",
				Advice:  "检查告警中的发送方地址。",
			},
		},
		{
			Code: "overflow", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "The gossip queue is full",
				Meaning: "Gossip arrives faster than this node can process it.",
				Advice:  "Check what sends from the address in the alarm, and whether this node is short of CPU time.",
			},
			Chinese: Text{
				Title:   "消息溢出",
				Meaning: "gossip 报文到达过快，本节点来不及处理。",
				Advice:  "检查告警中的发送方地址，以及本节点的 CPU 是否不足。",
			},
		},
	}
}
