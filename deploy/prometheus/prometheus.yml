# Scrapes the rrdns container of compose.yaml. For your own servers, list them under `targets`.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager:9093"]}]

scrape_configs:
  - job_name: rrdns
    # Keep rrdns's `node` and `role` labels even if the scrape target has labels of the same names.
    honor_labels: true
    static_configs:
      - targets: ["rrdns:9353"]
