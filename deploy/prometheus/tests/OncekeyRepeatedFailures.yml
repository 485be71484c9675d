rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when one key fails eight times, and clears after 15 minutes
    interval: 1m
    input_series:
      - series: 'oncekey_repeated_failures_total{job="oncekey", instance="a:9464"}'
        values: '0x20 7x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyRepeatedFailures
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyRepeatedFailures
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "Failed retries on transactional routes in the last 15 minutes: 7. They may have written duplicates."
              runbook: docs/operations/runbooks.md#oncekeyrepeatedfailures
      - eval_time: 40m
        alertname: OncekeyRepeatedFailures
        exp_alerts: []
