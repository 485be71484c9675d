rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 5m
tests:
  - name: fires when the size doubles in a day
    interval: 5m
    input_series:
      - series: 'oncekey_store_size_bytes{job="oncekey", instance="a:9464"}'
        values: '2000000000x300 4000000000x30'
    alert_rule_test:
      - eval_time: 25h
        alertname: OncekeyStoreGrowth
        exp_alerts: []
      - eval_time: 26h30m
        alertname: OncekeyStoreGrowth
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey}
            exp_annotations:
              summary: "The store has grown to 3.725GiB within a day."
              runbook: docs/operations/runbooks.md#oncekeystoregrowth
  - name: ignores slow growth and small stores
    interval: 5m
    input_series:
      - series: 'oncekey_store_size_bytes{job="oncekey", instance="a:9464"}'
        values: '2000000000x300 2200000000x30'
      - series: 'oncekey_store_size_bytes{job="small", instance="a:9464"}'
        values: '20000000x300 40000000x30'
    alert_rule_test:
      - eval_time: 26h30m
        alertname: OncekeyStoreGrowth
        exp_alerts: []
