rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires on one fenced write
    interval: 1m
    input_series:
      - series: 'oncekey_fenced_writes_total{job="oncekey", instance="a:9464"}'
        values: '0x20 1x40'
    alert_rule_test:
      - eval_time: 20m
        alertname: OncekeyFencedWrites
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyFencedWrites
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "Late outcomes rejected in the last 15 minutes: 1."
              runbook: docs/operations/runbooks.md#oncekeyfencedwrites
      - eval_time: 40m
        alertname: OncekeyFencedWrites
        exp_alerts: []
  - name: stays inactive without fenced writes
    interval: 1m
    input_series:
      - series: 'oncekey_fenced_writes_total{job="oncekey", instance="a:9464"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 30m
        alertname: OncekeyFencedWrites
        exp_alerts: []
