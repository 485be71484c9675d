rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires when the store is unavailable
    interval: 1m
    input_series:
      - series: 'oncekey_store_up{job="oncekey", instance="a:9464"}'
        values: '1x4 0x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: OncekeyStoreDown
        exp_alerts: []
      - eval_time: 8m
        alertname: OncekeyStoreDown
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey, instance: "a:9464"}
            exp_annotations:
              summary: "a:9464 cannot reach or sweep the store. Keyed requests may be rejected or forwarded without protection."
              runbook: docs/operations/runbooks.md#oncekeystoredown
  - name: stays inactive while the store is available
    interval: 1m
    input_series:
      - series: 'oncekey_store_up{job="oncekey", instance="a:9464"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyStoreDown
        exp_alerts: []
  - name: ignores one failed heartbeat
    interval: 1m
    input_series:
      - series: 'oncekey_store_up{job="oncekey", instance="a:9464"}'
        values: '1 1 1 0 1 1 1'
    alert_rule_test:
      - eval_time: 3m
        alertname: OncekeyStoreDown
        exp_alerts: []
      - eval_time: 4m
        alertname: OncekeyStoreDown
        exp_alerts: []
