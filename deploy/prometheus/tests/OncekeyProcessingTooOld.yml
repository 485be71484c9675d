rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when an operation hangs
    interval: 1m
    input_series:
      - series: 'oncekey_processing_oldest_age_seconds{job="oncekey", instance="a:9464"}'
        values: '0+60x20'
    alert_rule_test:
      - eval_time: 5m
        alertname: OncekeyProcessingTooOld
        exp_alerts: []
      - eval_time: 7m
        alertname: OncekeyProcessingTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "An operation has been executing for 7m 0s."
              runbook: docs/operations/runbooks.md#oncekeyprocessingtooold
  - name: ignores short operations
    interval: 1m
    input_series:
      - series: 'oncekey_processing_oldest_age_seconds{job="oncekey", instance="a:9464"}'
        values: '0 60 120 180 240 299 0 60 120 180 240 299 0'
    alert_rule_test:
      - eval_time: 6m
        alertname: OncekeyProcessingTooOld
        exp_alerts: []
      - eval_time: 12m
        alertname: OncekeyProcessingTooOld
        exp_alerts: []
  - name: fires for the oldest pending row of an application
    interval: 1m
    input_series:
      - series: 'oncekey_processing_oldest_age_seconds{job="oncekey", instance="a:9464"}'
        values: '0x20'
      - series: 'oncekey_processing_oldest_age_seconds{job="oncekey", instance="a:9464", table="payments"}'
        values: '0+60x20'
    alert_rule_test:
      - eval_time: 7m
        alertname: OncekeyProcessingTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "An operation has been executing for 7m 0s."
              runbook: docs/operations/runbooks.md#oncekeyprocessingtooold
