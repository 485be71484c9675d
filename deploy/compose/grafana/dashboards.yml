apiVersion: 1
providers:
  - name: oncekey
    type: file
    options:
      path: /etc/grafana/dashboards
