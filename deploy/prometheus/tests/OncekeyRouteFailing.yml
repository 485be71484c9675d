rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when every checkout of a busy route fails for a quarter of an hour, and clears
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '0x20 0+25x15 375x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '0+25x60'
    alert_rule_test:
      - eval_time: 25m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 35m
        alertname: OncekeyRouteFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, route: /orders}
            exp_annotations:
              summary: "100% of the attempts on /orders in the last ten minutes were cancelled or ended in a 5xx."
              runbook: docs/operations/runbooks.md#oncekeyroutefailing
      - eval_time: 45m
        alertname: OncekeyRouteFailing
        exp_alerts: []
  - name: fires for the only attempt of a quiet route
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '0x20 1x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '7x20 8x20'
    alert_rule_test:
      - eval_time: 25m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 27m
        alertname: OncekeyRouteFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, route: /orders}
            exp_annotations:
              summary: "100% of the attempts on /orders in the last ten minutes were cancelled or ended in a 5xx."
              runbook: docs/operations/runbooks.md#oncekeyroutefailing
      - eval_time: 32m
        alertname: OncekeyRouteFailing
        exp_alerts: []
  - name: fires for the attempts that a new process made before their first scrape
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '_x20 3x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '_x20 3x20'
    alert_rule_test:
      - eval_time: 26m
        alertname: OncekeyRouteFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, route: /orders}
            exp_annotations:
              summary: "100% of the attempts on /orders in the last ten minutes were cancelled or ended in a 5xx."
              runbook: docs/operations/runbooks.md#oncekeyroutefailing
      - eval_time: 31m
        alertname: OncekeyRouteFailing
        exp_alerts: []
  - name: fires after a restart, although the old process had the same counts
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '1x10 stale _x20 1x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '1x10 stale _x20 1x20'
    alert_rule_test:
      - eval_time: 30m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 38m
        alertname: OncekeyRouteFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, route: /orders}
            exp_annotations:
              summary: "100% of the attempts on /orders in the last ten minutes were cancelled or ended in a 5xx."
              runbook: docs/operations/runbooks.md#oncekeyroutefailing
  - name: ignores a 503 whose retry succeeds two minutes later, on another node
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '0x20 1x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '7x20 8x20'
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="b:9464", route="/orders"}'
        values: '_x23 0x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="b:9464", route="/orders"}'
        values: '_x23 1x20'
    alert_rule_test:
      - eval_time: 23m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 27m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 33m
        alertname: OncekeyRouteFailing
        exp_alerts: []
  - name: ignores a 503 and its retry if only one series had a sample before them
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '_x20 0 1x20'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '_x21 2x20'
    alert_rule_test:
      - eval_time: 27m
        alertname: OncekeyRouteFailing
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyRouteFailing
        exp_alerts: []
  - name: ignores 401s and declined cards, which are attempts but do not count as failed
    interval: 1m
    input_series:
      - series: 'oncekey_failed_attempts_total{job="oncekey", instance="a:9464", route="/orders"}'
        values: '4x40'
      - series: 'oncekey_execution_duration_seconds_count{job="oncekey", instance="a:9464", route="/orders"}'
        values: '9+5x40'
    alert_rule_test:
      - eval_time: 30m
        alertname: OncekeyRouteFailing
        exp_alerts: []
