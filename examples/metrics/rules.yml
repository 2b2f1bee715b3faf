# Metrics of the cluster come from one machine, which may change. Each rule about them drops the label instance, so that an alert
# stays the same one.
groups:
  - name: starling
    rules:
      - alert: StarlingFinding
        expr: max without (instance) (starling_finding{severity=~"warning|critical"})
        for: 2m
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.name }} has the problem {{ $labels.code }}."
          description: "`peer why {{ $labels.kind | toLower }}/{{ with $labels.namespace }}{{ . }}/{{ end }}{{ $labels.name }}` has the cause and the remedy."

      - alert: StarlingNotReported
        expr: absent(starling_reporter == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No machine reports the state of the cluster, so its problems are unknown.

      - alert: StarlingMachineNotScraped
        expr: up{job="starling"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The metrics of {{ $labels.instance }} can't be read."

      - alert: StarlingMachineMemoryLow
        expr: starling_machine_memory_bytes / starling_machine_memory_size_bytes > 0.95
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.machine }} uses {{ $value | humanizePercentage }} of its memory."

      - alert: StarlingDiskFillsUp
        expr: |
          predict_linear(starling_machine_disk_used_bytes[6h], 86400) > starling_machine_disk_size_bytes
          and starling_machine_disk_used_bytes / starling_machine_disk_size_bytes > 0.6
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "At this rate, the disk of {{ $labels.machine }} is full within a day."

      - alert: StarlingContainerKilled
        # The second line is for a container that was killed before its first scrape.
        expr: |
          increase(starling_container_kills_total[15m]) > 0
          or (starling_container_kills_total > 0 unless starling_container_kills_total offset 15m) and on (machine) starling_reporter offset 15m
        labels: {severity: warning}
        annotations:
          summary: "A process in {{ $labels.namespace }}/{{ $labels.pod }} was killed for lack of {{ $labels.reason }}."

      - alert: StarlingRouteFails
        expr: |
          sum by (namespace, site, path) (rate(starling_route_errors_total[5m]))
          / sum by (namespace, site, path) (rate(starling_route_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.path }} of site {{ $labels.namespace }}/{{ $labels.site }} fail."

      - alert: StarlingCertificateExpires
        # Less than two days are left, and less than a fifth of its life.
        expr: |
          min by (namespace, site) (
            starling_certificate_expiry_timestamp_seconds - time()
            < clamp_max((starling_certificate_expiry_timestamp_seconds - starling_certificate_start_timestamp_seconds) / 5, 2 * 86400)
          )
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of site {{ $labels.namespace }}/{{ $labels.site }} expires soon."

      - alert: StarlingBackupLate
        expr: time() - max by (namespace, volume) (starling_backup_due_timestamp_seconds > 0) > 6 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of volume {{ $labels.namespace }}/{{ $labels.volume }} is more than six hours late."
