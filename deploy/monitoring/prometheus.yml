# Scrapes port 8001 of every node and the node_exporter of every machine, and evaluates alerts.yaml. See docs/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # Every address that these names resolve to is a node. Outside Docker, list your hosts: [node-1.example.org, node-2.example.org, ...].
  - job_name: analytics
    dns_sd_configs:
      - names: [node]
        type: A
        port: 8001
        refresh_interval: 10s
    # A token with read access (http.tokens on the nodes). The path is relative to this file.
    authorization:
      credentials_file: secrets/prometheus

  # Disk usage from node_exporter (Debian package prometheus-node-exporter).
  - job_name: machines
    dns_sd_configs:
      - names: [machine]
        type: A
        port: 9100
