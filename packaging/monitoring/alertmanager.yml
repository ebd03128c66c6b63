# Example: page for alerts that affect clients, and email the rest.
route:
  receiver: mail
  group_by: [alertname, cluster, cluster_id, service]
  group_wait: 30s
  routes:
    - matchers: ['alertname=~"Rhid.*"', severity=critical]
      receiver: on-duty
      group_by: [alertname, cluster, cluster_id]  # a site that fails is one call for each cluster, not fifty
      group_wait: 1s  # the rules have already waited for a failover
      group_interval: 1s  # by default, a second outage would wait for 5 minutes
      repeat_interval: 10m
inhibit_rules:
  # While a host is down, its sessions and alarms say nothing new.
  - source_matchers: [alertname=RhidHostDown]
    target_matchers: ['alertname=~"RhidSessionDown|RhidNotReady|RhidAlarm"']
    equal: [cluster, cluster_id, job, instance]
receivers:
  - name: on-duty
    webhook_configs: [{url: "https://duty.bank.example/alerts"}]
  - name: mail
    email_configs: [{to: noc@bank.example, from: alerts@bank.example, smarthost: "mail.bank.example:25"}]
