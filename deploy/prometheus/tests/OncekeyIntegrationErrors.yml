rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires on one integration error
    interval: 1m
    input_series:
      - series: 'oncekey_integration_errors_total{job="oncekey", instance="a:9464"}'
        values: '0x20 1x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyIntegrationErrors
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyIntegrationErrors
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey}
            exp_annotations:
              summary: "Success responses without a commit in the last 15 minutes: 1."
              runbook: docs/operations/runbooks.md#oncekeyintegrationerrors
      - eval_time: 40m
        alertname: OncekeyIntegrationErrors
        exp_alerts: []
  - name: stays inactive without integration errors
    interval: 1m
    input_series:
      - series: 'oncekey_integration_errors_total{job="oncekey", instance="a:9464"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 30m
        alertname: OncekeyIntegrationErrors
        exp_alerts: []
