rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: counts each record once across nodes
    interval: 1m
    input_series:
      - series: 'oncekey_records{job="oncekey", instance="a:9464", state="unknown"}'
        values: '0x4 2x10'
      - series: 'oncekey_records{job="oncekey", instance="b:9464", state="unknown"}'
        values: '0x4 2x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: OncekeyUnknownOutcomes
        exp_alerts: []
      - eval_time: 8m
        alertname: OncekeyUnknownOutcomes
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, state: unknown}
            exp_annotations:
              summary: "Unknown outcomes that need to be resolved: 2."
              runbook: docs/operations/runbooks.md#oncekeyunknownoutcomes
  - name: outlasts a restart and a quiet night, and ends with the last resolution
    interval: 1m
    input_series:
      - series: 'oncekey_records{job="oncekey", instance="a:9464", state="unknown"}'
        values: '1x4 stale _x720 1 0'
    alert_rule_test:
      - eval_time: 12h
        alertname: OncekeyUnknownOutcomes
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, state: unknown}
            exp_annotations:
              summary: "Unknown outcomes that need to be resolved: 1."
              runbook: docs/operations/runbooks.md#oncekeyunknownoutcomes
      - eval_time: 12h9m
        alertname: OncekeyUnknownOutcomes
        exp_alerts: []
  - name: stays inactive without unknown records
    interval: 1m
    input_series:
      - series: 'oncekey_records{job="oncekey", instance="a:9464", state="unknown"}'
        values: '0x20'
      - series: 'oncekey_records{job="oncekey", instance="a:9464", state="completed"}'
        values: '0+100x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyUnknownOutcomes
        exp_alerts: []
