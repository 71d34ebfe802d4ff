# An alert's summary names the node by its ID. Run it with `promtool test rules`.
rule_files: [../prometheus/rules.yml, ../prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node that has reported its ID, and a process that has none
    external_url: http://prometheus.example
    interval: 1m
    input_series:
      - { series: 'up{job="hubbub", instance="chat-0"}', values: 1 1 0x10 }
      - { series: 'hubbub_cluster_node_id{job="hubbub", instance="chat-0"}', values: 4 1234567 stale }
      - { series: 'up{job="hubbub-store", instance="store"}', values: 0x12 }
    alert_rule_test:
      - alertname: HubbubNodeAway
        eval_time: 10m
        exp_alerts:
          - exp_labels: { service: hubbub, severity: ticket, job: hubbub, instance: chat-0 }
            exp_annotations:
              summary: Prometheus cannot scrape node 1234567 (chat-0)
              runbook: docs/runbooks/HubbubNodeAway.md
              runbook_url: "http://prometheus.example/consoles/runbooks.html#HubbubNodeAway"
          - exp_labels: { service: hubbub, severity: ticket, job: hubbub-store, instance: store }
            exp_annotations:
              summary: Prometheus cannot scrape store
              runbook: docs/runbooks/HubbubNodeAway.md
              runbook_url: "http://prometheus.example/consoles/runbooks.html#HubbubNodeAway"
  - name: a target keeps its state while a name from before a restart of Prometheus lingers
    interval: 1m
    input_series:
      - { series: 'up{job="hubbub", instance="chat-0"}', values: 0x3 }
      - { series: 'hubbub_cluster_node_id{job="hubbub", instance="chat-0"}', values: 4 stale }
      - { series: 'hubbub:node:name{instance="chat-0", name="chat-0"}', values: "1" }
    promql_expr_test:
      - expr: count by (instance, state) (hubbub:node:state)
        eval_time: 2m
        exp_samples: [{ labels: '{instance="chat-0", state="unreachable"}', value: 1 }]
