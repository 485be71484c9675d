rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires on sustained errors
    interval: 1m
    input_series:
      - series: 'oncekey_store_errors_total{job="oncekey", instance="a:9464"}'
        values: '0x5 0+3x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: OncekeyStoreErrors
        exp_alerts: []
      - eval_time: 15m
        alertname: OncekeyStoreErrors
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "15 store calls failed in the last five minutes."
              runbook: docs/operations/runbooks.md#oncekeystoreerrors
  - name: ignores occasional errors
    interval: 1m
    input_series:
      - series: 'oncekey_store_errors_total{job="oncekey", instance="a:9464"}'
        values: '0 0 0 1 1 1 1 1 1 1 1 2 2 2 2 2 2'
    alert_rule_test:
      - eval_time: 5m
        alertname: OncekeyStoreErrors
        exp_alerts: []
      - eval_time: 14m
        alertname: OncekeyStoreErrors
        exp_alerts: []
