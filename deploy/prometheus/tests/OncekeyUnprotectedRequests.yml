rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when a route fails open
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="fail_open"}'
        values: '0x5 0+6x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: OncekeyUnprotectedRequests
        exp_alerts: []
      - eval_time: 15m
        alertname: OncekeyUnprotectedRequests
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, route: /orders}
            exp_annotations:
              summary: "30 requests to /orders were forwarded without protection in the last five minutes."
              runbook: docs/operations/runbooks.md#oncekeyunprotectedrequests
  - name: ignores requests that match no route
    interval: 1m
    input_series:
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="-", outcome="unmatched"}'
        values: '0+100x20'
      - series: 'oncekey_requests_total{job="oncekey", instance="a:9464", route="/orders", outcome="fail_open"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyUnprotectedRequests
        exp_alerts: []
