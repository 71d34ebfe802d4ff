# A new installation has a whole 30-day error budget: 43.2 minutes of total failure. Run it with `promtool test rules`.
rule_files: [../prometheus/rules.yml]
tests:
  - name: every request fails from the start
    interval: 1m
    input_series:
      - { series: 'hubbub_http_request_seconds_count{outcome="failed"}', values: 0+60x50 }
    promql_expr_test:
      - expr: &percent_left sum(round(100 * hubbub:availability:budget_left))
        eval_time: 3m
        exp_samples: [{ labels: '{}', value: 100 }]
      - expr: *percent_left
        eval_time: 20m
        exp_samples: [{ labels: '{}', value: 54 }]
      - expr: *percent_left
        eval_time: 45m
        exp_samples: [{ labels: '{}', value: 0 }]
