# Copy this directory, list your nodes in targets.yml and run `prometheus --config.file=prometheus.yml`.
# For an existing Prometheus, add the `hubbub` job and the two rule files.
global:
  evaluation_interval: 15s

rule_files: [rules.yml, alerts.yml]

# Add an `alerting` section to route alerts. The `severity` label is `page` or `ticket`.

scrape_configs:
  - job_name: hubbub
    # Grafana assumes this interval unless its data source sets another.
    scrape_interval: 15s
    file_sd_configs:
      - files: [targets.yml]
