rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 5m
tests:
  - name: fires when the level decreases
    interval: 1m
    input_series:
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once"}'
        values: '1x10 0x3000'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once_until_failover"}'
        values: '0x3010'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="best_effort"}'
        values: '0x10 1x3000'
    alert_rule_test:
      - eval_time: 10m
        alertname: OncekeyGuaranteeDegraded
        exp_alerts: []
      - eval_time: 30m
        alertname: OncekeyGuaranteeDegraded
        exp_alerts:
          - exp_labels: {severity: critical, job: oncekey}
            exp_annotations:
              summary: "The guarantee level has decreased in the last 24 hours."
              runbook: docs/operations/runbooks.md#oncekeyguaranteedegraded
      - eval_time: 26h
        alertname: OncekeyGuaranteeDegraded
        exp_alerts: []
  - name: ignores a constant low level
    interval: 1m
    input_series:
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once"}'
        values: '0x20'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once_until_failover"}'
        values: '0x20'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="best_effort"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyGuaranteeDegraded
        exp_alerts: []
  - name: ignores an increase
    interval: 1m
    input_series:
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once"}'
        values: '0x5 1x20'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="at_most_once_until_failover"}'
        values: '1x5 0x20'
      - series: 'oncekey_guarantee_level{job="oncekey", instance="a:9464", level="best_effort"}'
        values: '0x25'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyGuaranteeDegraded
        exp_alerts: []
