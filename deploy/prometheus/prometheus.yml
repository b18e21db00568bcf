# Scrapes the rrdns of compose.yaml. On machines of your own, name theirs under targets.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["alertmanager:9093"]}]

scrape_configs:
  - job_name: rrdns
    # Keeps the labels node and role of rrdns where the target has labels of those names.
    honor_labels: true
    static_configs:
      - targets: ["rrdns:9353"]
