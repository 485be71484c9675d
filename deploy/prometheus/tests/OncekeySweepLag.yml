rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when sweeping stops
    interval: 1m
    input_series:
      - series: 'oncekey_sweep_lag_seconds{job="oncekey", instance="a:9464"}'
        values: '0+60x40'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeySweepLag
        exp_alerts: []
      - eval_time: 25m
        alertname: OncekeySweepLag
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "A record that expired 25m 0s ago has not been deleted."
              runbook: docs/operations/runbooks.md#oncekeysweeplag
  - name: stays inactive with regular sweeps
    interval: 1m
    input_series:
      - series: 'oncekey_sweep_lag_seconds{job="oncekey", instance="a:9464"}'
        values: '0 59 12 60 0 59 12 60 0 59 12 60'
    alert_rule_test:
      - eval_time: 11m
        alertname: OncekeySweepLag
        exp_alerts: []
