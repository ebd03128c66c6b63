package alarm

// redundancyRows returns the alarms about faults that clients do not notice yet.
//
//nolint:funlen // a table
func redundancyRows() []Row {
	return []Row{
		{
			Code: "cannot-serve", Severity: Warning, Scope: ClusterWide, Headline: ReducedRedundancy, FromDrift: true,
			Follows: causesOfUnusableNode(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "A node cannot serve",
				Meaning: "The node is running, but for 3 s its health checks have failed or it has been unable to announce. The alarm is not " +
					"raised during a drain, with a maintenance file, or in the node's first 10 s.",
				Advice: "Repair the checked server or the router session that the alarm names. Before planned work, drain the node.",
			},
			Chinese: Text{
				Title:   "节点无法服务",
				Meaning: "节点在线，但健康检查失败或无法发布路由已达 3 秒。排空期间、存在维护文件时以及节点启动后 10 秒内不触发。",
				Advice:  "修复告警指出的被检查服务器或路由器会话；计划内作业前先排空节点。",
			},
			Variants: []Variant{{
				Cause: CauseProxyDown, Grade: GradeProblem,
				Command:      "systemctl status haproxy # on that node",
				EnglishTitle: "HAProxy does not answer", ChineseTitle: "HAProxy 无应答",
				English: "HAProxy has probably stopped or hangs, so none of its services can run on that node. Find out why with " +
					"`systemctl status haproxy`, and restart it. The node needs no drain for that.",
				Chinese: "HAProxy 很可能已停止或挂起，因此它的所有服务都无法在该节点运行。" +
					"请用 `systemctl status haproxy` 查明原因，然后重启它，无需先排空节点。",
			}, conntrackFullVariant()},
		},
		{
			Code: "wanted-not-actual", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{nodeFault()},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "A VIP or route is out of sync",
				Meaning: "A VIP or its route has differed from the desired state for 3 s. rhid keeps retrying.",
				Advice: "The alarm says whether the kernel or a router is out of sync, and why. If the OSPF database lacks the VIP, " +
					"check the host's prefix list. For a router, check its session first.",
			},
			Chinese: Text{
				Title:   "与期望不符",
				Meaning: "VIP 或路由与期望状态不一致已达 3 秒。",
				Advice: "告警指出了不一致的位置（内核或某台路由器）和原因。若 OSPF 数据库中没有该 VIP，请检查主机的前缀列表；" +
					"若是路由器，请先检查其会话。",
			},
		},
		{
			Code: "route-refused", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{nodeFault()},
			Grade:   GradeProblem, Command: compareRouter,
			English: Text{
				Title: "A router refuses the route",
				Meaning: "A router does not use the VIP's route. Another node takes over if one can. The alarm stays until a later attempt " +
					"succeeds.",
				Advice: "On the router, look for an import filter, a missing policy, route dampening or an unreachable `next_hop`. Compare " +
					"its configuration with the output of `rhid config router`.",
			},
			Chinese: Text{
				Title:   "路由被拒绝",
				Meaning: "路由器没有采用 VIP 的路由。若有其他节点可用，则由它接管；告警保持到之后的尝试成功为止。",
				Advice: "在路由器上排查入向过滤、缺少的策略、路由抑制或不可达的 `next_hop`，" +
					"并与 `rhid config router` 的输出对比。",
			},
			Links: []string{"how-to/bgp.md#accepted-not-only-sent"},
		},
		{
			Code: "route-gone", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: causesOfUnusableNode(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "A route does not propagate",
				Meaning: "The node announces the service, but its route does not reach another node's routers. That other node has taken " +
					"over, or announces a backup route.",
				Advice: "Check the import filters of the node's routers, and the links and filters between the sites. If the alarm outlasts " +
					"the repair, run `rhid failback` for the service.",
			},
			Chinese: Text{
				Title:   "路由消失",
				Meaning: "告警中的节点在发布路由，但路由没有到达另一节点的路由器。后者已接管，或发布了备份路由。",
				Advice:  "检查该节点路由器的入向过滤，以及站点间的链路和过滤。若修复后告警仍在，执行 `rhid failback SERVICE`。",
			},
			Links: []string{"reference/path-probes.md#backup-routes"},
		},
		{
			Code: "dns-address-down", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "An address of a name is unreachable",
				Meaning: "The address used to answer the probes from the other sites, and has stopped, although its site is healthy. " +
					"The name servers leave it out while another address is left.",
				Advice: "Check the firewall, NAT and routes at the edge of the address's site. If a new rule drops only the probes, " +
					"admit them, or run `rhid forget-paths`.",
			},
			Chinese: Text{
				Title:   "域名的某个地址不可达",
				Meaning: "该地址原本应答其他站点的探测，现在不再应答，而它所在的站点是健康的。只要还有其他地址，域名服务器就不再给出它。",
				Advice:  "检查该地址所在站点出口的防火墙、NAT 和路由。若新规则只丢弃探测，请放行探测，或执行 `rhid forget-paths`。",
			},
			Links: []string{"how-to/dns.md#the-addresses-are-tested"},
		},
		{
			Code: "dns-no-way-out", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "A site cannot test another site's addresses",
				Meaning: "The site's address probes are lost, and nothing shows that its own edge lets them out. " +
					"The fault may be in either site, so rhid changes no answer.",
				Advice: "Connect to each site's address from outside, and drain a site that does not answer. If all answer, " +
					"repair the way out of the site that the alarm names.",
			},
			Chinese: Text{
				Title:   "站点无法测试其他站点的地址",
				Meaning: "该站点的地址探测丢失，且没有证据表明它自己的出口放行这些探测。故障可能在任一站点，因此 rhid 不改变任何应答。",
				Advice:  "从外部连接每个站点的地址，并排空没有应答的站点。若都有应答，请修复告警所指站点的出口。",
			},
			Links: []string{"how-to/dns.md#the-addresses-are-tested"},
		},
		{
			Code: "dns-family-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "An address family has no site",
				Meaning: "All A answers or all AAAA answers of a name are in sites that are drained or down. Those clients still get these " +
					"answers, and cannot follow the others to another site.",
				Advice: "Undrain or repair the site, or give another site an answer of that address family.",
			},
			Chinese: Text{
				Title:   "域名的某一地址族无可用站点",
				Meaning: "某个域名仅有的 A 或 AAAA 应答已排空或不可用，这些客户端无法随其他客户端转到别的站点，仍会得到原来的应答。",
				Advice:  "取消排空或修复该站点，或为其他站点配置该地址族的应答。",
			},
		},
		{
			Code: "dns-server-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "The DNS server is down",
				Meaning: "`rhid dns` has not been connected to the daemon for 5 s, or cannot listen.",
				Advice:  "Start `rhid-dns.service`, and check the settings `dns.socket` and `dns.listen`.",
			},
			Chinese: Text{
				Title:   "DNS 服务未运行",
				Meaning: "`rhid dns` 已有 5 秒未连接，或无法监听。",
				Advice:  "启动 `rhid-dns.service`；检查 `dns.socket` 和 `dns.listen`。",
			},
		},
		{
			Code: "dns-stale", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "DNS answers are stale",
				Meaning: "`rhid dns` has not used the latest answer table for 5 s.",
				Advice:  "Read the log of `rhid-dns.service`, and then restart it.",
			},
			Chinese: Text{
				Title:   "DNS 应答表过期",
				Meaning: "`rhid dns` 已有 5 秒未采用最新的应答表。",
				Advice:  "查看其日志，然后重启它。",
			},
		},
		{
			Code: "dns-clients", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "The DNS client file is invalid",
				Meaning: "The daemon started with an invalid client file. It uses its last valid copy, if it has one.",
				Advice:  "Correct the line that the alarm names, and roll the file out.",
			},
			Chinese: Text{
				Title:   "DNS 客户端文件无效",
				Meaning: "守护进程启动时客户端地址文件无效，正在使用上一份有效副本（如有）。",
				Advice:  "修正告警指出的行，然后下发。",
			},
		},
		{
			Code: "dns-clients-differ", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "DNS client data differs",
				Meaning: "Another node's client data has differed from this node's for a minute, so the two may answer a client differently.",
				Advice:  "Run `rhid rollout`, which gives every node the same client file.",
			},
			Chinese: Text{
				Title:   "各节点客户端地址数据不一致",
				Meaning: "另一节点的客户端地址数据与本节点不一致已达一分钟，两者对同一客户端的应答可能不同。",
				Advice:  "执行 `rhid rollout`。",
			},
		},
		{
			Code: "group-split", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "A group is split across sites",
				Meaning: "No site can serve all members of a colocated group, or healthy members wait for one that has failed recently. Calls " +
					"between them cross sites.",
				Advice: "In one of the sites, repair or undrain what the alarm names. `rhid failback group:NAME` ends the wait.",
			},
			Chinese: Text{
				Title:   "服务组跨站点",
				Meaning: "没有一个站点能承载同站点服务组的全部成员，或健康的成员正在等待最近发生过故障的成员，成员之间的调用会跨站点。",
				Advice:  "在任一站点修复告警指出的对象，或取消其排空；`rhid failback group:NAME` 可结束等待。",
			},
			Links: []string{"how-to/groups.md"},
		},
		{
			Code: "group-check", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A group's check fails",
				Meaning: "A group's health check fails or has a warning on this node.",
				Advice:  "Repair what the group's check reports. `rhid explain` for any member of the group shows that.",
			},
			Chinese: Text{
				Title:   "服务组检查异常",
				Meaning: "服务组的检查在本节点失败或有警告。",
				Advice:  "对任一成员执行 `rhid explain` 可看到该检查。",
			},
			Links: []string{"how-to/groups.md"},
		},
		{
			Code: "no-standby", Severity: Warning, Scope: ClusterWide, Headline: NoStandby, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "No standby is left",
				Meaning: "The service is served, but failures have left no node to take it over. The alarm is not raised if only drains, " +
					"planned stops or the configuration are the cause.",
				Advice: "Repair the nodes that the alarm names before any maintenance on the active node.",
			},
			Chinese: Text{
				Title:   "无备节点",
				Meaning: "服务可用，但故障使它没有可接管的节点。仅由排空、计划内停止或配置造成时不触发。",
				Advice:  "先修复告警指出的节点，再对主节点做任何维护。",
			},
		},
		{
			Code: "standby-blocked", Severity: Warning, Scope: ClusterWide, Headline: ReducedRedundancy, FromDrift: true,
			Follows: []Rule{{SameServiceAndNode, []string{"stepped-down"}}},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "A standby would not accept clients",
				Meaning: "The node's firewall drops a port of the service, nothing listens there, or the node would lose a share of the " +
					"clients. The other standbys come first. If none is left, a failover leads to this node, and may fail.",
				Advice: "Compare the node's firewall and listeners with those of the active node.",
			},
			Chinese: Text{
				Title:   "备节点无法接受客户端",
				Meaning: "该节点的防火墙丢弃了服务的某个端口，或该端口无人监听，或该节点会丢失部分客户端。其他备节点优先接管；若没有其他备节点，服务会切换到该节点，并可能失败。",
				Advice:  "将该节点的防火墙和监听端口与主节点比较。",
			},
			Variants: []Variant{{
				Cause: CauseHostFirewall, Grade: GradeProblem,
				Command: "nft list ruleset # on that node; admit the port as the active node does",
				English: "A standby probe arrives at that node, and is dropped there. Open the port for the VIP in its firewall, as on the " +
					"active node. If it is open already, exempt the nodes' uplink addresses from rate limits and bans.",
				Chinese: "备节点探测到达该节点后被丢弃。请参照主节点，在其防火墙上为 VIP 放行此端口。" +
					"若端口已放行，请让限速和封禁规则豁免各节点的上联地址。",
			}, {
				Cause: CauseNoListener, Grade: GradeProblem,
				Command: "ss -ltunp # on that node; have the load balancer listen on the VIP, or on all addresses",
				English: "Have that node's load balancer listen on the port, at the VIP or at all addresses.",
				Chinese: "让该节点的负载均衡器在 VIP 或所有地址上监听此端口。",
			}, lossyLinkVariant(), conntrackFullVariant()},
			Links: []string{"how-to/standbys.md"},
		},
		{
			Code: "certificate-expiring", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title:   "A certificate expires soon",
				Meaning: "A health check passes, but its target's certificate, or one in its chain, expires within `warn_days`. Nothing moves.",
				Advice:  "Renew the certificate. If it is meant to be short-lived, lower `warn_days` in the check, or set it to -1.",
			},
			Chinese: Text{
				Title:   "证书即将过期",
				Meaning: "健康检查通过，但目标的证书或其证书链中的某个证书将在 `warn_days` 天内过期。服务不会切换。",
				Advice:  "更新证书。若证书本就是短期的，请调低检查的 `warn_days`，或设为 -1。",
			},
		},
		{
			Code: "forwarding", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: []Rule{{SameNode, []string{"node-dead"}}},
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "Connections may not survive a move",
				Meaning: "A move may reset connections, because `keep_connections: true` cannot be set up, another node does not answer " +
					"through the tunnel, the firewall drops or translates forwarded packets, or a listener refuses them. VIPs are still announced.",
				Advice: "Make the correction that the alarm names. `rhid doctor` on the node prints the command.",
			},
			Chinese: Text{
				Title: "连接转发故障",
				Meaning: "切换可能重置连接：`keep_connections: true` 无法建立，对等节点未通过隧道应答，防火墙丢弃、转换了隧道报文，或监听套接字不接收这些报文。" +
					"VIP 照常发布。",
				Advice: "按告警的提示处理，或执行 `rhid doctor`。",
			},
			Variants: []Variant{
				{
					Cause: CauseNotice, Grade: GradeWarning,
					Command: readRunbook,
					English: "Forwarding still works, despite a small MTU, an overwritten packet mark or flushed rules. Make the correction that " +
						"the alarm names when it is convenient.",
					Chinese: "虽然 MTU 偏小、报文标记被覆盖或规则被清空，转发仍然有效。请在方便时按告警的提示修正。",
				},
				{
					Cause: CauseOutputChain, Grade: GradeProblem,
					Command: acceptForwarded,
					English: "The host's firewall drops forwarded packets on their way out. Accept them in its output chain; `rhid doctor` prints " +
						"the rule.",
					Chinese: "主机防火墙丢弃了向外转发的报文。请在 output 链中放行；`rhid doctor` 会给出规则。",
				},
				{
					Cause: CauseReversePath, Grade: GradeProblem,
					Command: relaxReversePath,
					English: "The firewall's reverse-path filter drops the packets that other nodes forward here. Exempt the tunnel from it; with " +
						"firewalld, set `IPv6_rpfilter=no`.",
					Chinese: "防火墙的反向路径过滤丢弃了其他节点转发来的报文。请豁免隧道接口；使用 firewalld 时，" +
						"设置 `IPv6_rpfilter=no`。",
				},
				{
					Cause: CauseBoundListener, Grade: GradeProblem,
					Command: UnbindListener,
					English: "A listener is bound to one interface, so it takes no packet from the tunnel. In HAProxy, remove `interface` from " +
						"its `bind` line.",
					Chinese: "监听套接字绑定在某个接口上，因此收不到隧道转发的报文。使用 HAProxy 时，请删除其 `bind` 行中的 `interface`。",
				},
				{
					Cause: CauseTunnelSilent, Grade: GradeProblem,
					Command: acceptFromNodes("udp", "{tunnel-port}"),
					English: "The other node is running but does not answer through the tunnel. Open the tunnel's UDP port between the nodes, " +
						"and check that node's configuration.",
					Chinese: "对等节点在运行，但未通过隧道应答。请在节点之间放行隧道的 UDP 端口，并检查对等节点的配置。",
				},
			},
		},
		{
			Code: "few-holders", Severity: Warning, Scope: ClusterWide, Headline: ReducedRedundancy, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "Too few nodes announce the service",
				Meaning: "Fewer nodes announce the service than `announcers` requires.",
				Advice: "Before the last node fails too, repair the service or the router session on the nodes that the alarm names, or " +
					"undrain them.",
			},
			Chinese: Text{
				Title:   "发布节点不足",
				Meaning: "发布该服务的节点少于 `announcers` 的要求。",
				Advice:  "在最后一个节点故障之前，修复告警所列节点上的服务或路由器会话，或取消其排空。",
			},
		},
		{
			Code: "handover-blocked", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "A planned move is blocked",
				Meaning: "A planned move cannot finish, because no node can take over, or because nothing shows that the next node is " +
					"reachable. The old node keeps its route.",
				Advice: "Do not stop the old node. Repair a standby or the path to it, and then repeat the drain, switch or failback.",
			},
			Chinese: Text{
				Title:   "交接受阻",
				Meaning: "计划内切换无法完成：没有继任节点，或未能证实其可达，原节点因此保留路由。",
				Advice:  "不要停止原节点。修复继任节点或通往它的路径，再重新执行 `drain`、`switch` 或 `failback`。",
			},
			Links: []string{"reference/path-probes.md#handover"},
		},
		{
			Code: "stepped-down", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: []Rule{serviceOutage(), nodeFault(), {SameServiceAndNode, []string{"route-refused"}}},
			Grade:   GradeProblem, Command: explainService + " # and after the repair: rhid failback",
			English: Text{
				Title:   "A node has stepped down",
				Meaning: "The node's attempt to serve every site has failed, so it has stepped down and is only a last resort.",
				Advice: "Check the node's firewall, its listener on the VIP, and the routers' ports and " +
					"filters. Then run `rhid failback` for the service.",
			},
			Chinese: Text{
				Title:   "节点已退位",
				Meaning: "该节点未能服务所有站点，因此已退位，只作为最后的选择。",
				Advice: "检查其防火墙、VIP 上的监听，以及路由器的端口和过滤；" +
					"然后执行 `rhid failback SERVICE`。",
			},
			Links: []string{"reference/failure-cases.md#a-black-hole"},
			Variants: []Variant{{
				Cause: CauseHostFirewall, Grade: GradeProblem,
				Command: "nft list ruleset # or iptables-save; on that node, admit the service's ports",
				English: "New connections fail at that node. The likely cause is its firewall, so look for the rule with `nft list " +
					"ruleset` or `iptables-save`. If there is none, check the way back to the clients. Then run `rhid failback` for the " +
					"service.",
				Chinese: "新连接在该节点上失败。可能的原因是其防火墙，" +
					"请用 `nft list ruleset` 或 `iptables-save` 查找相应" +
					"规则；若没有，请检查返回客户端的路径。" +
					"然后执行 `rhid failback SERVICE`。",
			}, {
				Cause: CauseNoListener, Grade: GradeProblem,
				Command: "ss -ltun # on that node, something must listen on the VIP or on all addresses",
				English: "Nothing listens on a port of the service at that node. Start the server, or have it listen on the VIP or on all " +
					"addresses.",
				Chinese: "该节点上服务的某个端口没有监听。请启动服务器，或让它监听 VIP 或所有地址。",
			}, lossyLinkVariant(), conntrackFullVariant()},
		},
		{
			Code: "move-undone", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "A move was undone",
				Meaning: "The service was unreachable at the new node, so the old node has taken it back, even if it is drained.",
				Advice:  "Do not stop the old node. Repair the new node, or repeat the command to try another one.",
			},
			Chinese: Text{
				Title:   "切换已撤销",
				Meaning: "服务在继任节点上不可达，原节点已将其收回，即使它已被排空。",
				Advice:  "不要停止原节点。修复继任节点，或重复该命令以尝试下一个节点。",
			},
		},
		{
			Code: "client-watch-off", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "Clients cannot be watched",
				Meaning: "The kernel does not show rhid the clients' packets, so lost probes alone can move a service.",
				Advice:  "Grant the permission or raise the limit that the alarm names.",
			},
			Chinese: Text{
				Title:   "无法观察客户端",
				Meaning: "内核不允许 rhid 观察客户端的报文，因此仅凭探测丢失就可能触发切换。",
				Advice:  "授予告警指出的权限，或提高告警指出的限制。",
			},
		},
		{
			Code: "probes-filtered", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeWarning, Command: "{admit-ports} && " + acceptFromNodes("udp", "{probe-port}"),
			English: Text{
				Title: "Probes are filtered",
				Meaning: "Path probes or service probes are lost, but nothing shows that the service fails. rhid therefore notices fewer " +
					"faults, and notices them later. Once new connections have completed, rare failures neither move the service nor page.",
				Advice: "The likely cause is a firewall or a rate limit, on a host or a router. Let the probes through it. If only a " +
					"site's single node has lost them, test from that site, because its clients may fail too.",
			},
			Chinese: Text{
				Title: "探测被过滤",
				Meaning: "路径探测或服务探测丢失，但没有迹象表明服务故障。rhid 能发现的故障因此更少、更晚。" +
					"一旦有新连接建立成功，零星的失败既不会引起切换，也不会发出严重告警。",
				Advice: "可能的原因是主机或路由器上的防火墙或限速规则，请在其中放行探测。" +
					"若只有某站点唯一的节点丢失探测，该站点的客户端也可能失败，请从那里测试。",
			},
			Links: []string{"how-to/firewall.md"},
			Variants: []Variant{{
				Cause: CausePortsLost, Grade: GradeWarning,
				Command: "{admit-ports} # on each node, with every node's uplink address; or exempt those from the rate limit, such as ufw limit",
				English: "Only the service probes are lost, at the TCP port that the alarm names. The likely cause is a rate limit, " +
					"such as `ufw limit`, or an allow list, on a host or a router. Exempt the nodes' uplink addresses from it.",
				Chinese: "只有发往告警所指 TCP 端口的服务探测丢失。" +
					"可能的原因是主机或路由器上的限速规则（如 `ufw limit`）或白名单，" +
					"请在其中豁免各节点的上联地址。",
			}},
		},
		{
			Code: "port-refused", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: causesOfImpairedService(),
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "A port refuses connections",
				Meaning: "A port in `ports` has refused every service probe since the daemon started, or the active node has no listener " +
					"for it and no client has come.",
				Advice: "Start the listener on the VIP, or correct the service's `ports`.",
			},
			Chinese: Text{
				Title:   "端口拒绝连接",
				Meaning: "自守护进程启动以来，`ports` 中的某个端口拒绝了所有服务探测；或者主节点没有监听该端口，且没有客户端到来。",
				Advice:  "在 VIP 上启动监听，或修正 `ports`。",
			},
		},
		{
			Code: "traffic-not-shared", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "Traffic is not divided as asked",
				Meaning: "Path probes show that the routers do not divide the traffic as a shift or `failback.ramp` asks.",
				Advice:  "Enable weighted multipath on the routers, or end the shift with `rhid switch SERVICE --auto`.",
			},
			Chinese: Text{
				Title:   "流量未按比例分担",
				Meaning: "路径探测表明，路由器没有依照按比例切流或 `failback.ramp` 要求的比例分配流量。",
				Advice:  "启用加权多路径，或用 `rhid switch SERVICE --auto` 结束切流。",
			},
			Links: []string{"how-to/groups.md#shift-a-share-of-traffic"},
		},
		{
			Code: "line-unstable", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "The WAN link between two sites keeps failing",
				Meaning: "All nodes of another site have been unreachable for a moment, three times or more. A gap of up to a second " +
					"moves no service. The alarm ends 30 s after the last gap.",
				Advice: "Ask the network team to check the WAN link, and the routers at its ends.",
			},
			Chinese: Text{
				Title:   "站点间线路反复中断",
				Meaning: "另一站点的所有节点同时短暂失联，已达三次或以上。不超过一秒的中断不会引起切换。最后一次中断 30 秒后告警结束。",
				Advice:  "请网络团队检查该线路及其两端的路由器。",
			},
			Links: []string{"reference/failure-cases.md#the-wan-link-is-interrupted"},
		},
		{
			Code: "node-dead", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: reachNode,
			English: Text{
				Title:   "A node does not respond",
				Meaning: "A node's heartbeat is lost. Other nodes take over its services if they can.",
				Advice:  "Check the node's host, and then the network between the nodes.",
			},
			Chinese: Text{
				Title:   "节点失联",
				Meaning: "某节点的心跳丢失。若有其他节点可用，则由它们接管其服务。",
				Advice:  "先检查主机，再检查节点之间的网络。",
			},
			Variants: []Variant{{
				Cause: CauseSiteLost, Grade: GradeProblem, Command: "rhid status # shows which nodes serve meanwhile",
				EnglishTitle: "A site is lost", ChineseTitle: "站点失联",
				English: "No node of that site responds, so check the site's power and network first. If the site is running, check the " +
					"links and firewalls between the sites.",
				Chinese: "该站点的所有节点都没有响应，请先检查站点的供电和网络。若站点仍在运行，请检查站点之间的链路和防火墙。",
			}},
		},
		{
			Code: "node-absent", Severity: Warning, Scope: ClusterWide, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"wrong-key", "wrong-identity", "wrong-cluster", "protocol-version"}}},
			Grade:   GradeOwnCheck, Command: reachNode,
			English: Text{
				Title: "A node is absent for a long time",
				Meaning: "For 15 minutes, rhid has been stopped on a node or has not been heard from there, so that node can take " +
					"nothing over. The alarm is not raised while the node or its site is drained.",
				Advice: "Start rhid on that host. If it does not start, `journalctl -u rhid` there says why. If the host is meant " +
					"to stay away, run `rhid drain node:NAME` on another node, or remove it from the configuration.",
			},
			Chinese: Text{
				Title:   "节点长时间不在线",
				Meaning: "某节点上的 rhid 已停止或一直没有消息，已达 15 分钟，该节点无法接管任何服务。节点或其站点处于排空状态时不产生此告警。",
				Advice: "在该主机上启动 rhid。若无法启动，在其上执行 `journalctl -u rhid` 查看原因。若该主机需要长期停机，" +
					"请在另一个节点上执行 `rhid drain node:NAME`，或将其从配置中删除。",
			},
		},
		{
			Code: "isolated", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: "ip -brief address; nft list ruleset # is the uplink up, and TCP and UDP port {gossip-port} open?",
			English: Text{
				Title:   "The node is isolated",
				Meaning: "This node reaches no other node. Until it does, a split brain is possible.",
				Advice:  "Check the node's network, and that the gossip port (7946 by default) is open for UDP and TCP.",
			},
			Chinese: Text{
				Title:   "孤立",
				Meaning: "本节点联系不到任何其他节点。恢复之前可能发生脑裂。",
				Advice: "检查本节点的网络，" +
					"并确认 gossip 端口（默认 7946）的 UDP 和 TCP 均已放行。",
			},
			Links: []string{"how-to/cluster.md#split-brain"},
			Variants: []Variant{
				{
					Cause: CauseCutOff, Grade: GradeProblem,
					Command: "ip -brief address # the host must have the node's address, and its uplink must be up",
					English: "The host has lost its address or its routers too, so the fault is probably at the host or its switch. Check " +
						"its uplink, and that it still has the node's address.",
					Chinese: "该主机同时失去了自己的地址或路由器，因此故障很可能在主机本身或其交换机。" +
						"请检查其上联链路，并确认它仍有本节点的地址。",
				},
			},
		},
		{
			Code: "neighbour-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"link-down"}}},
			Grade:   GradeProblem, Command: compareRouter,
			English: Text{
				Title: "A router session is down",
				Meaning: "A router session is down, or has flapped and is not stable yet. The alarm is also raised if the local FRR or BIRD " +
					"is not running, has no OSPF adjacency, or is in a stub area.",
				Advice: "If the alarm says that FRR or BIRD is not running, start it on that host. If the session has worked before, " +
					"check the router and the link to it. Otherwise compare the router's configuration with that of `rhid config " +
					"router`.",
			},
			Chinese: Text{
				Title: "邻居会话断开",
				Meaning: "与路由器的会话中断，或震荡后尚未稳定；也可能是本机的 FRR 或 BIRD 未运行、没有 OSPF 邻接关系，" +
					"或位于末梢区域。",
				Advice: "若告警指出 FRR 或 BIRD 未运行，请在该主机上启动它。若会话此前正常，" +
					"请检查路由器及通往它的链路；" +
					"否则请对照 `rhid config router` 的输出检查路由器配置。",
			},
			Links: []string{"how-to/bgp.md#sessions", "how-to/ospf.md#read-back"},
			Variants: []Variant{{
				Cause: CauseNoAdjacency, Grade: GradeProblem,
				Command: "rhid config router --via kernel # compare with the routing daemon's and the router's configuration",
				English: "Run `rhid doctor`, which shows how far the OSPF adjacency gets. The host and the router must agree on the key, " +
					"area, timers, network type and MTU, and firewalls must pass IP protocol 89.",
				Chinese: "执行 `rhid doctor`，查看 OSPF 邻接停在哪一步。主机与路由器的密钥、区域、定时器、网络类型和 MTU 必须一致，" +
					"防火墙须放行 IP 协议 89。",
			}},
		},
		{
			Code: "bfd-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameRouter, []string{"neighbour-down"}}},
			Grade:   GradeProblem, Command: compareRouter,
			English: Text{
				Title:   "A BFD session is down",
				Meaning: "The BFD session with a router is down, so the router notices a dead host later.",
				Advice: "If the session has worked before, check the router and the link to it. Otherwise check that the router has " +
					"BFD enabled for this node, with the same key.",
			},
			Chinese: Text{
				Title:   "BFD 断开",
				Meaning: "与路由器的 BFD 会话中断，路由器发现主机故障的时间因此变长。",
				Advice: "若会话此前正常，请检查路由器及通往它的链路；否则请确认路由器已为本节点启用 BFD，" +
					"且密钥一致。",
			},
			Links: []string{"how-to/bgp.md#bfd"},
		},
		{
			Code: "link-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A link is down",
				Meaning: "A tracked link is down, or loses more packets than its threshold allows.",
				Advice:  "Repair the link that the alarm names.",
			},
			Chinese: Text{
				Title:   "链路故障",
				Meaning: "被跟踪的链路中断，或丢包超过阈值。",
				Advice:  "修复告警指出的链路。",
			},
			Links: []string{"how-to/health.md#links-and-overload"},
		},
		{
			Code: "link-full", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "A link stays full",
				Meaning: "A link has been above the limit of its `load` check for 3 minutes, so shedding has not relieved it.",
				Advice: "Find out what fills the link, and limit that traffic or add capacity. `rhid status names` shows whether " +
					"the link sheds clients, and which other links are busy.",
			},
			Chinese: Text{
				Title:   "链路持续满载",
				Meaning: "链路超过其 `load` 检查的上限已达 3 分钟，分流未能缓解。",
				Advice:  "查明占满链路的流量，限制该流量或扩容。`rhid status names` 会显示该链路是否在分流，以及还有哪些链路繁忙。",
			},
			Links: []string{"how-to/dns-load.md#when-another-link-fills"},
		},
		{
			Code: "overloaded", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "The node is overloaded",
				Meaning: "The node is overloaded, and takes over no more services. With the cause `stalled`, its daemon has had no CPU time " +
					"for 2 s or more, and the alarm ends 45 s after the last such stall.",
				Advice: "Add nodes, or move a service away with `rhid switch`.",
			},
			Chinese: Text{
				Title:   "过载",
				Meaning: "节点过载，不再接管更多服务。若原因为 `stalled`，则是其守护进程有 2 秒或更久未获得 CPU 时间；告警在最后一次停顿 45 秒后结束。",
				Advice:  "增加节点，或用 `rhid switch` 迁走服务。",
			},
			Variants: []Variant{{
				Cause: CauseStalled, Grade: GradeProblem,
				Command:      "vmstat 1 10 # on that node; look at the columns r, si, so and st",
				EnglishTitle: "The host stalls", ChineseTitle: "主机停顿",
				English: "Look for a lack of CPU time or memory on that host, and for snapshots or migrations of its virtual machine. " +
					"To the other nodes and the routers, a stall looks like a fault of the network, so it can move services.",
				Chinese: "请排查该主机是否缺少 CPU 时间或内存，以及其虚拟机是否在做快照或迁移。在其他节点和路由器看来，停顿与网络故障无异，因此可能引起服务切换。",
			}},
		},
		{
			Code: "lost-again", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "A VIP is removed repeatedly",
				Meaning: "A VIP or its route has vanished at least three times, and rhid has restored it each time.",
				Advice: "Look for a script, `systemd-networkd` or another daemon that flushes addresses or routes. `rhid events` shows when " +
					"it happened, and for how long.",
			},
			Chinese: Text{
				Title:   "反复丢失",
				Meaning: "VIP 或其路由已消失三次或更多，每次都由 rhid 恢复。",
				Advice: "`rhid events` 显示发生时间和持续时长。" +
					"排查会清除地址或路由的脚本、`systemd-networkd` 或其他守护进程。",
			},
		},
		{
			Code: "server-down", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: []Rule{{SameNode, []string{"isolated", "link-down"}}},
			Grade:   GradeWarning, Command: "rhid status servers",
			English: Text{
				Title: "A backend server is down",
				Meaning: "HAProxy's check of a backend server has failed for 20 s, or the service has no active server left. " +
					"A server that is in maintenance, draining or has the weight 0 raises no alarm.",
				Advice: "Call the team that runs the server. `rhid status servers` shows its address, and which servers carry the clients.",
			},
			Chinese: Text{
				Title:   "后端服务器故障",
				Meaning: "HAProxy 对某台后端服务器的检查已失败 20 秒，或该服务除备份外已没有可用的服务器。处于维护、排空状态或权重为 0 的服务器不会触发告警。",
				Advice:  "请联系负责该服务器的团队。`rhid status servers` 会显示它的地址，以及目前由哪些服务器承载客户端。",
			},
			Links: []string{"how-to/load-balancers.md#see-the-servers"},
			Variants: []Variant{{
				Cause: CauseOneNode, Grade: GradeProblem, Command: "rhid status servers # then test that address from this node",
				EnglishTitle: "One node cannot reach a server", ChineseTitle: "某个节点连不上后端服务器",
				English: "The server probably works. Check this node's route to it and its firewall, and whether the server admits this node.",
				Chinese: "该服务器很可能是正常的。请检查本节点到它的路由和防火墙，以及该服务器是否放行本节点。",
			}},
		},
		{
			Code: "degraded", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: explainService,
			English: Text{
				Title: "A service needs attention",
				Meaning: "The service's health checks pass on this node, but with a warning, for example because an answer is slow, " +
					"only backup servers are left, or a certificate expires soon.",
				Advice: "Repair what the health check reports. `rhid checks` shows its latest results.",
			},
			Chinese: Text{
				Title:   "健康检查有警告",
				Meaning: "服务的健康检查在本节点通过，但带有警告，例如应答缓慢、只剩备用服务器，或证书即将过期。",
				Advice:  "修复健康检查报告的问题。`rhid checks` 会显示最近的检查结果。",
			},
			Variants: []Variant{clientsLostVariant()},
		},
		{
			Code: "blind", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "Health checks cannot run",
				Meaning: "This node cannot run a health check, because it is out of file descriptors, memory or ports, or because its " +
					"firewall is reloading, or HAProxy serves its clients but gives no statistics. The check keeps its last state.",
				Advice: "Free the resource that the alarm names, or let the firewall finish its reload. For HAProxy, the alarm says how " +
					"to get the statistics back. Do that soon, because rhid cannot see a server fail meanwhile.",
			},
			Chinese: Text{
				Title:   "无法检查",
				Meaning: "本节点因文件描述符、内存或端口耗尽，防火墙正在重新加载，或 HAProxy 仍在服务客户端却不提供统计数据，而无法执行健康检查。该检查保持上一次的状态。",
				Advice:  "释放告警指出的资源，或等待防火墙重新加载完成。若是 HAProxy，告警会说明如何恢复统计数据。请尽快处理，因为在此期间 rhid 看不到服务器故障。",
			},
			Links:    []string{"how-to/firewall.md#reloads", "how-to/load-balancers.md#when-the-proxy-does-not-answer"},
			Variants: []Variant{lostSocketVariant()},
		},
		{
			Code: "drill-failed", Severity: Warning, Scope: OneNode, Headline: Healthy, FromDrift: false,
			Follows: nil,
			Grade:   GradeWarning, Command: "rhid drill report",
			English: Text{
				Title: "A drill has failed",
				Meaning: "A standby did not serve in a drill, or `rhid drill next` was aborted, missed its RTO or left a service on the standby. " +
					"A real failover may fail too. Scheduled drills go on with the other standbys.",
				Advice: "Read `rhid drill report ID`, and repair the cause. Then repeat the drill with `rhid drill retry --why REASON`.",
			},
			Chinese: Text{
				Title:   "演练失败",
				Meaning: "备用节点在演练中未能提供服务，或 `rhid drill next` 被中止、未达到 RTO、有服务未切回。真实的故障切换也可能失败。定时演练会继续测试其他备用节点。",
				Advice:  "查看 `rhid drill report ID` 并排除原因，然后执行 `rhid drill retry --why REASON` 重做该演练。",
			},
			Links: []string{"how-to/schedules.md#when-a-drill-fails"},
		},
	}
}
