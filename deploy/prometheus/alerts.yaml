# Alert rules for Synod. SynodServerDown expects the scrape job to be named "synod".
groups:
  - name: synod
    rules:
      - alert: SynodServerDown
        expr: up{job="synod"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not respond to Prometheus'
      - alert: SynodNoMajority
        expr: synod_has_majority == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.server }} has no majority and cannot serve'
      - alert: SynodPeerNotResponding
        expr: synod_peer_responding == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} does not respond to {{ $labels.server }}'
      - alert: SynodFarBehind
        expr: synod_lag_blocks > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} is more than 100 blocks behind'
      - alert: SynodFrequentLeaderChanges
        expr: increase(synod_leader_changes_total[15m]) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} has seen more than 4 changes of leader in 15 minutes'
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(synod_write_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Durable writes on {{ $labels.server }} take more than 250 ms at the 99th percentile'
      - alert: SynodEventLoopBlocked
        expr: synod_loop_delay_seconds > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.server }} is more than 250 ms late'
