# The baseline is the same hour yesterday and a week ago.
rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 5m
tests:
  - name: fires above the baseline
    interval: 5m
    input_series:
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="key-reused"}'
        values: '0+0.5x287 144+10x30'
    alert_rule_test:
      - eval_time: 24h
        alertname: OncekeyKeyReusedJump
        exp_alerts: []
      - eval_time: 26h
        alertname: OncekeyKeyReusedJump
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey, route: /orders}
            exp_annotations:
              summary: "Key reuse on /orders is unusually high: 120 requests were rejected in the last hour."
              runbook: docs/operations/runbooks.md#oncekeykeyreusedjump
  - name: ignores a steady rate
    interval: 5m
    input_series:
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="key-reused"}'
        values: '0+10x600'
    alert_rule_test:
      - eval_time: 26h
        alertname: OncekeyKeyReusedJump
        exp_alerts: []
      - eval_time: 40h
        alertname: OncekeyKeyReusedJump
        exp_alerts: []
  - name: ignores an increase below the minimum count
    interval: 5m
    input_series:
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="key-reused"}'
        values: '0x287 0+0.7x30'
    alert_rule_test:
      - eval_time: 26h
        alertname: OncekeyKeyReusedJump
        exp_alerts: []
  - name: fires on a high count without a baseline
    interval: 5m
    input_series:
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="key-reused"}'
        values: '0+10x30'
    alert_rule_test:
      - eval_time: 2h
        alertname: OncekeyKeyReusedJump
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey, route: /orders}
            exp_annotations:
              summary: "Key reuse on /orders is unusually high: 120 requests were rejected in the last hour."
              runbook: docs/operations/runbooks.md#oncekeykeyreusedjump
  - name: counts the first value of a new series, but not of a node that Prometheus has just found
    interval: 5m
    input_series:
      - series: 'oncekey_build_info{job="oncekey", instance="a:9464", version="1"}'
        values: '1x30'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="key-reused"}'
        values: '_x6 100x24'
      - series: 'oncekey_build_info{job="oncekey", instance="b:9464", version="1"}'
        values: '_x6 1x24'
      - series: 'oncekey_problems_total{job="oncekey", instance="b:9464", route="/refunds", code="key-reused"}'
        values: '_x6 5000x24'
    alert_rule_test:
      - eval_time: 45m
        alertname: OncekeyKeyReusedJump
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey, route: /orders}
            exp_annotations:
              summary: "Key reuse on /orders is unusually high: 100 requests were rejected in the last hour."
              runbook: docs/operations/runbooks.md#oncekeykeyreusedjump
      - eval_time: 2h
        alertname: OncekeyKeyReusedJump
        exp_alerts: []
