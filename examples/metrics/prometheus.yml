# Write the address of a machine whose port is open in place of 192.0.2.1. A Prometheus that runs as a pod asks m1.machine.cluster.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules.yml]

scrape_configs:
  - job_name: starling
    http_sd_configs:
      - url: http://192.0.2.1:7948/discover/machines
        refresh_interval: 15s

  # The pods that have a port named metrics. Prometheus must reach the pods' addresses.
  - job_name: pods
    http_sd_configs:
      - url: http://192.0.2.1:7948/discover/pods
        refresh_interval: 15s
