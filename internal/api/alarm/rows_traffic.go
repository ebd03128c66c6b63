package alarm

// trafficRows returns the alarms about lost or diverted traffic.
//
//nolint:funlen // a table
func trafficRows() []Row {
	return []Row{
		{
			Code: "no-holder", Severity: Critical, Scope: ClusterWide, Headline: Outage, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "No node announces the service",
				Meaning: "No router has a route from any node, so clients cannot reach the service.",
				Advice: "The alarm names each node's fault. If a node has failed, repair the service there. If it is unable to announce, " +
					"check its router session, and with OSPF whether the host's prefix list permits the VIP. " +
					"If the whole service is drained, run `rhid undrain`.",
			},
			Chinese: Text{
				Title:   "无节点发布",
				Meaning: "服务中断：没有路由器收到任何节点的路由，客户端无法访问。",
				Advice: "告警列出了每个节点的故障。节点故障时，修复其上的服务；无法发布时，检查它与路由器的会话，" +
					"使用 OSPF 时还要检查主机的前缀列表是否允许该 VIP；整个服务已排空时，执行 `rhid undrain`。",
			},
			Variants: []Variant{{
				Cause: CauseChecksFail, Grade: GradeProblem, Command: explainService,
				EnglishTitle: "The service fails on every node", ChineseTitle: "所有节点故障",
				English: "The health checks fail on every node. The likely causes are the application, the network between the nodes " +
					"and its servers, or a wrong check. `rhid explain` names the check. The route returns by itself.",
				Chinese: "所有节点的健康检查都失败。可能的原因是应用本身、节点与其服务器之间的网络，" +
					"或检查配置有误。`rhid explain` 会指出是哪个检查。路由会自动恢复。",
			}, lostSiteVariant()},
		},
		{
			Code: "all-down", Severity: Critical, Scope: ClusterWide, Headline: Outage, FromDrift: true,
			Follows: []Rule{{SameService, []string{"no-holder"}}},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "The service fails on every node",
				Meaning: "The health checks fail on every node, and `all_down: keep` or `max_withdrawals` keeps a route. Clients are served " +
					"only if the checks are wrong.",
				Advice: "The likely causes are the application, the network between the nodes and its servers, or a wrong check. " +
					"`rhid explain` names the check.",
			},
			Chinese: Text{
				Title: "所有节点故障",
				Meaning: "所有节点的健康检查都失败，路由因 `all_down: keep` 或 `max_withdrawals` 而保留。" +
					"只有检查本身有误时，客户端才仍能得到服务。",
				Advice: "可能的原因是应用本身、节点与其服务器之间的网络，或检查配置有误。" +
					"`rhid explain` 会指出是哪个检查。",
			},
		},
		{
			Code: "vip-unreachable", Severity: Critical, Scope: ClusterWide, Headline: Unreachable, FromDrift: true,
			Follows: []Rule{{SameService, []string{"no-holder", "all-down", "proxy-full", "clients-failing"}}},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "The VIP is unreachable",
				Meaning: "A VIP is announced, but the path probes or service probes of the named nodes get no answer. Clients behind those " +
					"nodes' routers probably have no service.",
				Advice: "Follow the VIP's route from those routers. If they have none, check the active node's BGP session or OSPF " +
					"adjacency, and then compare the routing configuration with the output of `rhid config router`. " +
					"If clients do reach the VIP, look for a new firewall rule that drops the probes.",
			},
			Chinese: Text{
				Title:   "VIP 不可达",
				Meaning: "VIP 已发布，但所列节点的路径探测或服务探测没有应答：其路由器后面的客户端很可能无法访问。",
				Advice: "从这些路由器逐跳检查 VIP 的路由；若没有该路由，请检查主节点的 BGP 会话或 OSPF 邻接，" +
					"再将路由配置与 `rhid config router` 的输出对比。" +
					"若客户端其实能访问，则是新的防火墙规则同时丢弃了两种探测。",
			},
			Links: []string{"reference/path-probes.md", "how-to/routers.md#change-a-router-that-is-in-service"},
			Variants: []Variant{{
				Cause: CauseNothingArrives, Grade: GradeProblem, Command: explainService,
				English: "Nothing arrives at the port, neither service probes nor clients, so check the access lists of the routers and " +
					"firewalls in front of the nodes. If a new rule drops only the probes, the alarm ends with the first client.",
				Chinese: "该端口收不到任何报文，服务探测和客户端都没有到达，请检查节点前面的路由器和防火墙的访问列表。" +
					"若新规则只丢弃探测，第一个客户端到达后告警即结束。",
			}, {
				Cause: CausePortsLost, Grade: GradeProblem, Command: explainService,
				English: "The route works, and only a port gets no answer. The alarms `stepped-down` say what each node has seen. If its " +
					"clients' connections failed, check the host's firewall and the listener. If no packet arrived, check the routers.",
				Chinese: "路由正常，只是端口没有应答。`stepped-down` 告警给出了各节点看到的情况：若客户端的连接失败，" +
					"请检查主机防火墙和监听；若没有报文到达，请检查路由器。",
			}, hostFirewallVariant(), noListenerVariant(), lostSiteVariant(), routersVariant(), conntrackFullVariant()},
		},
		{
			Code: "clients-failing", Severity: Critical, Scope: ClusterWide, Headline: ClientsFail, FromDrift: false,
			Follows: []Rule{{SameService, []string{"no-holder", "all-down", "proxy-full"}}},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title:   "Clients fail to connect",
				Meaning: "Connections fail at the node, or a steady share of them on the way there. The alarm lasts if no move can help.",
				Advice: "On that node, check the listener on the port that the alarm names, the host's firewall and the return route. " +
					"If every node has stepped down, rhid may leave the service where some clients work. After a repair, run " +
					"`rhid failback` to try the nodes again.",
			},
			Chinese: Text{
				Title:   "客户端连接失败",
				Meaning: "连接在该节点上失败，或有固定比例的连接在途中失败。切换无济于事时，告警会持续。",
				Advice: "告警给出了端口。检查其监听、主机防火墙和回程路由。若所有节点都已退位，rhid 可能让服务留在仍有部分客户端可用的节点上。" +
					"修复后执行 `rhid failback`，重新尝试各节点。",
			},
			Links:    []string{"reference/failure-cases.md#what-the-clients-decide"},
			Variants: append(failingClientVariants(), flappingVariant(), partialLossVariant(), lossyLinkVariant(), conntrackFullVariant()),
		},
		{
			Code: "proxy-full", Severity: Critical, Scope: ClusterWide, Headline: ClientsFail, FromDrift: false,
			Follows: []Rule{{SameService, []string{"no-holder", "all-down"}}},
			Grade:   GradeProblem, Command: explainService,
			English: Text{
				Title: "The proxy is full or hangs",
				Meaning: "New connections fail because the listener's accept queue is full, or a health check finds the server full. " +
					"The service stays on the node. If no client is seen to be served, the proxy may hang instead.",
				Advice: "Ask the proxy whether it still works. If it answers, raise its connection limit or shed load. If it does not, " +
					"restart it, or move the service with `rhid switch`. A `haproxy` check tells the two apart, and leaves a hung HAProxy.",
			},
			Chinese: Text{
				Title:   "代理连接已满或已挂起",
				Meaning: "监听队列已满，或健康检查发现服务器已满，新连接失败。服务不切换。若看不到任何客户端得到服务，代理也可能已挂起。",
				Advice: "先确认代理是否仍在工作。若有应答，请提高其连接上限或降低负载；若没有，请重启它，或用 `rhid switch` 迁走服务。" +
					"`haproxy` 检查能区分这两种情况，并让服务离开已挂起的 HAProxy。",
			},
			Variants: []Variant{{
				Cause: CauseFull, Grade: GradeProblem, Command: explainService,
				EnglishTitle: "The proxy is full", ChineseTitle: "代理连接已满",
				English: "The proxy still works, so raise its connection limit, or shed load. A move would reset every connection and " +
					"fill the next node.",
				Chinese: "代理仍在工作，请提高其连接上限，或降低负载。切换会重置所有连接，并把下一个节点也占满。",
			}},
			Links: []string{"how-to/health.md#a-full-server"},
		},
		{
			Code: "dns-name-down", Severity: Critical, Scope: ClusterWide, Headline: Outage, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "No site serves the name",
				Meaning: "Every site of a DNS name is down. Clients still get an answer.",
				Advice:  "In one of the sites, repair the service or link that the alarm names.",
			},
			Chinese: Text{
				Title:   "域名无可用站点",
				Meaning: "某个域名的所有站点都不可用。客户端仍会得到应答。",
				Advice:  "在任一站点修复告警指出的服务或链路。",
			},
		},
		{
			Code: "vip-stranger", Severity: Critical, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title: "Another host announces the VIP",
				Meaning: "A router has a route to the VIP that no node of the cluster announces. It probably comes from an old " +
					"appliance or a separately configured host, but may be a hijack.",
				Advice: "Find the route's origin from the AS path or the OSPF router ID in the alarm, and withdraw the route there. " +
					"If that ID is a node's own, state it as the node's `router_id`.",
			},
			Chinese: Text{
				Title: "VIP 有外来路由",
				Meaning: "路由器上有一条并非由集群节点发布的 VIP 路由。它很可能来自旧设备或另行配置的主机，" +
					"也可能是路由劫持。",
				Advice: "根据告警中的 AS 路径或 OSPF 路由器 ID 找到源头，并在那里撤销路由。若该 ID 属于某个节点，请把它写入该节点的 `router_id`。",
			},
		},
		{
			Code: "vip-split", Severity: Critical, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeProblem, Command: readRunbook,
			English: Text{
				Title:   "Part of a VIP block is diverted",
				Meaning: "A router has a more specific route into a VIP block from another origin, which diverts that part's traffic.",
				Advice:  "Find the route's origin from the AS path in the alarm, and withdraw the route there.",
			},
			Chinese: Text{
				Title:   "VIP 被拆分",
				Meaning: "路由器上有来自其他源头、落在 VIP 网段内的更具体路由，这部分流量被引走。",
				Advice:  "根据告警中的 AS 路径找到源头，并在那里撤销路由。",
			},
		},
		{
			Code: "vip-covered", Severity: Info, Scope: OneNode, Headline: Healthy, FromDrift: true,
			Follows: nil,
			Grade:   GradeWarning, Command: readRunbook,
			English: Text{
				Title: "A wider route covers the VIP",
				Meaning: "A router has a less specific route that covers a VIP. That route is harmless while the VIP is announced, but " +
					"attracts its traffic after a withdrawal.",
				Advice: "Narrow the covering prefix at its origin.",
			},
			Chinese: Text{
				Title:   "VIP 被大网段覆盖",
				Meaning: "路由器上有覆盖 VIP 的更短前缀。VIP 发布期间无害，撤销之后会吸引其流量。",
				Advice:  "在源头缩小该前缀。",
			},
		},
	}
}

// failingClientVariants returns the advice for each way in which clients fail at a node.
func failingClientVariants() []Variant {
	return append([]Variant{
		hostFirewallVariant(),
		routersVariant(),
		{
			Cause: CauseEveryFirewall, Grade: GradeProblem,
			Command: "nft list ruleset # or iptables-save; on each node, admit the port that the alarm names",
			English: "New connections fail at the active node, and every standby drops its standby probe, so the service stays. " +
				"The likely cause is a rule set that all hosts share. Run `nft list ruleset` or `iptables-save` on each " +
				"host, and admit the port for the VIP. If the firewall is meant to drop these clients, open the port to the " +
				"nodes' addresses instead.",
			Chinese: "新连接在主节点上失败，且所有备节点都丢弃备节点探测，因此服务不切换。" +
				"可能的原因是各主机共用的防火墙规则。" +
				"请在每台主机上执行 `nft list ruleset` 或 `iptables-sav" +
				"e`，并为 VIP 放行该端口。若防火墙本就应丢弃这些客户端，" +
				"请改为对各节点的地址开放该端口。",
		},
		noListenerVariant(),
		{
			Cause: CauseNoReturn, Grade: GradeProblem,
			Command: "ip route # on the active node, follow the route back to the clients",
			English: "The node's answers leave and nothing comes back, so check the route back to the clients, and whether a router or " +
				"firewall on it drops packets from the VIP.",
			Chinese: "节点的应答已发出，但没有任何回应。请检查返回客户端的路由，以及沿途的路由器或防火墙是否丢弃源地址为 VIP 的报文。",
		},
		{
			Cause: CauseUnanswered, Grade: GradeProblem,
			Command: "nft list ruleset # or iptables-save; on each node, admit the UDP port that the alarm names",
			English: "Datagrams arrive at the host, and reach no socket or get no answer. Check that the host's firewall admits the UDP " +
				"port, and that the server answers these clients.",
			Chinese: "数据报已到达主机，但没有交给套接字，或没有得到应答。请检查主机防火墙是否放行该 UDP 端口，以及服务器是否应答这些客户端。",
		},
		{
			Cause: CauseWrongSource, Grade: GradeProblem,
			Command: "ss -lun # the server must be bound to the VIP, or answer from the address that was asked",
			English: "The UDP server answers from the host's own address, and clients discard such answers. Bind it to the VIP, or have it " +
				"answer from the address that was asked. For Unbound, set `interface-automatic: yes`.",
			Chinese: "UDP 服务器用主机自己的地址应答，客户端会丢弃这样的应答。请把它绑定到 VIP，或让它用被请求的地址应答。" +
				"Unbound 需设置 `interface-automatic: yes`。",
		},
	}, behindProxyVariants()...)
}

func hostFirewallVariant() Variant {
	return Variant{
		Cause: CauseHostFirewall, Grade: GradeProblem,
		Command: "nft list ruleset # or iptables-save; on each node, admit the port that the alarm names",
		English: "SYNs arrive and get no answer, although the listener is there. The likely cause is the host's firewall, so " +
			"check it with `nft list ruleset` or `iptables-save`. It must admit the port for the VIP, on the standbys " +
			"too.",
		Chinese: "SYN 已到达，监听也存在，却没有应答。可能的原因是主机防火墙，" +
			"请用 `nft list ruleset` 或 `iptables-save` 检查。" +
			"它必须放行 VIP 的该端口，备节点也一样。",
	}
}

func noListenerVariant() Variant {
	return Variant{
		Cause: CauseNoListener, Grade: GradeProblem,
		Command: "ss -ltun # on the active node, something must listen on the VIP or on all addresses",
		English: "Nothing listens on the port at the VIP, as `ss -ltun` shows. Start the server, or have it listen on the VIP or on all " +
			"addresses. If the port is wrong, correct `ports` or `udp_ports`.",
		Chinese: "VIP 的该端口没有监听，可用 `ss -ltun` 确认。请启动服务器，或让它监听 VIP 或所有地址。若端口有误，请修正 `ports` 或 `udp_ports`。",
	}
}

// lostSiteVariant is the advice for an outage while a whole site is silent.
func lostSiteVariant() Variant {
	return Variant{
		Cause: CauseSiteLost, Grade: GradeProblem, Command: explainService,
		English: "No node of one site responds. That site has probably lost its power or its links, so check those first. " +
			"`rhid explain` shows why no remaining node serves the service.",
		Chinese: "某个站点的所有节点都没有响应，很可能是该站点断电或链路中断，请先检查这两项。" +
			"`rhid explain` 会显示其余节点为何没有提供该服务。",
	}
}

func flappingVariant() Variant {
	return Variant{
		Cause: CauseFlapping, Grade: GradeProblem, Command: explainService,
		English: "The service fails for a few seconds again and again, and no move has cured that. `rhid audit show` lists the times. " +
			"Look for a proxy or server that restarts at those times, and ask the network team for a link, gateway or session that flaps.",
		Chinese: "服务反复中断数秒，切换未能解决。`rhid audit show` 会列出各次的时间。" +
			"请检查这些时间是否有代理或服务器重启，并请网络团队查找发生抖动的链路、网关或会话。",
	}
}

func routersVariant() Variant {
	return Variant{
		Cause: CauseRouters, Grade: GradeProblem, Command: explainService,
		English: "The active node's gateway loses its probes, or its OSPF routes are gone. The likely cause is a router of " +
			"that LAN, and no node there could help then. Call the network team: the router that holds the hosts' " +
			"gateway address must be up and have its routes. `rhid explain` shows why no other site serves.",
		Chinese: "主节点经网关发出的探测丢失，或其 OSPF 路由已消失。可能的原因是该局域网的路由器，" +
			"此时局域网内的其他节点也无济于事。" +
			"请联系网络团队：持有主机网关地址的路由器必须正常运行并且有路由。" +
			"`rhid explain` 会显示其他站点为何没有提供该服务。",
	}
}
