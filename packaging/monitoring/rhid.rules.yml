# Alerts on rhid, for Prometheus. docs/how-to/monitoring.md explains them, and docs/reference/alarms.md says what to do.
#
# Every alert keeps the labels of your targets, and has the label cluster_id, which the nodes of one cluster share.
# The rules form one group, because each needs the results of those above it from the same evaluation.
groups:
  - name: rhid
    rules:
      # Part 1: which target belongs to which cluster.

      # The time at which each target last named its cluster. The rule reads its own results, so it remembers a target that
      # is down or has left service discovery, also across a restart of Prometheus. A single node is named after its target.
      # A target that has never named a cluster is known by its job, and has no cluster_id.
      - record: rhid:target:last_seen
        expr: |
          topk without (cluster_id, last_node) (1,
            timestamp(rhid_cluster_info{cluster_id!=""})
            or label_replace(timestamp(rhid_cluster_info{cluster_id=""}), "cluster_id", "$1", "instance", "(.*)")
            or last_over_time(rhid:target:last_seen{cluster_id!=""}[1d]) > time() - 90 * 86400)
          or ignoring (cluster_id, last_node) timestamp(up{job="rhid"})
          or ignoring (cluster_id, last_node) last_over_time(rhid:target:last_seen{cluster_id=""}[1d]) > time() - 7 * 86400
      # This is 1 for each target. Multiplying by it adds cluster_id to a series. The topk around each use keeps that
      # working in the five minutes after a restart of Prometheus, when a target may appear with an old and a new cluster_id.
      - record: rhid:target:info
        expr: group without (last_node) (rhid:target:last_seen)
      # This is the metric up, with the cluster of each target.
      - record: rhid:target:up
        expr: |
          up * ignoring (cluster_id, last_node) group_left (cluster_id, last_node)
            topk without (cluster_id, last_node) (1, rhid:target:last_seen) ^ 0
      # These targets have left service discovery within a week, and so has the rest of their cluster. A target that has only
      # got other labels does not count. Nor does one that Prometheus has had no time to scrape since it started.
      - record: rhid:target:vanished
        expr: |
          rhid:target:last_seen > time() - 7 * 86400
          unless on (job, instance) up
          unless on (cluster_id) rhid:target:up{cluster_id!=""}
          and on (job, instance) (count_over_time(rhid:target:up[4m]) or count_over_time(rhid:target:last_seen[90s] offset 90s))
      # This is 1 for a cluster of which no node answers. The three exceptions are a node of the cluster that answers, one that
      # answers under a new cluster_id because the first node was removed, and, for a target whose cluster is not known, any
      # node with the same labels.
      - record: cluster:silent:info
        expr: |
          group without (instance, last_node) (
            (rhid:target:up == 0 or rhid:target:vanished)
            unless on (cluster, cluster_id) rhid:target:up{cluster_id!=""} == 1
            unless on (cluster, last_node) rhid:target:up{last_node!=""} == 1)
          unless group without (instance, cluster_id, last_node) (rhid:target:up == 1)

      # Part 2: every node reports the whole cluster, so these rules merge the nodes' reports. The line "or ignoring (cluster_id)"
      # is for targets whose cluster is not known. Part 3 explains the lines with "cluster:silent:info".

      - record: cluster:rhid_alarms:max
        expr: |
          max without (instance) (
            rhid_alarms
              * ignoring (cluster_id, code) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_alarms)
      - record: cluster:rhid_service_state:max
        expr: |
          max without (instance) (
            rhid_service_state
              * ignoring (cluster_id, service, state) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_state)
      - record: cluster:rhid_service_holders:max
        expr: |
          max without (instance) (
            rhid_service_holders
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_holders)
      - record: cluster:rhid_service_holders_wanted:max
        expr: |
          max without (instance) (
            rhid_service_holders_wanted
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_holders_wanted)
      - record: cluster:rhid_service_standbys:max
        expr: |
          max without (instance) (
            rhid_service_standbys
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_standbys)
      - record: cluster:rhid_service_standbys_expected:max
        expr: |
          max without (instance) (
            rhid_service_standbys_expected
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_standbys_expected)
      - record: cluster:rhid_service_in_drill:min
        expr: |
          min without (instance) (
            rhid_service_in_drill
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_in_drill)
      - record: cluster:rhid_service_cannot_serve:max
        expr: |
          max without (instance) (
            rhid_service_cannot_serve
              * ignoring (cluster_id, service, node, reason) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_cannot_serve)
      - record: cluster:rhid_server_state:down
        expr: |
          max without (instance, role, state) (
            rhid_server_state{state="down"}
              * ignoring (cluster_id, service, backend, server, role, state) group_left (cluster_id)
                topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_server_state{state="down"})
      - record: cluster:rhid_service_handover:max
        expr: |
          max without (instance) (
            rhid_service_handover
              * ignoring (cluster_id, service, node, state) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_handover)
      - record: cluster:vip_unreachable:max
        expr: |
          max without (instance, state, node) (
            rhid_vip_path{state="unreachable"}
              * ignoring (cluster_id, service, vip, from_site, state, node) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_vip_path{state="unreachable"})
          or (cluster:vip_unreachable:max and ignoring (service, vip, from_site) cluster:silent:info)
      - record: cluster:rhid_vip_clients:max
        expr: |
          max without (instance, vip) (
            rhid_vip_clients
              * ignoring (cluster_id, service, node, vip, protocol, port, verdict) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_vip_clients)
          or (cluster:rhid_vip_clients:max and ignoring (service, node, protocol, port, verdict) cluster:silent:info)
      - record: cluster:rhid_service_keeps_failing:max
        expr: |
          max without (instance) (
            rhid_service_keeps_failing
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_service_keeps_failing)
      - record: cluster:rhid_intent_set_timestamp_seconds:max
        expr: |
          max without (instance) (
            rhid_intent_set_timestamp_seconds
              * ignoring (cluster_id, kind, subject) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_intent_set_timestamp_seconds)
      - record: cluster:rhid_outage_advice_info:max
        expr: |
          max without (instance) (
            rhid_outage_advice_info
              * ignoring (cluster_id, service, code, cause, advice) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid_outage_advice_info)
          or (cluster:rhid_outage_advice_info:max and ignoring (service, code, cause, advice) cluster:silent:info)
      # The advice for each outage. A node that knows the cause has better advice than one that does not.
      - record: cluster:outage_advice:info
        expr: cluster:rhid_outage_advice_info:max{cause!=""} or ignoring (code, cause, advice) cluster:rhid_outage_advice_info:max
      # This is 1 while a node has evidence that the service's clients are served. It is 0 while the service is down or
      # unverified, and while its cluster is silent.
      - record: cluster:service_served:bool
        expr: |
          max without (state) (cluster:rhid_service_state:max{state=~"up|degraded"})
          or 0 * max without (state) (cluster:rhid_service_state:max)
          or (0 * cluster:service_served:bool and ignoring (service) cluster:silent:info)

      # Part 3: the signs of an outage, and how long it lasts. Labels that differ within a cluster, such as a site, split the results
      # of part 2. A rule that needs all nodes to agree therefore has "unless on (cluster, cluster_id, service)", which asks the other parts.
      #
      # A failed scrape removes a target's series at once, which would restart an alert's wait. A rule that ends with
      # "cluster:silent:info" therefore keeps its last result while no node answers.

      # A service that a rollout adds has no route until its main node is reloaded. No node calls it down meanwhile.
      - record: cluster:no_holder:info
        expr: |
          group without () (cluster:rhid_service_holders:max == 0) and cluster:rhid_service_holders_wanted:max > 0
          unless cluster:service_served:bool == 1
          unless on (cluster, cluster_id, service) cluster:rhid_service_holders:max{cluster_id!=""} > 0
          unless (max without (state) (cluster:rhid_service_state:max{state="unverified"}) == 1
            unless max without (state) (cluster:rhid_service_state:max{state="down"}) == 1)
          or (cluster:no_holder:info and ignoring (service) cluster:silent:info)
      # A service is down, and no operator has drained it.
      - record: cluster:service_down:info
        expr: |
          max without (state) (cluster:rhid_service_state:max{state="down"}) and cluster:rhid_service_holders_wanted:max > 0
          unless cluster:service_served:bool == 1
          unless on (cluster, cluster_id, service) cluster:service_served:bool{cluster_id!=""} == 1
          or (cluster:service_down:info and ignoring (service) cluster:silent:info)
      - record: cluster:critical_alarm:info
        expr: |
          group without () (cluster:rhid_alarms:max{code=~"all-down|dns-name-down|vip-stranger|vip-split"} > 0)
          or (cluster:critical_alarm:info and ignoring (code) cluster:silent:info)
      # This is 1 while there is any sign of an outage. It has the label service, or else the code of an alarm.
      # Only one node may see a sign, so the last result also stays for a minute after any node has stopped answering.
      - record: cluster:outage_seen:info
        expr: |
          group by (cluster, cluster_id, service) (
            cluster:no_holder:info or cluster:service_down:info or cluster:vip_unreachable:max
            or cluster:rhid_vip_clients:max{verdict=~"failing|overloaded"} or cluster:rhid_service_keeps_failing:max
            or cluster:outage_advice:info{code=~"all-down|proxy-full|clients-failing"})
          or group by (cluster, cluster_id, code) (cluster:critical_alarm:info)
          or (cluster:outage_seen:info
            and on (cluster, cluster_id) (cluster:silent:info or (rhid:target:up == 0 and max_over_time(rhid:target:up[1m]) == 1)))
      # An outage lasts until 15 s after its last sign, because the signs pause while rhid tries the next node.
      - record: cluster:outage:info
        expr: max_over_time(cluster:outage_seen:info[15s])
      # These alerts have paged for an outage that still lasts. Each of them goes on firing with the labels that it paged with,
      # because Alertmanager would take other labels for the end of one outage and the beginning of another.
      # keep_firing_for would need Prometheus 2.42, and would neither keep the labels nor outlast a long silence.
      - record: cluster:paged:info
        expr: |
          group without (alertstate, severity) (ALERTS{alertstate="firing",severity="critical",alertname=~"Rhid.*"})
          and on (cluster, cluster_id, service) cluster:outage:info
      # How often each node has replaced a failed node of a service. Planned moves and drills are no failovers.
      - record: rhid:service_failovers:increase15m
        expr: increase(rhid_service_failovers_total[15m]) > 0
      - record: cluster:service_failovers:increase15m
        expr: |
          sum without (instance) (
            rhid:service_failovers:increase15m
              * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
            or ignoring (cluster_id) rhid:service_failovers:increase15m)

      # Part 4: the alerts.

      - alert: RhidClusterDown
        expr: cluster:silent:info
        for: 20s
        labels: {severity: critical}
        annotations:
          summary: "no node of the cluster{{ with $labels.cluster_id }} {{ . }}{{ end }} answers; its services are probably down"
          description: Check the hosts and the network to them. On a host that is running, run "systemctl status rhid".
      - alert: RhidNoHolder
        expr: cluster:no_holder:info or ignoring (alertname) cluster:paged:info{alertname="RhidNoHolder"}
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }}: no router has a route of any host, and no client reaches it"
          description: &advice >-
            {{ with printf "cluster:outage_advice:info{cluster=%q,cluster_id=%q,service=%q}" $labels.cluster $labels.cluster_id $labels.service | query -}}
            {{ . | first | label "advice" }}{{ else }}Run "rhid explain {{ $labels.service }}" on any node for the advice.{{ end }}
      # The alert has no service if no node gives advice for the alarm.
      - alert: RhidAllDown
        expr: |
          max without (code, cause, advice) (cluster:outage_advice:info{code="all-down"})
          or ignoring (alertname)
            (cluster:paged:info{alertname="RhidAllDown",service!=""}
              or (cluster:paged:info{alertname="RhidAllDown"} and on (cluster, cluster_id) cluster:outage:info{code="all-down"}))
          or ignoring (alertname, service) max without (code) (cluster:critical_alarm:info{code="all-down"})
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "no node can serve {{ with $labels.service }}{{ . }}, whose route is kept{{ else }}a service whose route is kept; rhid status shows which{{ end }}"
          description: Repair the service, or correct the health check that "rhid explain" names.
      # One outage pages under one name: while any critical alert fires for a service, the next five alerts do not begin.
      # Only a further site or VIP that becomes unreachable pages again.
      #
      # rhid has already waited until the brief outages added up, so this alert does not wait again.
      - alert: RhidServiceKeepsFailing
        expr: |
          cluster:rhid_service_keeps_failing:max
          unless ignoring (alertname, alertstate, severity, vip, from_site, node, protocol, port)
            ALERTS{alertstate="firing",alertname=~"RhidNoHolder|RhidAllDown|RhidProxyFull|RhidClientsFailing|RhidVIPUnreachable|RhidServiceDown"}
          or ignoring (alertname) cluster:paged:info{alertname="RhidServiceKeepsFailing"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} fails for a few seconds again and again"
          description: *advice
      # An alarm without a verdict on a port, such as that of a full server's health check, gives an alert without a port.
      - alert: RhidProxyFull
        expr: |
          (max without (verdict, protocol) (cluster:rhid_vip_clients:max{verdict="overloaded"})
            or ignoring (node, protocol, port) max without (code, cause, advice) (cluster:outage_advice:info{code="proxy-full"}))
          unless ignoring (alertname, alertstate, severity, vip, from_site, node, protocol, port)
            ALERTS{alertstate="firing",alertname=~"RhidNoHolder|RhidAllDown|RhidProxyFull|RhidClientsFailing|RhidVIPUnreachable|RhidServiceDown|RhidServiceKeepsFailing"}
          unless ignoring (code, cause, advice, vip, from_site, node, protocol, port) cluster:outage_advice:info{code="all-down"}
          or ignoring (alertname) cluster:paged:info{alertname="RhidProxyFull"}
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }}: {{ with $labels.port }}port {{ . }} at {{ $labels.node }}{{ else }}the proxy{{ end }} is full or hangs, and accepts no new connection"
          description: *advice
      - alert: RhidClientsFailing
        expr: |
          (max without (verdict) (cluster:rhid_vip_clients:max{verdict="failing"})
            or ignoring (node, protocol, port) max without (code, cause, advice) (cluster:outage_advice:info{code="clients-failing"}))
          unless ignoring (alertname, alertstate, severity, vip, from_site, node, protocol, port)
            ALERTS{alertstate="firing",alertname=~"RhidNoHolder|RhidAllDown|RhidProxyFull|RhidClientsFailing|RhidVIPUnreachable|RhidServiceDown|RhidServiceKeepsFailing"}
          unless ignoring (code, cause, advice, vip, from_site, node, protocol, port) cluster:outage_advice:info{code="all-down"}
          or ignoring (alertname) cluster:paged:info{alertname="RhidClientsFailing"}
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }}: {{ with $labels.port }}connections to port {{ . }} fail at {{ $labels.node }}{{ else }}clients fail at the active node{{ end }}"
          description: *advice
      - alert: RhidVIPUnreachable
        expr: |
          cluster:vip_unreachable:max
          unless ignoring (alertname, alertstate, severity, vip, from_site, node, protocol, port)
            ALERTS{alertstate="firing",alertname=~"RhidNoHolder|RhidAllDown|RhidProxyFull|RhidClientsFailing|RhidServiceDown|RhidServiceKeepsFailing"}
          unless ignoring (code, cause, advice, vip, from_site, node, protocol, port) cluster:outage_advice:info{code="all-down"}
          or ignoring (alertname) cluster:paged:info{alertname="RhidVIPUnreachable"}
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.vip }} is announced but unreachable{{ with $labels.from_site }} from site {{ . }}{{ end }}"
          description: *advice
      # A service is down, and none of the alerts above has lasted, as while the nodes are tried in turn.
      - alert: RhidServiceDown
        expr: |
          cluster:service_down:info
          unless ignoring (alertname, alertstate, severity, vip, from_site, node, protocol, port)
            ALERTS{alertstate="firing",alertname=~"RhidNoHolder|RhidAllDown|RhidProxyFull|RhidClientsFailing|RhidVIPUnreachable|RhidServiceDown|RhidServiceKeepsFailing"}
          unless ignoring (alertname, alertstate, severity) ALERTS{alertname="RhidAllDown"}
          unless ignoring (alertname, alertstate, severity, service) ALERTS{alertname="RhidAllDown",service=""}
          or ignoring (alertname) cluster:paged:info{alertname="RhidServiceDown"}
        for: 8s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} is down for its clients; rhid status says why"
          description: *advice
      - alert: RhidDNSNameDown
        expr: |
          max without (code) (cluster:critical_alarm:info{code="dns-name-down"})
          or ignoring (alertname)
            (cluster:paged:info{alertname="RhidDNSNameDown"} and on (cluster, cluster_id) cluster:outage:info{code="dns-name-down"})
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "no site can serve a DNS name; rhid status names shows which"
          description: In one of the sites, repair the service or link that "rhid status" names.
      - alert: RhidVIPStranger
        expr: |
          max without (code) (cluster:critical_alarm:info{code="vip-stranger"})
          or ignoring (alertname)
            (cluster:paged:info{alertname="RhidVIPStranger"} and on (cluster, cluster_id) cluster:outage:info{code="vip-stranger"})
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "a router uses a route to a VIP from outside the cluster; rhid status names its origin"
          description: &withdraw Find the route's origin from the AS path or OSPF router ID in "rhid status", and withdraw the route there.
      - alert: RhidVIPSplit
        expr: |
          max without (code) (cluster:critical_alarm:info{code="vip-split"})
          or ignoring (alertname)
            (cluster:paged:info{alertname="RhidVIPSplit"} and on (cluster, cluster_id) cluster:outage:info{code="vip-split"})
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "a more specific route diverts a part of a VIP block; rhid status names its origin"
          description: *withdraw
      # The next two alerts count what has happened, so they need neither a fault that lasts nor scrapes that all succeed.
      # The limit is three failovers; increase() gives no whole numbers.
      - alert: RhidServiceFlapping
        expr: |
          cluster:service_failovers:increase15m
          and on (cluster, cluster_id, service) sum by (cluster, cluster_id, service) (cluster:service_failovers:increase15m) > 2.5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} keeps moving: it has failed over three times or more in 15 minutes"
          description: Each move can reset the clients' connections. "rhid audit show --since 15m" gives the reason for each failover.
      - alert: RhidHostStalls
        expr: |
          (increase(rhid_stalls_total[5m]) > 0)
            * ignoring (cluster_id) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
          or ignoring (cluster_id) (increase(rhid_stalls_total[5m]) > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the host stalls; rhid got no CPU time for seconds"
          description: >-
            To the other nodes and the routers, a stall looks like a fault of the network. Look for a lack of CPU time or memory
            on the host, and for snapshots or migrations of its virtual machine.
      - alert: RhidHandoverBlocked
        expr: max without (state) (cluster:rhid_service_handover:max{state="blocked"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }}: the successor's route is not proven; do not stop {{ $labels.node }}"
      - alert: RhidBackupRoute
        expr: max without (state) (cluster:rhid_service_handover:max{state="backup"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.node }} lost the active node and announces a backup route"
      - alert: RhidFewHolders
        expr: |
          cluster:rhid_service_holders:max < cluster:rhid_service_holders_wanted:max and cluster:rhid_service_holders:max > 0
          unless cluster:rhid_service_in_drill:min == 1
          unless on (cluster, cluster_id, service) cluster:rhid_service_holders:max{cluster_id!=""} >= cluster:rhid_service_holders_wanted:max
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }}: only {{ $value }} hosts announce it"
      - alert: RhidNoStandby
        expr: |
          cluster:rhid_service_standbys:max == 0 and cluster:rhid_service_standbys_expected:max > 0 and cluster:rhid_service_holders:max > 0
          unless cluster:rhid_service_in_drill:min == 1
          unless on (cluster, cluster_id, service) cluster:rhid_service_standbys:max{cluster_id!=""} > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }}: no node is left to take over"
      - alert: RhidCannotServe
        expr: count without (service) (max without (reason) (cluster:rhid_service_cannot_serve:max{reason!="drill"}))
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is up and cannot serve {{ $value }} of its services; rhid status names the cause"
      - alert: RhidServerDown
        expr: max without (service) (cluster:rhid_server_state:down)
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "server {{ $labels.backend }}/{{ $labels.server }} is down; rhid status servers shows at which nodes"
      - alert: RhidConfigDiffers
        expr: max without (code) (cluster:rhid_alarms:max{code="digest-differs"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the nodes run different configurations; rhid status names the keys"
      - alert: RhidHostDown
        expr: max without (last_node) (rhid:target:up) == 0 unless ignoring (instance) cluster:silent:info
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: rhid does not answer; other nodes do, and rhid status there shows who serves"
      - alert: RhidNotReady
        expr: |
          (rhid_ready == 0)
            * ignoring (cluster_id) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
          or ignoring (cluster_id) (rhid_ready == 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: it has not decided, or lacks router sessions, and cannot take over"
      - alert: RhidSessionDown
        expr: |
          (rhid_bgp_session_up == 0)
            * ignoring (cluster_id, neighbour, address) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
          or ignoring (cluster_id) (rhid_bgp_session_up == 0)
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: no BGP session with {{ $labels.neighbour }}"
      - alert: RhidNotAsWanted
        expr: |
          (time() - rhid_service_differs_timestamp_seconds > 10)
            * ignoring (cluster_id, service) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
          or ignoring (cluster_id) (time() - rhid_service_differs_timestamp_seconds > 10)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a VIP or route of {{ $labels.service }} has not been as wanted for {{ $value | humanizeDuration }}"
      - alert: RhidIntentForgotten
        expr: time() - cluster:rhid_intent_set_timestamp_seconds:max > 86400
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.kind }} of {{ $labels.subject }} is in force since {{ $value | humanizeDuration }}"
      # rhid's other alarms.
      - alert: RhidAlarm
        expr: |
          (rhid_leading_alarms{severity="warning",code!~"cannot-serve|no-standby|digest-differs|server-down"} > 0)
            * ignoring (cluster_id, code, severity) group_left (cluster_id) topk without (cluster_id) (1, rhid:target:info)
          or ignoring (cluster_id) (rhid_leading_alarms{severity="warning",code!~"cannot-serve|no-standby|digest-differs|server-down"} > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} alarms {{ $labels.code }}; rhid status tells more"
