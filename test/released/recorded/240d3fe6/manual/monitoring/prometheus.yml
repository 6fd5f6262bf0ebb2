# prometheus.yml
rule_files: [alerts.yml]
scrape_configs:
  - job_name: blockwatcher
    authorization: { credentials_file: blockwatcher-token }
    static_configs:
      - targets: ["127.0.0.1:4000"]
