# The admin port of every node (`listen.admin`), and of a store process (`--admin`) where there is one.
# If this Prometheus scrapes several installations, name each in all its entries: { job: hubbub, installation: production }.
- labels: { job: hubbub }
  targets: ["127.0.0.1:9090"]
# - labels: { job: hubbub-store }
#   targets: ["127.0.0.1:9190"]
# For the Load test dashboard: `hubbub-bench run --metrics 127.0.0.1:9290`. This target is down between runs, which raises no alert.
- labels: { job: hubbub-bench, instance: load }
  targets: ["127.0.0.1:9290"]
