rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires at 50% of requests
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="executed"}'
        values: '0+60x40'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="in_progress"}'
        values: '0+60x40'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="in-progress"}'
        values: '0+60x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: OncekeyManyInProgress
        exp_alerts: []
      - eval_time: 20m
        alertname: OncekeyManyInProgress
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey, route: /orders}
            exp_annotations:
              summary: "50% of keyed requests to /orders receive an in-progress response."
              runbook: docs/operations/runbooks.md#oncekeymanyinprogress
  - name: ignores 10% of requests
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="executed"}'
        values: '0+90x40'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="in_progress"}'
        values: '0+10x40'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="in-progress"}'
        values: '0+10x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyManyInProgress
        exp_alerts: []
  - name: ignores routes with little traffic
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="executed"}'
        values: '0+1x40'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="in_progress"}'
        values: '0+1x40'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="in-progress"}'
        values: '0+1x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyManyInProgress
        exp_alerts: []
  - name: ignores 202s to poll, and clients that disconnect
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/exports", outcome="accepted"}'
        values: '0+60x40'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/exports", outcome="in_progress"}'
        values: '0x40'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/exports", code="in-progress"}'
        values: '0+60x40'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="in_progress"}'
        values: '0+60x40'
      - series: 'oncekey_problems_total{job="oncekey", instance="a:9464", route="/orders", code="in-progress"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyManyInProgress
        exp_alerts: []
