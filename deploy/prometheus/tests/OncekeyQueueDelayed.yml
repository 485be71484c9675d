rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when the queue stalls
    interval: 1m
    input_series:
      - series: 'oncekey_queue_oldest_age_seconds{job="oncekey", instance="a:9464"}'
        values: '0+60x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: OncekeyQueueDelayed
        exp_alerts: []
      - eval_time: 12m
        alertname: OncekeyQueueDelayed
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "A queued operation has been waiting for 12m 0s."
              runbook: docs/operations/runbooks.md#oncekeyqueuedelayed
  - name: ignores short queue delays
    interval: 1m
    input_series:
      - series: 'oncekey_queue_oldest_age_seconds{job="oncekey", instance="a:9464"}'
        values: '0 60 120 180 240 300 360 420 480 540 599 0 60'
    alert_rule_test:
      - eval_time: 10m
        alertname: OncekeyQueueDelayed
        exp_alerts: []
      - eval_time: 12m
        alertname: OncekeyQueueDelayed
        exp_alerts: []
