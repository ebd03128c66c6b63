# Example: scrape every node with the viewer role (docs/how-to/monitoring.md).
global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [rhid.rules.yml]
scrape_configs:
  - job_name: rhid
    scheme: https
    tls_config: {ca_file: /etc/prometheus/rhid-ca.pem}
    authorization: {credentials_file: /etc/prometheus/rhid-viewer.token}
    static_configs:
      # The labels are optional. Every alert keeps them, so Alertmanager can route by them.
      - targets: ["lb-bj-1:9152", "lb-bj-2:9152", "lb-sh-1:9152"]
        labels: {cluster: branches}
