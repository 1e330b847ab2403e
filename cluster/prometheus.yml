# Scrapes the three nodes of `npm start` or of compose.yaml: prometheus --config.file=cluster/prometheus.yml
# For other clusters, list the httpAddress of every member. Do not use a load balancer: each node reports only itself.
rule_files: [monitoring/alerts.yml]
scrape_configs:
  - job_name: fencepost
    scrape_interval: 10s
    static_configs:
      - targets: ['127.0.0.1:7301', '127.0.0.1:7302', '127.0.0.1:7303']
