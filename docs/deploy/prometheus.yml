# A configuration of Prometheus for one cluster; see docs/monitoring.md. The nodes run with `http-port 8001` and so on, as those of
# `make cluster` do. Replace the targets by the addresses of your nodes.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # Each cluster needs a job of its own, whose name begins with "redraft". The alerts and the dashboard tell clusters apart by their jobs.
  - job_name: redraft
    static_configs:
      - targets: ["127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"]
