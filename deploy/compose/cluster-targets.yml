# Scrape targets with cluster.yaml.
- labels: {job: hubbub}
  targets: ["hubbub:9090", "node-2:9090", "node-3:9090"]
# `hubbub-bench run --metrics 0.0.0.0:9290` in the node's container. This target is down between runs, which raises no alert.
- labels: {job: hubbub-bench, instance: load}
  targets: ["hubbub:9290"]
