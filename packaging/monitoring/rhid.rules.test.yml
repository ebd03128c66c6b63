# promtool test rules rhid.rules.test.yml
rule_files: [rhid.rules.yml]
evaluation_interval: 5s
tests:
  - name: a service that nobody announces is one alert, and one that is drained is none
    interval: 5s
    input_series:
      - {series: 'rhid_service_holders{service="atm",instance="a"}', values: "1 0 0 0 1x4"}
      - {series: 'rhid_service_holders{service="atm",instance="b"}', values: "1 0 0 0 1x4"}
      - {series: 'rhid_service_holders_wanted{service="atm",instance="a"}', values: "1x4"}
      - {series: 'rhid_service_holders{service="old",instance="a"}', values: "0x4"}
      - {series: 'rhid_service_holders_wanted{service="old",instance="a"}', values: "0x4"}
    alert_rule_test:
      - {eval_time: 5s, alertname: RhidNoHolder}
      - eval_time: 10s
        alertname: RhidNoHolder
        exp_alerts:
          - exp_labels: {severity: critical, service: atm}
            exp_annotations: {summary: "atm: no router has a route of any host, and no client reaches it", description: 'Run "rhid explain atm" on any node for the advice.'}
      - {eval_time: 35s, alertname: RhidNoHolder}
      - {eval_time: 20s, alertname: RhidFewHolders}
  - name: brief outages that have added up page at once, and under one name
    interval: 5s
    input_series:
      - {series: 'rhid_service_keeps_failing{service="atm",instance="a"}', values: "stale 1x4"}
      - {series: 'rhid_outage_advice_info{service="atm",code="clients-failing",cause="flapping",advice="Look.",instance="a"}', values: "stale 1x4"}
    alert_rule_test:
      - eval_time: 5s
        alertname: RhidServiceKeepsFailing
        exp_alerts:
          - exp_labels: {severity: critical, service: atm}
            exp_annotations: {summary: "atm fails for a few seconds again and again", description: "Look."}
      - {eval_time: 20s, alertname: RhidClientsFailing}
  - name: a new service that waits for its main node pages only when a node calls it down
    interval: 5s
    input_series:
      - {series: 'rhid_service_holders{service="new",instance="a"}', values: "0x12"}
      - {series: 'rhid_service_holders_wanted{service="new",instance="a"}', values: "1x12"}
      - {series: 'rhid_service_state{service="new",state="unverified",instance="a"}', values: "1x12"}
      - {series: 'rhid_service_state{service="new",state="down",instance="b"}', values: "_x9 1x3"}
    alert_rule_test:
      - {eval_time: 40s, alertname: RhidNoHolder}
      - eval_time: 50s
        alertname: RhidNoHolder
        exp_alerts:
          - exp_labels: {severity: critical, service: new}
            exp_annotations: {summary: "new: no router has a route of any host, and no client reaches it", description: 'Run "rhid explain new" on any node for the advice.'}
  - name: one host that hears nobody else does not raise what the others know better
    interval: 5s
    input_series:
      - {series: 'rhid_service_holders{service="atm",instance="a"}', values: "1x20"}
      - {series: 'rhid_service_holders{service="atm",instance="b"}', values: "0x20"}
      - {series: 'rhid_service_holders_wanted{service="atm",instance="a"}', values: "2x20"}
    alert_rule_test:
      - {eval_time: 90s, alertname: RhidNoHolder}
      - eval_time: 90s
        alertname: RhidFewHolders
        exp_alerts:
          - exp_labels: {severity: warning, service: atm}
            exp_annotations: {summary: "atm: only 1 hosts announce it"}
  - name: what is not as wanted, and what was forgotten
    interval: 1m
    input_series:
      - {series: 'rhid_service_differs_timestamp_seconds{service="atm",instance="a"}', values: "55x3"}
      - {series: 'rhid_intent_set_timestamp_seconds{kind="drain",subject="node:a",instance="a"}', values: "-86340x3"}
      - {series: 'rhid_intent_set_timestamp_seconds{kind="drain",subject="node:a",instance="b"}', values: "-86340x3"}
    alert_rule_test:
      - {eval_time: 1m, alertname: RhidNotAsWanted}
      - eval_time: 2m
        alertname: RhidNotAsWanted
        exp_alerts:
          - exp_labels: {severity: warning, service: atm, instance: a}
            exp_annotations: {summary: "a: a VIP or route of atm has not been as wanted for 1m 5s"}
      - {eval_time: 1m, alertname: RhidIntentForgotten}
      - eval_time: 2m
        alertname: RhidIntentForgotten
        exp_alerts:
          - exp_labels: {severity: info, kind: drain, subject: "node:a"}
            exp_annotations: {summary: "drain of node:a is in force since 1d 0h 1m 0s"}
  - name: an unreachable VIP is one alert, and an unverified one is none
    interval: 5s
    input_series:
      - {series: 'rhid_vip_path{service="atm",vip="10.255.0.10/32",from_site="sh",state="unreachable",instance="a"}', values: "1 1 stale"}
      - {series: 'rhid_vip_path{service="atm",vip="10.255.0.10/32",from_site="sh",state="unreachable",instance="b"}', values: "1 1 stale"}
      - {series: 'rhid_vip_path{service="atm",vip="10.255.0.10/32",from_site="bj",state="unverified",instance="a"}', values: "1x2"}
    alert_rule_test:
      - eval_time: 5s
        alertname: RhidVIPUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, service: atm, vip: 10.255.0.10/32, from_site: sh}
            exp_annotations: {summary: "atm: 10.255.0.10/32 is announced but unreachable from site sh", description: 'Run "rhid explain atm" on any node for the advice.'}
      - {eval_time: 25s, alertname: RhidVIPUnreachable}
  - name: failing clients and a full proxy alert once, however many nodes report them, and served clients do not
    interval: 5s
    input_series:
      - {series: 'rhid_vip_clients{service="atm",node="a",protocol="tcp",port="8583",verdict="failing",instance="a"}', values: "1x4"}
      - {series: 'rhid_vip_clients{service="atm",node="a",protocol="tcp",port="8583",verdict="failing",instance="b"}', values: "1x4"}
      - {series: 'rhid_vip_clients{service="pos",node="b",protocol="tcp",port="443",verdict="overloaded",instance="a"}', values: "1x4"}
      - {series: 'rhid_vip_clients{service="web",node="a",protocol="tcp",port="443",verdict="served",instance="a"}', values: "1x4"}
    alert_rule_test:
      - eval_time: 15s
        alertname: RhidClientsFailing
        exp_alerts:
          - exp_labels: {severity: critical, service: atm, node: a, protocol: tcp, port: "8583"}
            exp_annotations: {summary: "atm: connections to port 8583 fail at a", description: 'Run "rhid explain atm" on any node for the advice.'}
      - eval_time: 15s
        alertname: RhidProxyFull
        exp_alerts:
          - exp_labels: {severity: critical, service: pos, node: b, port: "443"}
            exp_annotations: {summary: "pos: port 443 at b is full or hangs, and accepts no new connection", description: 'Run "rhid explain pos" on any node for the advice.'}
  - name: blocked handovers and backup routes alert, and a handover in progress does not
    interval: 5s
    input_series:
      - {series: 'rhid_service_handover{service="atm",node="a",state="blocked",instance="a"}', values: "1x8"}
      - {series: 'rhid_service_handover{service="pos",node="b",state="backup",instance="a"}', values: "1x8"}
      - {series: 'rhid_service_handover{service="web",node="a",state="awaiting-proof",instance="a"}', values: "1x8"}
    alert_rule_test:
      - eval_time: 30s
        alertname: RhidHandoverBlocked
        exp_alerts:
          - exp_labels: {severity: warning, service: atm, node: a}
            exp_annotations: {summary: "atm: the successor's route is not proven; do not stop a"}
      - eval_time: 30s
        alertname: RhidBackupRoute
        exp_alerts:
          - exp_labels: {severity: warning, service: pos, node: b}
            exp_annotations: {summary: "pos: b lost the active node and announces a backup route"}
  - name: three dead proxies of four are one alert for each node and one for the service; a service without a standby is none
    interval: 1m
    input_series:
      - {series: 'rhid_service_cannot_serve{service="atm",node="a1",reason="check-down",instance="a1"}', values: "1x2"}
      - {series: 'rhid_service_cannot_serve{service="atm",node="a2",reason="check-down",instance="a1"}', values: "1x2"}
      - {series: 'rhid_service_cannot_serve{service="atm",node="b1",reason="check-down",instance="a1"}', values: "1x2"}
      - {series: 'rhid_service_standbys{service="atm",instance="a1"}', values: "0x2"}
      - {series: 'rhid_alarms{code="cannot-serve",instance="a1"}', values: "3x2"}
      - {series: 'rhid_service_cannot_serve{service="atm",node="a1",reason="check-down",instance="b2"}', values: "1x2"}
      - {series: 'rhid_service_cannot_serve{service="atm",node="a2",reason="check-down",instance="b2"}', values: "1x2"}
      - {series: 'rhid_service_cannot_serve{service="atm",node="b1",reason="check-down",instance="b2"}', values: "1x2"}
      - {series: 'rhid_service_standbys{service="atm",instance="b2"}', values: "0x2"}
      - {series: 'rhid_alarms{code="cannot-serve",instance="b2"}', values: "3x2"}
      - {series: 'rhid_service_standbys_expected{service="atm",instance="a1"}', values: "3x2"}
      - {series: 'rhid_service_holders{service="atm",instance="a1"}', values: "1x2"}
      - {series: 'rhid_service_standbys{service="solo",instance="a1"}', values: "0x2"}
      - {series: 'rhid_service_standbys_expected{service="solo",instance="a1"}', values: "0x2"}
      - {series: 'rhid_service_holders{service="solo",instance="a1"}', values: "1x2"}
    alert_rule_test:
      - {eval_time: 2m, alertname: RhidAlarm}
      - eval_time: 30s
        alertname: RhidNoStandby
        exp_alerts:
          - exp_labels: {severity: warning, service: atm}
            exp_annotations: {summary: "atm: no node is left to take over"}
      - eval_time: 30s
        alertname: RhidCannotServe
        exp_alerts:
          - exp_labels: {severity: warning, node: a1}
            exp_annotations: {summary: "a1 is up and cannot serve 1 of its services; rhid status names the cause"}
          - exp_labels: {severity: warning, node: a2}
            exp_annotations: {summary: "a2 is up and cannot serve 1 of its services; rhid status names the cause"}
          - exp_labels: {severity: warning, node: b1}
            exp_annotations: {summary: "b1 is up and cannot serve 1 of its services; rhid status names the cause"}
  - name: a server that is down is one alert, and a draining one is none
    interval: 1m
    input_series:
      - {series: 'rhid_server_state{service="atm",backend="atm",server="atm-1",role="active",state="down",instance="a"}', values: "1x2"}
      - {series: 'rhid_server_state{service="atm",backend="atm",server="atm-1",role="backup",state="down",instance="b"}', values: "1x2"}
      - {series: 'rhid_server_state{service="atm",backend="atm",server="atm-2",role="active",state="draining",instance="a"}', values: "1x2"}
      - {series: 'rhid_leading_alarms{code="server-down",severity="warning",instance="a"}', values: "1x2"}
    alert_rule_test:
      - {eval_time: 2m, alertname: RhidAlarm}
      - eval_time: 2m
        alertname: RhidServerDown
        exp_alerts:
          - exp_labels: {severity: warning, backend: atm, server: atm-1}
            exp_annotations: {summary: "server atm/atm-1 is down; rhid status servers shows at which nodes"}
  - name: differing configurations are one alert
    interval: 1m
    input_series:
      - {series: 'rhid_alarms{code="digest-differs",instance="a"}', values: "1x2"}
      - {series: 'rhid_alarms{code="digest-differs",instance="b"}', values: "1x2"}
    alert_rule_test:
      - eval_time: 1m
        alertname: RhidConfigDiffers
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "the nodes run different configurations; rhid status names the keys"}
  - name: a drill raises no alert, and hides no real fault
    interval: 1m
    input_series:
      - {series: 'rhid_service_cannot_serve{service="atm",node="a1",reason="drill"}', values: "1x4"}
      - {series: 'rhid_service_in_drill{service="atm"}', values: "1 1 0 0 0"}
      - {series: 'rhid_service_holders{service="atm"}', values: "1x4"}
      - {series: 'rhid_service_standbys{service="atm"}', values: "0x4"}
      - {series: 'rhid_service_standbys_expected{service="atm"}', values: "2x4"}
    alert_rule_test:
      - {eval_time: 1m, alertname: RhidCannotServe}
      - {eval_time: 1m, alertname: RhidNoStandby}
      - eval_time: 4m
        alertname: RhidNoStandby
        exp_alerts:
          - exp_labels: {severity: warning, service: atm}
            exp_annotations: {summary: "atm: no node is left to take over"}
  - name: a DNS name that no site serves is one critical alert
    interval: 1m
    input_series:
      - {series: 'rhid_alarms{code="dns-name-down",instance="a"}', values: "1x2"}
      - {series: 'rhid_alarms{code="dns-name-down",instance="b"}', values: "1x2"}
    alert_rule_test:
      - {eval_time: 2m, alertname: RhidAlarm}
      - eval_time: 5s
        alertname: RhidDNSNameDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "no site can serve a DNS name; rhid status names shows which", description: 'In one of the sites, repair the service or link that "rhid status" names.'}
  - name: a hijack is critical, and only the cause of several warnings alerts
    interval: 1m
    input_series:
      - {series: 'rhid_alarms{code="vip-stranger",instance="a"}', values: "1x2"}
      - {series: 'rhid_alarms{code="node-dead",instance="a"}', values: "1x2"}
      - {series: 'rhid_alarms{code="isolated",instance="a"}', values: "1x2"}
      - {series: 'rhid_leading_alarms{code="vip-stranger",severity="critical",instance="a"}', values: "1x2"}
      - {series: 'rhid_leading_alarms{code="node-dead",severity="warning",instance="a"}', values: "1x2"}
    promql_expr_test:
      - expr: count by (alertname, severity, code) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="RhidVIPStranger",severity="critical"}', value: 1}
          - {labels: '{alertname="RhidAlarm",severity="warning",code="node-dead"}', value: 1}
  - name: a service that is down is one alert, unless it is drained or another alert says why
    interval: 1m
    input_series:
      - {series: 'rhid_service_state{service="atm",state="down",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders_wanted{service="atm",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_state{service="drained",state="down",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders_wanted{service="drained",instance="a"}', values: "0x1"}
      - {series: 'rhid_service_state{service="pos",state="down",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders_wanted{service="pos",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders{service="pos",instance="a"}', values: "0x1"}
      # The routers still forward to this service, as in a graceful restart.
      - {series: 'rhid_service_state{service="web",state="degraded",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders_wanted{service="web",instance="a"}', values: "1x1"}
      - {series: 'rhid_service_holders{service="web",instance="a"}', values: "0x1"}
    promql_expr_test:
      - expr: count by (alertname, service) (ALERTS)
        eval_time: 30s
        exp_samples:
          - {labels: '{alertname="RhidServiceDown",service="atm"}', value: 1}
          - {labels: '{alertname="RhidNoHolder",service="pos"}', value: 1}
  - name: one outage pages under one name, with the advice of the node that knows its cause
    interval: 5s
    input_series:
      - {series: 'rhid_vip_clients{service="atm",node="a",protocol="tcp",port="443",verdict="failing",instance="a"}', values: "1x12"}
      - {series: 'rhid_vip_path{service="atm",vip="v",from_site="sh",state="unreachable",instance="a"}', values: "1x12"}
      - {series: 'rhid_service_state{service="atm",state="down",instance="a"}', values: "1x12"}
      - {series: 'rhid_service_holders_wanted{service="atm",instance="a"}', values: "1x12"}
      - {series: 'rhid_outage_advice_info{service="atm",code="clients-failing",advice="Look.",instance="a"}', values: "1x12"}
      - {series: 'rhid_outage_advice_info{service="atm",code="clients-failing",cause="x",advice="Open it.",instance="b"}', values: "1x12"}
      # The cause of this outage is found after it has paged.
      - {series: 'rhid_vip_path{service="pos",vip="v",from_site="sh",state="unreachable",instance="a"}', values: "1x12"}
      - {series: 'rhid_vip_clients{service="pos",node="a",protocol="tcp",port="443",verdict="failing",instance="a"}', values: "_x4 1x8"}
      # Only a spot check sees this one, at one port of two.
      - {series: 'rhid_outage_advice_info{service="dns",code="clients-failing",advice="Bind it.",instance="a"}', values: "1x12"}
      # A failover ends this one.
      - {series: 'rhid_vip_path{service="web",vip="v",from_site="sh",state="unreachable",instance="a"}', values: "1 stale"}
    promql_expr_test:
      - expr: count by (alertname, service) (count_over_time(ALERTS{alertstate="firing"}[2m]))
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="RhidClientsFailing",service="atm"}', value: 1}
          - {labels: '{alertname="RhidVIPUnreachable",service="pos"}', value: 1}
          - {labels: '{alertname="RhidClientsFailing",service="dns"}', value: 1}
    alert_rule_test:
      - eval_time: 5s
        alertname: RhidClientsFailing
        exp_alerts:
          - exp_labels: {severity: critical, service: atm, node: a, protocol: tcp, port: "443"}
            exp_annotations: {summary: "atm: connections to port 443 fail at a", description: Open it.}
          - exp_labels: {severity: critical, service: dns}
            exp_annotations: {summary: "dns: clients fail at the active node", description: Bind it.}
