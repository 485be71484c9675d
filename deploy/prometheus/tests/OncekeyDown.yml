rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires once the last node is gone
    interval: 1m
    input_series:
      - series: 'oncekey_build_info{job="oncekey", instance="a:9464"}'
        values: '1 stale'
      - series: 'oncekey_build_info{job="oncekey", instance="b:9464"}'
        values: '1x5 stale'
    alert_rule_test:
      - eval_time: 5m
        alertname: OncekeyDown
        exp_alerts: []
      - eval_time: 9m
        alertname: OncekeyDown
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey}
            exp_annotations:
              summary: "No node of oncekey reports metrics, so no other alert can fire."
              runbook: docs/operations/runbooks.md#oncekeydown
