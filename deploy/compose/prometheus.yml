global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [oncekey/parameters.yml, oncekey/rules.yml]
scrape_configs:
  - job_name: oncekey
    static_configs:
      - targets: ["gateway:9464"]
