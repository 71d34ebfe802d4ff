# HubbubPushFailing for an app that sends one push an hour. Run it with `promtool test rules`.
rule_files: [../prometheus/rules.yml, ../prometheus/alerts.yml]
evaluation_interval: 5m
tests:
  - name: a wrong APNs environment, its correction, and one bad token among good ones
    interval: 5m
    input_series:
      - { series: 'hubbub_push_requests_total{installation="wrong", provider="apns", result="rejected"}', values: 0x11 1x11 2x11 3x24 }
      - { series: 'hubbub_push_requests_total{installation="wrong", provider="apns", result="sent"}', values: 0x47 1x12 }
      - { series: 'hubbub_push_requests_total{installation="right", provider="apns", result="rejected"}', values: 0x11 1x11 2x11 3x24 }
      - { series: 'hubbub_push_requests_total{installation="right", provider="apns", result="sent"}', values: 0x11 1x48 }
    promql_expr_test:
      - expr: &firing count by (installation) (ALERTS{alertname="HubbubPushFailing", alertstate="firing"})
        eval_time: 2h30m
        exp_samples: []
      - expr: *firing
        eval_time: 3h30m
        exp_samples: [{ labels: '{installation="wrong"}', value: 1 }]
      - expr: *firing
        eval_time: 4h30m
        exp_samples: []
