# Deliberately omits parameters.yml.
rule_files: [../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires without parameters
    interval: 1m
    input_series:
      - series: 'oncekey_store_up{job="oncekey", instance="a:9464"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: OncekeyParametersMissing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "oncekey alerts that use thresholds cannot fire because parameters.yml is not loaded."
              runbook: docs/operations/runbooks.md#oncekeyparametersmissing
