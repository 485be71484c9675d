rule_files: [../parameters.yml, ../rules.yml]
evaluation_interval: 1m
tests:
  - name: fires after a failed reload
    interval: 1m
    input_series:
      - series: 'oncekey_config_last_reload_successful{job="oncekey", instance="a:9464"}'
        values: '1x4 0x10 1x5'
    alert_rule_test:
      - eval_time: 4m
        alertname: OncekeyReloadFailed
        exp_alerts: []
      - eval_time: 8m
        alertname: OncekeyReloadFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: oncekey, instance: "a:9464"}
            exp_annotations:
              summary: "a:9464 failed to reload and is still using its previous configuration."
              runbook: docs/operations/runbooks.md#oncekeyreloadfailed
      - eval_time: 17m
        alertname: OncekeyReloadFailed
        exp_alerts: []
  - name: ignores a successful reload
    interval: 1m
    input_series:
      - series: 'oncekey_config_last_reload_successful{job="oncekey", instance="a:9464"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: OncekeyReloadFailed
        exp_alerts: []
