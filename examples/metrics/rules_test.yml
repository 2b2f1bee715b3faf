# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a finding is one alert, also while two machines report it
    interval: 1m
    input_series:
      - series: starling_finding{instance="m1", severity="critical", code="ImageNotFound", kind="Deployment", namespace="shop", name="web"}
        values: 1x2 stale
      - series: starling_finding{instance="m2", severity="critical", code="ImageNotFound", kind="Deployment", namespace="shop", name="web"}
        values: _x2 1x3 stale
      - series: starling_finding{instance="m2", severity="notice", code="PacketLoss", kind="Machine", name="m3"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 1m, alertname: StarlingFinding}
      - eval_time: 2m
        alertname: StarlingFinding
        exp_alerts: &finding
          - exp_labels: {severity: critical, code: ImageNotFound, kind: Deployment, namespace: shop, name: web}
            exp_annotations:
              summary: Deployment web has the problem ImageNotFound.
              description: "`peer why deployment/shop/web` has the cause and the remedy."
      - {eval_time: 3m, alertname: StarlingFinding, exp_alerts: *finding}
      - {eval_time: 7m, alertname: StarlingFinding}

  - name: silence is an alert
    interval: 1m
    input_series:
      - {series: 'starling_reporter{instance="m1", machine="m1"}', values: 1x9 stale}
      - {series: 'starling_reporter{instance="m2", machine="m2"}', values: 0x20}
      - {series: 'up{job="starling", instance="m1"}', values: 1x9 0x10}
    alert_rule_test:
      - {eval_time: 9m, alertname: StarlingNotReported}
      - {eval_time: 9m, alertname: StarlingMachineNotScraped}
      - eval_time: 16m
        alertname: StarlingNotReported
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "No machine reports the state of the cluster, so its problems are unknown."}
      - eval_time: 16m
        alertname: StarlingMachineNotScraped
        exp_alerts:
          - exp_labels: {severity: warning, job: starling, instance: m1}
            exp_annotations: {summary: "The metrics of m1 can't be read."}

  - name: only the machine that runs out of memory and disk
    interval: 1m
    input_series:
      - {series: 'starling_machine_memory_bytes{machine="m1"}', values: 98x120}
      - {series: 'starling_machine_memory_bytes{machine="m2"}', values: 50x120}
      - {series: 'starling_machine_memory_size_bytes{machine="m1"}', values: 100x120}
      - {series: 'starling_machine_memory_size_bytes{machine="m2"}', values: 100x120}
      - {series: 'starling_machine_disk_used_bytes{machine="m1"}', values: 700+1x120}
      - {series: 'starling_machine_disk_used_bytes{machine="m2"}', values: 700x120}
      - {series: 'starling_machine_disk_size_bytes{machine="m1"}', values: 1000x120}
      - {series: 'starling_machine_disk_size_bytes{machine="m2"}', values: 1000x120}
    alert_rule_test:
      - eval_time: 11m
        alertname: StarlingMachineMemoryLow
        exp_alerts:
          - exp_labels: {severity: warning, machine: m1}
            exp_annotations: {summary: m1 uses 98% of its memory.}
      - eval_time: 70m
        alertname: StarlingDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, machine: m1}
            exp_annotations: {summary: "At this rate, the disk of m1 is full within a day."}

  - name: a kill is an alert for a quarter of an hour
    interval: 1m
    input_series:
      - {series: 'starling_container_kills_total{namespace="shop", pod="web-0", reason="memory"}', values: 0x5 1x30}
    alert_rule_test:
      - eval_time: 7m
        alertname: StarlingContainerKilled
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, pod: web-0, reason: memory}
            exp_annotations: {summary: A process in shop/web-0 was killed for lack of memory.}
      - {eval_time: 25m, alertname: StarlingContainerKilled}

  - name: the requests of all machines count together
    interval: 1m
    input_series:
      - {series: 'starling_route_errors_total{machine="m1", namespace="shop", site="www", path="/"}', values: 0+20x20}
      - {series: 'starling_route_errors_total{machine="m2", namespace="shop", site="www", path="/"}', values: 0x20}
      - {series: 'starling_route_request_duration_seconds_count{machine="m1", namespace="shop", site="www", path="/"}', values: 0+100x20}
      - {series: 'starling_route_request_duration_seconds_count{machine="m2", namespace="shop", site="www", path="/"}', values: 0+100x20}
    alert_rule_test:
      - eval_time: 10m
        alertname: StarlingRouteFails
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, site: www, path: /}
            exp_annotations: {summary: 10% of the requests to / of site shop/www fail.}

  - name: a kill before the first scrape is an alert, unless the whole machine is new to Prometheus
    interval: 1m
    input_series:
      - {series: 'starling_reporter{machine="m1"}', values: 1x40}
      - {series: 'starling_container_kills_total{machine="m1", namespace="shop", pod="run", reason="memory"}', values: _x20 1x20}
      - {series: 'starling_container_kills_total{machine="m2", namespace="shop", pod="old", reason="memory"}', values: _x20 1x20}
    alert_rule_test:
      - eval_time: 22m
        alertname: StarlingContainerKilled
        exp_alerts:
          - exp_labels: {severity: warning, machine: m1, namespace: shop, pod: run, reason: memory}
            exp_annotations: {summary: A process in shop/run was killed for lack of memory.}
      - {eval_time: 38m, alertname: StarlingContainerKilled}

  - name: certificates and backups
    interval: 5m
    input_series:
      - {series: 'starling_certificate_expiry_timestamp_seconds{machine="m1", namespace="shop", site="www"}', values: 180000x90}
      - {series: 'starling_certificate_expiry_timestamp_seconds{machine="m2", namespace="shop", site="www"}', values: 180000x90}
      - {series: 'starling_certificate_start_timestamp_seconds{machine="m1", namespace="shop", site="www"}', values: -7000000x90}
      - {series: 'starling_certificate_start_timestamp_seconds{machine="m2", namespace="shop", site="www"}', values: -7000000x90}
      - {series: 'starling_certificate_start_timestamp_seconds{machine="m1", namespace="shop", site="daily"}', values: 0x90}
      - {series: 'starling_certificate_expiry_timestamp_seconds{machine="m1", namespace="shop", site="daily"}', values: 86400x90}
      - {series: 'starling_backup_due_timestamp_seconds{instance="m1", namespace="shop", volume="db"}', values: 60x90}
      - {series: 'starling_backup_due_timestamp_seconds{instance="m1", namespace="shop", volume="unscheduled"}', values: 0x90}
    alert_rule_test:
      - {eval_time: 1h, alertname: StarlingCertificateExpires}
      - {eval_time: 5h, alertname: StarlingBackupLate}
      - eval_time: 3h
        alertname: StarlingCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, namespace: shop, site: www}
            exp_annotations: {summary: The certificate of site shop/www expires soon.}
      - eval_time: 7h
        alertname: StarlingBackupLate
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, volume: db}
            exp_annotations: {summary: The backup of volume shop/db is more than six hours late.}
